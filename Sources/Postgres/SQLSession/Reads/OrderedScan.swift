/// Reads the keys of a path in an order that is not theirs: with mixed directions, with NULLs at
/// the other end, or by the bytes of a text. So an index needs no encoding for each order.
///
/// Ranges that fit into a page are sorted here. Larger ones are divided, and the parts are read in
/// turn. An ordered element divides them by its values. A text divides them at the first character
/// in which the keys differ, because an escaped byte sorts after the letters, and the slash that
/// ends a text sorts after `-` and `.`.
internal import Base

/// How the rows are sorted by the first elements of their path.
package struct KeyOrder: Sendable {
    package struct Element: Equatable, Sendable {
        let isDescending: Bool
        var hasNullsFirst: Bool
        let isText: Bool

        package init(isDescending: Bool, hasNullsFirst: Bool, isText: Bool) {
            (self.isDescending, self.hasNullsFirst) = (isDescending, hasNullsFirst)
            self.isText = isText
        }
    }

    fileprivate let elements: [Element]

    package init(_ elements: [Element]) { self.elements = elements }

    fileprivate func sorted<Item>(
        _ items: some Sequence<Item>, at offset: Int, by key: (Item) -> Key
    )
        -> [Item]
    {
        items.map { (item: $0, rank: rank(of: key($0).bytes.dropFirst(offset))) }
            .sorted { $0.rank.lexicographicallyPrecedes($1.rank) }.map(\.item)
    }

    func sorted(_ keys: [Key], under prefix: Key) -> [Key] {
        sorted(keys, at: prefix.bytes.count) { $0 }
    }

    /// Numbers that sort like the row.
    private func rank(of key: ArraySlice<UInt8>) -> [Int] {
        var rank: [Int] = []
        let segments = key.split(separator: ascii("/"), omittingEmptySubsequences: false)
        for (element, segment) in zip(elements, segments) {
            if segment == [ascii("~")] {
                rank.append(element.hasNullsFirst ? .min : .max)
                continue
            }
            let bytes =
                element.isText
                ? Self.characters(of: segment).map(\.rank) : segment.map(Int.init) + [-1]
            rank += element.isDescending ? bytes.map(-) : bytes
        }
        return rank
    }

    /// The bytes of a text, each as it is written in the key. The end has the rank -1, and the
    /// lone tilde of a NULL the rank 256.
    fileprivate static func characters(of segment: ArraySlice<UInt8>) -> [(
        rank: Int, bytes: ArraySlice<UInt8>
    )] {
        var result: [(rank: Int, bytes: ArraySlice<UInt8>)] = []
        var rest = segment
        while let byte = rest.first {
            let bytes = rest.prefix(byte == ascii("~") ? 3 : 1)
            let rank =
                byte == ascii("~")
                ? Int(String(decoding: bytes.dropFirst(), as: UTF8.self), radix: 16) : Int(byte)
            result.append((rank ?? 256, bytes))
            rest = rest.dropFirst(bytes.count)
        }
        return result + [(-1, rest)]
    }
}

struct OrderedScan {
    /// Keys that differ only after their stem, which ends with a slash.
    private struct Part {
        var ranges: [KeyRange]
        var stem: Bytes
        /// The order of the elements after the stem.
        var order: ArraySlice<KeyOrder.Element>
        var firstPage: Int

        func restricted(to others: [KeyRange]) -> Part {
            Part(
                ranges: ranges.intersection(others), stem: stem, order: order, firstPage: firstPage)
        }

        /// The keys that have this segment next. It must not be their last one.
        func group(_ segment: ArraySlice<UInt8>) -> Part {
            let next = stem + segment + "/".utf8
            var group = restricted(to: [KeySelection.range(prefix: next)])
            (group.stem, group.order) = (next, order.dropFirst())
            return group
        }

        func segment(of key: Key) -> ArraySlice<UInt8> {
            key.bytes.dropFirst(stem.count).prefix { $0 != ascii("/") }
        }

        func sorted(_ rows: some Sequence<StoredRow>) -> [StoredRow] {
            KeyOrder(Array(order)).sorted(rows, at: stem.count, by: \.key)
        }

        var invalidKeys: SQLError {
            SQLError(
                .dataException, "the keys that begin with \(quoted(stem)) cannot be ordered",
                hint: "Find invalid keys with martlet.check, and delete them.")
        }
    }

    /// The intervals of a next character within which both orders agree, in the order of the text.
    private static let classes: [(start: Bytes, end: Bytes)] =
        [
            ("", "-"), ("/", "0"), ("~00", "~2D"), ("-", "/"), ("~2F", "~30"), ("0", ";"),
            ("~3B", "~40"), ("@", "["), ("~5B", "~5F"), ("_", "`"), ("~60", "~61"), ("a", "{"),
            ("~7B", "~G"),
        ].map { (Bytes($0.utf8), Bytes($1.utf8)) } + [([0x80], [0xFF]), ([0x7E], [0x7E, 0x30])]
    /// With more ranges than this, a text is only divided after the empty ones have been dropped.
    private static let fewRanges = 4

    private let source: ScanSource
    /// The parts that remain. The next one is last.
    private var parts: [Part]
    /// The rest of a part whose keys have the right order.
    private var plain: RangeSetScan?

