/// A `ClusterOverview` on the wire. See `placement.proto`.

internal import Base
internal import Replication

extension ClusterOverview {
    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, store: leader)
            bytes.appendField(2, bytes: settings.encoded)
            for store in stores { bytes.appendMessage(3) { store.appendFields(to: &$0) } }
            for move in moves { bytes.appendMessage(4) { move.appendFields(to: &$0) } }
            for entry in blocked {
                bytes.appendMessage(5) { bytes in
                    bytes.appendField(1, count: entry.regions)
                    bytes.appendField(2, text: entry.reason)
                }
            }
            bytes.appendField(6, count: regionCount)
            bytes.appendField(7, count: regionsLackingReplicas)
            bytes.appendField(8, count: max(0, toleratedFailures))
            bytes.appendField(9, bool: isRepairPaused)
            bytes.appendField(10, count: max(0, -toleratedFailures))
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        self.init(leader: StoreID(0))
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: leader = try reader.store(field)
            case 2: settings = try PlacementSettings(decoding: reader.copied(field))
            case 3: stores.append(try Store(reading: reader.message(field)))
            case 4: moves.append(try Move(reading: reader.message(field)))
            case 5: blocked.append(try Blocked(reading: reader.message(field)))
            case 6: regionCount = try reader.count(field)
            case 7: regionsLackingReplicas = try reader.count(field)
            case 8: toleratedFailures = try reader.count(field)
            case 9: isRepairPaused = try reader.bool(field)
            case 10: toleratedFailures = -(try reader.count(field))
            default: try reader.skip(field)
            }
        }
    }
}

extension ClusterOverview.Store {
    fileprivate func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, store: id)
        bytes.appendField(2, text: address)
        bytes.appendField(3, text: state.rawValue)
        bytes.appendField(4, bool: isPresent)
        bytes.appendField(5, bool: hasReported)
        bytes.appendField(6, labels: labels)
        bytes.appendField(7, count: regions)
        bytes.appendField(8, count: leaders)
        bytes.appendField(9, varint: self.bytes)
        bytes.appendField(10, varint: targetBytes)
        bytes.appendField(11, varint: capacityBytes)
        bytes.appendField(12, varint: freeBytes)
        bytes.appendField(13, varint: replacedInSeconds)
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init(StoreID(0))
        isPresent = false
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: id = try reader.store(field)
            case 2: address = try reader.text(field)
            case 3:
                let known = State(rawValue: try reader.text(field))
                state = try reader.require(known, "a known state of a store")
            case 4: isPresent = try reader.bool(field)
            case 5: hasReported = try reader.bool(field)
            case 6: try reader.label(field, into: &labels)
            case 7: regions = try reader.count(field)
            case 8: leaders = try reader.count(field)
            case 9: bytes = try reader.varint(field)
            case 10: targetBytes = try reader.varint(field)
            case 11: capacityBytes = try reader.varint(field)
            case 12: freeBytes = try reader.varint(field)
            case 13: replacedInSeconds = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
    }
}

extension ClusterOverview.Move {
    fileprivate func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, varint: region.number)
        bytes.appendField(2, store: from)
        bytes.appendField(3, store: to)
        bytes.appendField(4, text: step.rawValue)
        bytes.appendField(5, text: reason)
        bytes.appendField(6, varint: self.bytes)
        bytes.appendField(7, varint: sentBytes)
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init(GroupID(0), from: nil, to: nil, step: .adding, reason: "")
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: region = GroupID(try reader.varint(field))
            case 2: from = try reader.store(field)
            case 3: to = try reader.store(field)
            case 4:
                let known = Step(rawValue: try reader.text(field))
                step = try reader.require(known, "a known step of a move")
            case 5: reason = try reader.text(field)
            case 6: bytes = try reader.varint(field)
            case 7: sentBytes = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
    }
}

extension ClusterOverview.Blocked {
    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init(regions: 0, reason: "")
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: regions = try reader.count(field)
            case 2: reason = try reader.text(field)
            default: try reader.skip(field)
            }
        }
    }
}
