/// The calls that treat a range as a whole.
internal import Base

extension Client {
    /// Returns the number of keys in a range.
    public func count(_ keys: Keys = .all, at version: Version? = nil) async throws -> Int {
        let query = keys.parameters + [parameter("at", version)]
        return try required(try await pool.read("/v1/count", query).number("count"))
    }

    /// Deletes the keys of a range, and returns their number. The range of all keys is refused.
    /// - Parameter atomic: with false, a range that is too large for one transaction is deleted in
    ///   parts. After an error some parts may be gone, and another call deletes the rest.
    @discardableResult
    public func deleteRange(_ keys: Keys, atomic: Bool = true) async throws -> Int {
        let call = forCall()
        do {
            let outcome = try await call.txn(then: [.deleteRange(keys)])
            return try required(outcome.results.first?.number)
        } catch let error as MartletError where !atomic && error.code == "request_too_large" {
            return try await call.deleteInParts(keys)
        }
    }

    /// Each part ends at the last key of a page. The pages show one version, so writers cannot
    /// prolong the work.
    private func deleteInParts(_ keys: Keys) async throws -> Int {
        var (rest, count) = (keys, 0)
        var cursor: String?
        repeat {
            let found = try await page(
                keys, limit: Limits.entriesPerPage, keysOnly: true, cursor: cursor)
            cursor = found.cursor
            guard cursor != nil, let last = found.entries.last else { continue }
            count += try await deleteRange(.range(start: rest.range.start.bytes, end: last.key))
            rest.range.start = Key(last.key)
        } while cursor != nil
        return count + (try await deleteRange(rest))
    }
}
