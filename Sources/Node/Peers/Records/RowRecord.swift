/// Ranges with conditions between stores; see `peers.proto`.
internal import Base
internal import QueryEngine
internal import Replication
internal import Transactions

enum RowRecord {
    static func append(_ rows: MatchingRows, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { append(fieldsOf: RowsWrite(rows), to: &$0) }
    }

    static func append(_ change: RowsWrite, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { append(fieldsOf: change, to: &$0) }
    }

    private static func append(fieldsOf change: RowsWrite, to bytes: inout Bytes) {
        bytes.appendField(1, range: change.rows.range)
        if let query = change.rows.query {
            QueryRecord.append(.evaluate(query, .elements, limit: nil), 2, to: &bytes)
        }
        if let patch = change.patch { PatchRecord.append(PatchWrite(.least, patch), 3, to: &bytes) }
        bytes.appendField(4, optionalVarint: change.limit.map { UInt64($0) })
        bytes.appendField(5, optionalVarint: change.entryBytes.map { UInt64($0) })
    }

    /// A comparison has only the `rows` of the result.
    static func read(_ reader: WireReader) throws(DecodeError) -> RowsWrite {
        var reader = reader
        let start = reader.offset
        var range: KeyRange?
        var change = RowsWrite(MatchingRows(in: .all, matching: nil))
        while let field = try reader.next() {
            switch field.number {
            case 1: range = try reader.range(field)
            case 2:
                guard case .evaluate(let query, _, _) = try QueryRecord.work(reader.message(field)),
                    let bounds = query.scope.origin
                else { throw DecodeError(expected: "a condition with its bounds", offset: start) }
                change.rows = MatchingRows(in: bounds, matching: query)
            case 3: change.patch = try PatchRecord.write(reader.message(field)).patch
            case 4: change.limit = try reader.count(field)
            case 5: change.entryBytes = try reader.count(field)
            default: try reader.skip(field)
            }
        }
        guard let range, (1...Limits.rowsPerChange).contains(change.limit ?? 1) else {
            throw DecodeError(expected: "rows with a range and a valid limit", offset: start)
        }
        change.rows.range = range
        return change
    }
}
