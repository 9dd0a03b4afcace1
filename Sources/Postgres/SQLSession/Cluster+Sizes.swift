/// The size of a table for the planner. A count would read all rows, so the bytes that the cluster
/// estimates are divided by the length of the first rows.
internal import Base

extension Cluster {
    /// 0 if the table is empty, or if a node refuses the question.
    package func estimateRows(of table: Table) throws(SQLError) -> Int64 {
        if let known = sizes[table.rowPrefix], transport.milliseconds < known.expiry {
            return known.rows
        }
        let prefix = ("prefix", table.rowPrefix.bytes)
        var size = HTTPCall.get("/v1/ranges", [prefix, ("count", [ascii("1")])])
        size.isOptional = true
        let first = HTTPCall.get(
            "/v1/scan", [prefix, ("limit", Bytes("\(Limits.sqlSampledRows)".utf8))])
        let replies = try exchange([size, first])
        let range = JSON(replies[0].body).object?["ranges"]?.array?.first?.object
        let bytes = range?["bytes"].flatMap { $0.integer } ?? 0
        let entries = try Self.body(of: replies[1])["entries"]?.array ?? []
        var sampled = 0
        for entry in entries {
            let row = try StoredRow(entry: entry.object)
            sampled += row.key.bytes.count + row.value.count + Self.bytesPerVersion
        }
        let isComplete = entries.count < Limits.sqlSampledRows
        let rows = isComplete ? Int64(entries.count) : bytes / Int64(sampled / entries.count)
        if sizes.count == Limits.sqlKnownDescriptions { sizes = [:] }
        sizes[table.rowPrefix] = (rows, transport.milliseconds + Limits.sqlSizeMilliseconds)
        return rows
    }

    /// About what a store adds to each key and value.
    private static let bytesPerVersion = 20
}
