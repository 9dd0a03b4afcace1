/// The reads of keys and ranges. With `at` they see the state of that version.
internal import Base
internal import HTTPCore
internal import JSONBytes

extension Client {
    /// The current version. All reads with it as `at` see the same state.
    public func version() async throws -> Version {
        try required(try await pool.read("/v1/version").number("version"))
    }

    /// Returns the entry of a key, or nil if it has no value.
    public func get(_ key: any MartletKey, at version: Version? = nil) async throws -> Entry? {
        do {
            let query = [parameter("key", bytes: key.keyBytes), parameter("at", version)]
            return try Entry(try await pool.read("/v1/entry", query))
        } catch let error as MartletError where error.code == "key_not_found" {
            return nil
        }
    }

    /// Returns the entry of each key or nil, in the order of the keys and from one version.
    public func getMany(_ keys: [any MartletKey], at version: Version? = nil) async throws
        -> [Entry?]
    {
        if keys.isEmpty { return [] }
        if keys.count == 1 { return [try await get(keys[0], at: version)] }
        let call = forCall()
        let version = if let version { version } else { try await call.version() }
        var found: [Entry?] = []
        while found.count < keys.count {
            let gets = keys[found.count...].prefix(Limits.entriesPerPageDefault)
            let body = SentObject().with("ops", list: gets.map { Operation.get($0).fields })
            let request = ClientRequest(post: "/v1/batch", [parameter("at", version)], body.json)
            let results = try await call.pool.read(request).objects("results")
            for result in results.prefix(gets.count).prefix(while: { $0["ok"]?.bool == true }) {
                found.append(try result["entry"].flatMap(\.object).map { try Entry($0) })
            }
            // The response was full, or a region has failed. A single read is repeated, and reports
            // its error, like any other request.
            if found.count < gets.endIndex {
                found.append(try await call.get(keys[found.count], at: version))
            }
        }
        return found
    }

    /// The entries of a range in the order of their keys, all from one version.
    public func scan(
        _ keys: Keys = .all, limit: Int? = nil, reverse: Bool = false, keysOnly: Bool = false,
        at version: Version? = nil
    ) -> Pages<Entry> {
        scan(listing(keys, reverse: reverse, keysOnly: keysOnly, at: version), limit, as: .read)
    }

    /// The entries with which a watch begins. A watch repeats a failed page without end, so the
    /// timeout must not break off one that only arrives slowly.
    func initialEntries(_ keys: Keys, keysOnly: Bool, at version: Version) -> Pages<Entry> {
        scan(listing(keys, reverse: false, keysOnly: keysOnly, at: version), nil, as: .longRead)
    }

    private func scan(_ listing: [String], _ limit: Int?, as kind: NodePool.Kind) -> Pages<Entry> {
        Pages(limit: limit, begin: { forCall().pageFetch(of: listing, as: kind) })
    }

    private func pageFetch(of listing: [String], as kind: NodePool.Kind) -> Pages<Entry>.Fetch {
        { cursor, rest in
            let size = min(rest ?? .max, Limits.entriesPerPageDefault)
            let page = try await readPage(of: listing, limit: size, cursor: cursor, as: kind)
            return Pages.Part(elements: page.entries, cursor: page.cursor)
        }
    }

    /// Returns up to `limit` entries of a range. The same call with their cursor continues.
    ///
    /// A cursor of another range is refused, so it may come from a user.
    /// - Parameter latest: continues at the newest version instead of the cursor's, which expires.
    public func page(
        _ keys: Keys = .all, limit: Int = 100, reverse: Bool = false, keysOnly: Bool = false,
        at version: Version? = nil, cursor: String? = nil, latest: Bool = false
    ) async throws -> EntryPage {
        let moment = try Self.moment(version, latest: latest)
        let listing = listing(keys, reverse: reverse, keysOnly: keysOnly, at: moment)
        return try await readPage(of: listing, limit: limit, cursor: cursor, as: .read)
    }

    /// The value of `at` in the request for a page.
    static func moment(_ version: Version?, latest: Bool) throws -> String? {
        guard latest else { return version?.description }
        guard version == nil else {
            throw MartletError(argument: "at and latest exclude each other. Leave out one.")
        }
        return "latest"
    }

    /// The parameters of all pages. They include an empty start, because without any bound the node
    /// would take the range from the cursor.
    private func listing(
        _ keys: Keys, reverse: Bool, keysOnly: Bool, at version: (any CustomStringConvertible)?
    )
        -> [String]
    {
        [
            parameter("start", bytes: keys.start ?? []), parameter("end", bytes: keys.end),
            "reverse=\(reverse)", "keys_only=\(keysOnly)", parameter("at", version),
        ]
    }

    private func readPage(of listing: [String], limit: Int, cursor: String?, as kind: NodePool.Kind)
        async throws -> EntryPage
    {
        let query = listing + ["limit=\(limit)", parameter("cursor", cursor)]
        let request = ClientRequest("GET", requestTarget("/v1/scan", query))
        let page = try await pool.read(request, as: kind)
        return EntryPage(
            entries: try page.objects("entries").map { try Entry($0) },
            cursor: page.text("next_cursor"), version: try required(page.number("version")))
    }

    /// A part of a listing, whose pages all show one version.
    public struct EntryPage: Sendable {
        public let entries: [Entry]
        /// Continues the listing, also in another process; nil on the last page.
        public let cursor: String?
        public let version: Version
    }

    /// The elements of a scan or a query. Each iteration requests them anew, one page at a time.
    public struct Pages<Element: Sendable>: AsyncSequence, Sendable {
        struct Part {
            let elements: [Element]
            /// The cursor of the next part; nil for the last.
            let cursor: String?
            /// The columns that no value of this part has; nil if a query has read no value.
            var missingColumns: [String]?
        }

        /// Returns at most `rest` elements.
        typealias Fetch = @Sendable (_ cursor: String?, _ rest: Int?) async throws -> Part

        let limit: Int?
        var onMissingColumns: (@Sendable ([String]) throws -> Void)?
        /// Prepares one iteration.
        let begin: @Sendable () async throws -> Fetch

        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

        /// Reads all elements into an array.
        public func collect() async throws -> [Element] {
            var elements: [Element] = []
            for try await element in self { elements.append(element) }
            return elements
        }

        public struct AsyncIterator: AsyncIteratorProtocol {
            private let pages: Pages
            private var fetch: Fetch?
            private var fetched: ArraySlice<Element> = []
            private var cursor: String?
            /// The number of elements that may still be fetched; nil for all.
            private var rest: Int?
            /// The columns that all values so far lack; nil before the first value.
            private var missingColumns: [String]?

            init(_ pages: Pages) {
                self.pages = pages
                rest = pages.limit
            }

            @concurrent public mutating func next() async throws -> Element? {
                // Only a missing cursor marks the last page, and not an empty one.
                while fetched.isEmpty, rest != 0 {
                    let fetch = if let fetch { fetch } else { try await pages.begin() }
                    self.fetch = fetch
                    let part = try await fetch(cursor, rest)
                    (fetched, cursor) = (part.elements[...], part.cursor)
                    rest = part.cursor == nil ? 0 : rest.map { $0 - part.elements.count }
                    if let names = part.missingColumns {
                        missingColumns = missingColumns?.filter(names.contains) ?? names
                    }
                    if rest == 0, let missingColumns, !missingColumns.isEmpty {
                        try pages.onMissingColumns?(missingColumns)
                    }
                }
                return fetched.popFirst()
            }
        }
    }
}
