/// Reads the keys of a prefix in the byte order of the text in their next segment.
///
/// Keys have another order: an escaped byte sorts after the letters, and the slash that ends a text
/// sorts after `-` and `.`. So a range that fits into a page is sorted here. A larger one is
/// divided at the first character in which its keys differ, and the parts are read in text order.
internal import Base

struct TextOrderScan {
    /// The intervals of a next character within which both orders agree, in the order of the text.
    private static let classes: [(start: Bytes, end: Bytes)] =
        [
            ("", "-"), ("/", "0"), ("~00", "~2D"), ("-", "/"), ("~2F", "~30"), ("0", ";"),
            ("~3B", "~40"), ("@", "["), ("~5B", "~5F"), ("_", "`"), ("~60", "~61"), ("a", "{"),
            ("~7B", "~80"),
        ].map { (Bytes($0.utf8), Bytes($1.utf8)) } + [([0x80], [0xFF]), ([0x7E], [0x7E, 0x30])]

    private let offset: Int
    private let isReverse: Bool
    /// The ranges that remain. The next one is last.
    private var ranges: [KeyRange]
    /// The rest of a range whose keys all have the same text.
    private var equal: RangeScan?

    init(_ range: KeyRange, isReverse: Bool) {
        (offset, self.isReverse, ranges) = (range.start.bytes.count, isReverse, [range])
    }

    /// nil at the end. A page before it may be empty.
    mutating func nextPage(
        opening open: (KeyRange, _ isReverse: Bool, _ firstPage: Int) -> RangeScan
    ) throws(SQLError) -> [StoredRow]? {
        if let page = try equal?.nextPage() { return page }
        guard let range = ranges.popLast() else { return nil }
        var scan = open(range, isReverse, Limits.sqlFirstPageEntries)
        let page = try Self.firstRows(of: &scan)
        guard !scan.hasEnded, let first = page.first?.key, let last = page.last?.key else {
            // The sort is stable, so equal texts keep the order of their further segments.
            return page.map { (row: $0, text: characters(of: $0.key).map(\.rank)) }.sorted {
                isReverse
                    ? $1.text.lexicographicallyPrecedes($0.text)
                    : $0.text.lexicographicallyPrecedes($1.text)
            }.map(\.row)
        }
        var opposite = open(range, !isReverse, 1)
        let far = try Self.firstRows(of: &opposite).first?.key ?? last
        let pairs = Array(zip(characters(of: first), characters(of: far)))
        guard let position = pairs.firstIndex(where: { $0.rank != $1.rank }) else {
            equal = scan
            return page
        }
        let stem = Bytes(first.bytes[..<pairs[position].0.bytes.startIndex])
        let used = KeyRange(start: min(first, far), end: max(first, far).nextStorable)
        var parts = Self.classes.map {
            KeyRange(start: Self.bound(stem + $0.start), end: Self.bound(stem + $0.end))
                .intersection(used)
        }.filter { !$0.isEmpty }
        if parts.count == 1, let middle = characters(of: last).dropFirst(position).first {
            let inner = KeyRange(prefix: Key(stem + middle.bytes)).intersection(used)
            parts = [
                KeyRange(start: used.start, end: inner.start), inner,
                KeyRange(start: inner.end ?? inner.start, end: used.end),
            ]
        }
        guard !parts.contains(range) else {
            throw SQLError(
                .dataException, "the keys that begin with \(quoted(stem)) cannot be ordered",
                hint: "Find invalid keys with martlet.check, and delete them.")
        }
        ranges += isReverse ? parts : parts.reversed()
        return []
    }

    private static func firstRows(of scan: inout RangeScan) throws(SQLError) -> [StoredRow] {
        while let page = try scan.nextPage() {
            if !page.isEmpty { return page }
        }
        return []
    }

    private static func bound(_ bytes: Bytes) -> Key {
        let key = Key(Bytes(bytes.prefix(Limits.keyBytes)))
        return bytes.count > Limits.keyBytes ? key.nextStorable : key
    }

    /// The bytes of the text, each as it is written in the key. The end has the rank -1, and the
    /// lone tilde of a NULL the rank 256.
    private func characters(of key: Key) -> [(rank: Int, bytes: ArraySlice<UInt8>)] {
        var result: [(rank: Int, bytes: ArraySlice<UInt8>)] = []
        var rest = key.bytes.dropFirst(offset).prefix { $0 != ascii("/") }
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
