/// The version at the start of every record.
///
/// It is the lowest version that a reader must know to process the record. A field that readers may
/// ignore is added without a new version. Anything that they must not ignore, such as a new kind of
/// entry, needs a new version, so that an older program refuses the record instead of
/// misinterpreting it.
internal import Base
internal import Raft

struct RecordVersion {
    static let current: UInt64 = 1
    /// The version of a command that splits its region.
    static let split: UInt64 = 2

    private let record: StaticString
    private let highest: UInt64
    private(set) var found: UInt64?

    init(of record: StaticString, upTo highest: UInt64 = current) {
        self.record = record
        self.highest = highest
    }

    static func append(to bytes: inout Bytes) { bytes.appendField(1, varint: current) }

    /// Refuses an unknown version at once, because the later fields may have another meaning.
    mutating func read(
        _ field: WireReader.Field, _ reader: inout WireReader
    ) throws(DecodeError) {
        let offset = reader.offset
        let version = try reader.varint(field)
        guard (Self.current...highest).contains(version) else {
            throw DecodeError(
                expected: "\(record) of version \(highest), not \(version)", offset: offset)
        }
        found = version
    }

    /// Called at the end of a record, which must have contained its version.
    func finish(_ reader: WireReader) throws(DecodeError) {
        guard found != nil else {
            throw DecodeError(expected: "the version of \(record)", offset: reader.end)
        }
    }
}

extension WireReader {
    /// An index that a log can reach. With a greater one, later additions could overflow.
    mutating func index(_ field: Field) throws(DecodeError) -> LogIndex {
        let start = offset
        let index = try varint(field)
        guard index < 1 << 62 else {
            throw DecodeError(expected: "an index below 2^62", offset: start)
        }
        return index
    }
}
