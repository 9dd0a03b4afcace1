/// Reads the pages of a query, and may repeat it with `index=none` at the same version.
internal import API
internal import Base
internal import JSONBytes

struct QueryJob: IndexJob {
    private static let pagesMax = 12

    private(set) var query: SimQuery
    var repeatsAsScan = false
    /// Whether the pages of sorted rows switch between an index and a scan, and grow.
    var variesPages = false
    /// The lowest version that the first page may have.
    private let floor: UInt64
    private var cursor: String?
    private var pageCount = 0
    private(set) var version: UInt64?
    private(set) var rows: [[SimCell]] = []
    private(set) var usedIndex: String?
    private(set) var hasAllPages = false

    init(_ query: SimQuery, after floor: UInt64) {
        (self.query, self.floor, version) = (query, query.version ?? floor, query.version)
    }

    var request: IndexRequest {
        IndexRequest(.post, "/v1/query", query.body + (cursor.map { ["cursor": .text($0)] } ?? [:]))
    }

    mutating func receive(_ reply: IndexReply, into history: inout IndexHistory)
        throws(UnreadableResponse) -> String?
    {
        var expected = query.isStrict ? ["type_mismatch"] : []
        if query.index ?? "none" != "none" { expected.append("index_unusable") }
        if let code = try reply.members.code(among: expected) {
            if pageCount > 0 { history.queries.append(self) }
            return "query: \(code)"
        }
        try read(reply)
        history.learn(version ?? 0)
        if variesPages, query.isPaged {
            (query.index, query.limit) = (query.index == nil ? "none" : nil, query.limit + 1)
        }
        guard hasAllPages || pageCount == Self.pagesMax else { return nil }
        history.queries.append(self)
        history.count(usedIndex == nil ? "queries by scan" : "queries by index")
        guard repeatsAsScan, usedIndex != nil else { return shown }
        (query.index, query.version) = ("none", version)
        self = QueryJob(query, after: floor)
        return nil
    }

    private var shown: String {
        let keys = rows.map { $0[0].description }.joined(separator: ", ")
        return "query by \(usedIndex ?? "scan"): \(rows.isEmpty ? "no rows" : keys)"
    }

    private mutating func read(_ page: IndexReply) throws(UnreadableResponse) {
        let (shown, index) = (try page.members.version(), page.members.text("index"))
        guard shown >= floor, shown == version ?? shown else {
            throw UnreadableResponse(reason: "version \(shown) follows \(version ?? floor)")
        }
        if let index, index != query.index ?? index {
            throw UnreadableResponse(reason: "the index \(index) was not asked for")
        }
        let found = try Self.rows(in: page.body)
        guard query.form != .rows || found.count <= query.limit else {
            throw UnreadableResponse(reason: "a page has \(found.count) rows")
        }
        rows += found
        pageCount += 1
        (version, usedIndex) = (shown, usedIndex ?? index)
        cursor = page.members.text("next_cursor")
        hasAllPages = cursor == nil
    }

    private static func rows(in body: Bytes) throws(UnreadableResponse) -> [[SimCell]] {
        var rows: [[SimCell]] = []
        do throws(Problem) {
            try JSONValue.read(body) { (page) throws(Problem) in
                try page.forEachMember { (name, list) throws(Problem) in
                    guard name.elementsEqual("rows".utf8) else { return }
                    try list.forEachElement { (row) throws(Problem) in
                        rows.append([])
                        try row.forEachMember { rows[rows.count - 1].append(SimCell($1)) }
                    }
                }
            }
        } catch {
            throw UnreadableResponse(reason: "the rows cannot be read: \(error.detail)")
        }
        return rows
    }
}
