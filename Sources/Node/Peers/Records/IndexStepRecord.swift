/// The format of the steps about indexes, and of their outcomes; see `peers.proto`.
internal import Base
internal import Commands
internal import Replication
internal import Transactions

enum IndexStepRecord {
    static func append(_ step: IndexStep, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch step {
            case .table(.list): bytes.appendField(1, bool: true)
            case .table(.show(let name)): bytes.appendField(2, optionalBytes: Bytes(name.utf8))
            case .table(.declare(let definition)): bytes.appendField(3, bytes: definition.encoded)
            case .table(.remove(let name)): bytes.appendField(4, optionalBytes: Bytes(name.utf8))
            case .table(.advance(let index)): index.append(5, to: &bytes)
            case .sections(let order):
                bytes.appendMessage(6) { bytes in
                    bytes.appendField(1, range: order.keys)
                    bytes.appendField(2, varint: order.revision.rawValue)
                    for index in order.indexes {
                        bytes.appendField(3, bytes: index.definition.encoded)
                    }
                    bytes.appendField(4, packed: order.indexes.map(\.stage.rawValue))
                }
            }
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> IndexStep {
        var reader = reader
        var step: IndexStep?
        while let field = try reader.next() {
            switch field.number {
            case 1: if try reader.bool(field) { step = .table(.list) }
            case 2: step = .table(.show(try reader.text(field)))
            case 3: step = .table(.declare(try IndexDefinition(decoding: reader.copied(field))))
            case 4: step = .table(.remove(try reader.text(field)))
            case 5: step = .table(.advance(try DeclaredIndex(reader.message(field))))
            case 6: step = .sections(try order(reader.message(field)))
            default: try reader.skip(field)
            }
        }
        return try RestoreStepRecord.required(step, at: reader.end)
    }

    private static func order(_ reader: WireReader) throws(DecodeError) -> SectionOrder {
        var reader = reader
        var order = SectionOrder(keys: .all, revision: .zero, indexes: [])
        var (definitions, numbers) = ([IndexDefinition](), [UInt64]())
        while let field = try reader.next() {
            switch field.number {
            case 1: order.keys = try reader.range(field)
            case 2: order.revision = try reader.version(field)
            case 3: definitions.append(try IndexDefinition(decoding: reader.copied(field)))
            case 4: try reader.numbers(field, into: &numbers)
            default: try reader.skip(field)
            }
        }
        let stages = numbers.compactMap(IndexStage.init(rawValue:))
        guard stages.count == definitions.count else {
            throw DecodeError(expected: "a known stage for each index", offset: reader.end)
        }
        order.indexes = zip(definitions, stages).map { SectionOrder.Wanted($0, $1) }
        return order
    }

    // MARK: Outcomes

    static func append(_ outcome: IndexOutcome, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch outcome {
            case .table(let verdict, let indexes):
                bytes.appendField(1, optionalVarint: verdict.rawValue)
                for index in indexes { index.append(2, to: &bytes) }
            case .sections(let report):
                let unfinished = report.unfinished.sorted { $0.key < $1.key }
                let fits = report.fits.sorted { $0.key < $1.key }
                bytes.appendMessage(3) { bytes in
                    if let rest = report.rest { bytes.appendField(1, range: rest) }
                    bytes.appendField(2, varint: report.revision.rawValue)
                    bytes.appendField(3, packed: unfinished.map(\.key.rawValue))
                    bytes.appendField(4, packed: unfinished.map(\.value))
                    bytes.appendField(5, packed: fits.map(\.key.rawValue))
                    for fit in fits { fit.value.append(6, to: &bytes) }
                }
            }
        }
    }

    static func outcome(_ reader: WireReader) throws(DecodeError) -> IndexOutcome {
        var reader = reader
        var outcome: IndexOutcome?
        var (verdict, indexes) = (nil as IndexVerdict?, [DeclaredIndex]())
        while let field = try reader.next() {
            switch field.number {
            case 1: verdict = IndexVerdict(rawValue: try reader.varint(field))
            case 2: indexes.append(try DeclaredIndex(reader.message(field)))
            case 3: outcome = .sections(try report(reader.message(field)))
            default: try reader.skip(field)
            }
        }
        if let verdict { return .table(verdict, indexes) }
        return try RestoreStepRecord.required(outcome, at: reader.end)
    }

    private static func report(_ reader: WireReader) throws(DecodeError) -> SectionReport {
        var reader = reader
        var report = SectionReport(revision: .zero)
        var (ids, built) = ([UInt64](), [UInt64]())
        var (countedIDs, fits) = ([UInt64](), [IndexFit]())
        while let field = try reader.next() {
            switch field.number {
            case 1: report.rest = try reader.range(field)
            case 2: report.revision = try reader.version(field)
            case 3: try reader.numbers(field, into: &ids)
            case 4: try reader.numbers(field, into: &built)
            case 5: try reader.numbers(field, into: &countedIDs)
            case 6: fits.append(try IndexFit(reader.message(field)))
            default: try reader.skip(field)
            }
        }
        guard ids.count == built.count, countedIDs.count == fits.count else {
            throw DecodeError(expected: "the progress of each index", offset: reader.end)
        }
        for (id, permille) in zip(ids, built) {
            report.unfinished[Timestamp(rawValue: id)] = permille
        }
        for (id, fit) in zip(countedIDs, fits) { report.fits[Timestamp(rawValue: id)] = fit }
        return report
    }
}
