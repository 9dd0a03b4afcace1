/// Sizes for the planner. A count would read all rows, so only the first ones are read, and the
/// bytes that the cluster estimates stand for the rest.
internal import Base
internal import JSONBytes

extension Cluster {
    /// 0 if the table is empty, or if a node refuses the question.
    package func estimateRows(of table: Table) throws(SQLError) -> Int64 {
        if let known = sizes[table.rowPrefix], transport.milliseconds < known.expiry {
            return known.rows
        }
        let first = HTTPCall.get(
            "/v1/scan",
            [("prefix", table.rowPrefix.bytes), ("limit", Bytes("\(Limits.sqlSampledRows)".utf8))])
        let replies = try exchange([Self.size(of: KeyRange(prefix: table.rowPrefix)), first])
        let bytes = Self.bytes(in: replies[0])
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

    /// Measures the entries of a path that conditions select. Returns the counted entries, and the
    /// share of the path in ranges too long to count; nil if a node refuses the request.
    /// - Parameter weighsRest: whether to estimate that share, for which a node reads megabytes.
    ///   If false, the share is 0.
    package func measure(
        _ conditions: [KeyCondition], unordered: UInt32, path number: Int, of table: Table,
        upTo total: Int, weighsRest: Bool
    ) throws(SQLError) -> (counted: Double, share: Double?)? {
        let path = table.paths[number]
        let selection = KeySelection(conditions, on: path, of: table, unordered: unordered)
        let sample = selection.ranges.sample(of: Limits.sqlLookupsAtOnce)
        guard !sample.isEmpty else { return (Double(selection.keys.count), nil) }
        var (found, long) = (0, sample)
        // Most ranges of a text are empty, so a second request gives their quota to the others.
        for isLast in [false, true] {
            let limit = max((total - found) / long.count, Limits.sqlSharedPageEntries)
            guard let counts = try count(long, upTo: limit) else { return nil }
            long = zip(long, counts).filter { $1 == nil }.map(\.0)
            found += counts.reduce(0) { $0 + ($1 ?? 0) }
            guard isLast || long.isEmpty || found + 2 * limit * long.count > total else { continue }
            found += limit * long.count
            break
        }
        let weight = Double(selection.ranges.count) / Double(sample.count)
        let counted = weight * Double(found)
        guard !long.isEmpty else { return (counted, nil) }
        guard weighsRest else { return (counted, 0) }
        let measured = long.sample(of: Limits.sqlMeasuredRanges)
        let sizes = try exchange(([KeyRange(prefix: path.prefix)] + measured).map(Self.size))
            .map { Double(Self.bytes(in: $0)) }
        guard sizes[0] > 0 else { return (counted, 0) }
        let bytes = sizes.dropFirst().reduce(0, +) * Double(long.count) / Double(measured.count)
        return (counted, weight * bytes / sizes[0])
    }

    /// Counts the keys of each range; nil for a range above `limit`. Returns nil if a node refuses.
    private func count(_ ranges: [KeyRange], upTo limit: Int) throws(SQLError) -> [Int?]? {
        var call = HTTPCall.post("/v1/batch") { json in
            json.objects("ops", ranges) { range, json in
                Read.scan(range, limit: limit, isReverse: false).write(to: &json)
                json.member("keys_only", true)
            }
        }
        call.isOptional = true
        let results = JSON(try exchange([call])[0].body).object?["results"]?.array ?? []
        let pages = results.compactMap(\.object).filter { $0["ok"]?.bool == true }
        guard pages.count == ranges.count else { return nil }
        return pages.map { $0["next_cursor"] == nil ? $0["entries"]?.array?.count : nil }
    }

    private static func size(of range: KeyRange) -> HTTPCall {
        var call = HTTPCall.get("/v1/ranges", range.parameters + [("count", [ascii("1")])])
        call.isOptional = true
        return call
    }

    /// The reply has a part for each region.
    private static func bytes(in reply: Reply) -> Int64 {
        (JSON(reply.body).object?["ranges"]?.array ?? []).reduce(0) {
            $0 &+ ($1.object?["bytes"].flatMap { $0.integer } ?? 0)
        }
    }

    /// About what a store adds to each key and value.
    private static let bytesPerVersion = 20
}

extension Array {
    /// At most this many elements, at equal distances.
    fileprivate func sample(of size: Int) -> [Element] {
        count <= size ? self : (0..<size).map { self[$0 * count / size] }
    }
}
