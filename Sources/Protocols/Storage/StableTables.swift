/// Adds the bytes of tables and memtables, between which a flush may move entries at any moment.
///
/// No view holds the tables still. An estimate during which a flush ends would count a memtable
/// twice or not at all, so it is repeated.
package enum StableTables {
    /// Under a heavy load every attempt may meet a flush. The last estimate then has to do.
    private static let attemptsMax = 3

    /// - Parameter estimate: gets the result of `tableBytes`.
    package static func measure<Estimate>(
        tableBytes: () throws(StorageError) -> UInt64,
        estimate: (UInt64) throws(StorageError) -> Estimate
    ) throws(StorageError) -> Estimate {
        var before = try tableBytes()
        for _ in 1..<attemptsMax {
            let result = try estimate(before)
            let after = try tableBytes()
            if after == before { return result }
            before = after
        }
        return try estimate(before)
    }
}
