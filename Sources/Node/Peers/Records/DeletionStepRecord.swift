/// The format of the steps of a range delete across regions, and of their outcomes; see
/// `peers.proto`.
internal import Base
internal import Commands
internal import Replication
internal import Storage

enum DeletionStepRecord {
    static func append(_ step: DeletionStep, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: step.action.rawValue)
            step.id?.append(2, to: &bytes)
            bytes.appendField(3, range: step.keys)
            bytes.appendField(4, range: step.whole)
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> DeletionStep {
        var reader = reader
        var step = DeletionStep(.prepare, keys: KeyRange(end: .least))
        var number: UInt64 = 0
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.varint(field)
            case 2: step.id = try DeletionID(reader.message(field))
            case 3: step.keys = try reader.range(field)
            case 4: step.whole = try reader.range(field)
            default: try reader.skip(field)
            }
        }
        guard let action = DeletionStep.Action(rawValue: number), !step.keys.isEmpty else {
            throw DecodeError(expected: "a known step of a deletion, with keys", offset: reader.end)
        }
        step.action = action
        return step
    }
}

enum DeletionOutcomeRecord {
    static func append(_ outcome: DeletionOutcome, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch outcome {
            case .prepared(let id, let live, let weight):
                id.append(2, to: &bytes)
                bytes.appendField(3, varint: UInt64(live))
                bytes.appendField(4, varint: UInt64(weight.keys))
                bytes.appendField(5, varint: UInt64(weight.keyBytes))
            case .busy: bytes.appendField(1, varint: 1)
            case .undecided: bytes.appendField(1, varint: 2)
            case .committed: bytes.appendField(1, varint: 3)
            case .absent: bytes.appendField(1, varint: 4)
            case .marks(let marks):
                bytes.appendField(1, varint: 5)
                marks.start?.append(6, to: &bytes)
                marks.end?.append(7, to: &bytes)
            }
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> DeletionOutcome {
        var reader = reader
        var kind: UInt64 = 0
        var id: DeletionID?
        var (live, weight, marks) = (0, RangeWeight.none, BorderMarks())
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = try reader.varint(field)
            case 2: id = try DeletionID(reader.message(field))
            case 3: live = try reader.count(field)
            case 4: weight.keys = try reader.count(field)
            case 5: weight.keyBytes = try reader.count(field)
            case 6: marks.start = try DeletionID(reader.message(field))
            case 7: marks.end = try DeletionID(reader.message(field))
            default: try reader.skip(field)
            }
        }
        switch (kind, id) {
        case (0, let id?): return .prepared(id, live: live, weight)
        case (1, _): return .busy
        case (2, _): return .undecided
        case (3, _): return .committed
        case (4, _): return .absent
        case (5, _): return .marks(marks)
        default: throw DecodeError(expected: "a known outcome of a deletion", offset: reader.end)
        }
    }
}