    /// - Parameter stem: the prefix of the path, and any segments that all keys share.
    init(
        _ ranges: [KeyRange], stem: Bytes, from source: ScanSource, in order: KeyOrder,
        firstPage: Int
    ) {
        let shared = stem.dropFirst(source.path.prefix.bytes.count).count { $0 == ascii("/") }
        self.source = source
        parts = [
            Part(
                ranges: ranges, stem: stem, order: order.elements.dropFirst(shared),
                firstPage: firstPage)
        ]
    }

    /// nil at the end. A page before it may be empty.
    mutating func nextPage() throws(SQLError) -> [StoredRow]? {
        if let page = try plain?.nextPage() { return page }
        guard let part = parts.popLast() else { return nil }
        let isReverse = part.order.first?.isDescending ?? false
        let ofKeys = KeyOrder.Element(
            isDescending: isReverse, hasNullsFirst: isReverse, isText: false)
        guard let element = part.order.first, part.order.contains(where: { $0 != ofKeys }) else {
            plain = open(part.ranges, isReverse, part.firstPage)
            return []
        }
        guard element.hasNullsFirst == isReverse else {
            separateNulls(of: part, element)
            return []
        }
        return try element.isText
            ? divideText(of: part, isReverse: isReverse)
            : divideValues(of: part, isReverse: isReverse)
    }

    private mutating func push(_ inOrder: [Part]) {
        parts += inOrder.filter { !$0.ranges.isEmpty }.reversed()
    }

    private mutating func separateNulls(of part: Part, _ element: KeyOrder.Element) {
        var part = part
        part.order[part.order.startIndex].hasNullsFirst = element.isDescending
        let null = KeySelection.range(part.stem + "~".utf8, part.stem + "~0".utf8)
        let nulls = part.restricted(to: [null])
        let values = part.restricted(to: [
            KeyRange(end: null.start), KeyRange(start: null.end ?? null.start),
        ])
        push(element.hasNullsFirst ? [nulls, values] : [values, nulls])
    }

    /// Returns the groups of equal values that end within a page, or opens a longer one.
    private mutating func divideValues(of part: Part, isReverse: Bool) throws(SQLError)
        -> [StoredRow]
    {
        var scan = open(part.ranges, isReverse, part.firstPage)
        let page = try Self.firstRows(of: &scan)
        guard !scan.hasEnded, let last = page.last?.key else { return part.sorted(page) }
        let segment = part.segment(of: last)
        let group = KeySelection.range(prefix: part.stem + segment + "/".utf8)
        guard group.contains(last), let end = group.end else { throw part.invalidKeys }
        let complete = page.prefix { !group.contains($0.key) }
        guard complete.isEmpty else {
            var rest = part.restricted(to: [
                isReverse ? KeyRange(end: end) : KeyRange(start: group.start)
            ])
            rest.firstPage = min(part.firstPage * 4, Limits.sqlSortedEntries)
            push([rest])
            return part.sorted(complete)
        }
        let rest = isReverse ? KeyRange(end: group.start) : KeyRange(start: end)
        push([part.group(segment), part.restricted(to: [rest])])
        return []
    }

    private mutating func divideText(of part: Part, isReverse: Bool) throws(SQLError) -> [StoredRow]
    {
        var part = part
        if part.ranges.count > Self.fewRanges {
            var probe = open(part.ranges, false, 1)
            part.ranges = try probe.occupiedRanges()
        }
        let size = max(min(part.firstPage, Limits.sqlFirstPageEntries), Limits.sqlSortedEntriesMin)
        var scan = open(part.ranges, isReverse, size)
        let page = try Self.firstRows(of: &scan)
        guard !scan.hasEnded, let first = page.first?.key, let last = page.last?.key else {
            return part.sorted(page)
        }
        var opposite = open(part.ranges, !isReverse, 1)
        let far = try Self.firstRows(of: &opposite).first?.key ?? last
        let characters = [first, far, last].map { KeyOrder.characters(of: part.segment(of: $0)) }
        guard
            let position = Array(zip(characters[0], characters[1])).firstIndex(where: {
                $0.rank != $1.rank
            })
        else {
            if part.order.count > 1 {
                push([part.group(part.segment(of: first))])
                return []
            }
            plain = scan
            return page
        }
        let stem = Bytes(first.bytes[..<characters[0][position].bytes.startIndex])
        let used = KeyRange(start: min(first, far), end: max(first, far).nextStorable)
        var pieces = Self.classes.map {
            KeySelection.range(stem + $0.start, stem + $0.end).intersection(used)
        }.filter { !$0.isEmpty }
        if pieces.count == 1, let middle = characters[2].dropFirst(position).first {
            let inner = KeyRange(prefix: Key(stem + middle.bytes)).intersection(used)
            pieces = [
                KeyRange(start: used.start, end: inner.start), inner,
                KeyRange(start: inner.end ?? inner.start, end: used.end),
            ]
        }
        let smaller = pieces.map { part.restricted(to: [$0]) }
        guard !smaller.contains(where: { $0.ranges == part.ranges }) else { throw part.invalidKeys }
        push(isReverse ? smaller.reversed() : smaller)
        return []
    }

    private func open(_ ranges: [KeyRange], _ isReverse: Bool, _ firstPage: Int) -> RangeSetScan {
        RangeSetScan(ranges, from: source, isReverse: isReverse, firstPage: firstPage)
    }

    private static func firstRows(of scan: inout RangeSetScan) throws(SQLError) -> [StoredRow] {
        while let page = try scan.nextPage() {
            if !page.isEmpty { return page }
        }
        return []
    }
}
