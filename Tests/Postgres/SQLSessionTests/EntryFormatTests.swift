// The second format of index entries keeps its bytes, and its numbers sort like their values.
import Base
import SQLSession
import Testing

struct EntryFormatTests {
    private static let first = #""segment":"email_key""#
    private static let second = #""entries":{"format":2,"segment":"email_key"}"#
    private static let ascending = [
        ("-Infinity", "A"), ("-1e100", "B4998988:"), ("-100.10", "B4999968998:"),
        ("-100", "B4999968:"), ("-0.05", "B5000004:"), ("-0.00", "C"), ("1e-100", "D4999011."),
        ("0.05", "D4999995."), ("100", "D5000031."), ("100.10", "D5000031001."),
        ("1e+100", "D5001011."), ("Infinity", "E"), ("NaN", "F"),
    ]

    @Test(arguments: [Encoding.decimal, .float64])
    func numbersKeepTheirBytes(_ encoding: Encoding) {
        let segments = Self.ascending.map { text(encoding.sortedSegment(.bytes(bytes($0.0)))) }
        #expect(segments == Self.ascending.map(\.1))
        #expect(segments + [text(encoding.sortedSegment(.null))] == segments.sorted() + ["~"])
    }

    @Test(arguments: [Encoding.decimal, .float32, .float64])
    func segmentsSortLikeTheirNumbers(_ encoding: Encoding) {
        var random = SeededGenerator(seed: 3)
        var values = Set((-300...300).map { Double($0) / 8 })
        for _ in 0..<3_000 {
            let bits = random.next()
            let short = Float(bitPattern: UInt32(truncatingIfNeeded: bits))
            let value = encoding == .float32 ? Double(short) : Double(bitPattern: bits)
            if value.isFinite { values.formUnion([value, -value]) }
        }
        let segments = values.sorted().map { encoding.sortedSegment(.bytes(bytes("\($0)"))) }
        let wrong = zip(segments, segments.dropFirst()).first { low, high in
            !low.lexicographicallyPrecedes(high) || high.starts(with: low) || low.starts(with: high)
        }
        #expect(wrong.map { text($0) + " " + text($1) } == nil)
    }

    @Test func aUniqueIndexHasItsRowsWithNulls() throws {
        let table = try Users.table(replacing: Self.first, with: Self.second)
        let transaction = try ScriptedTransport([]).begin()
        try transaction.write([.integer(1), .bytes(bytes("~/")), .null], in: table)
        for id: Int64 in [2, 3] { try transaction.write([.integer(id), .null, .null], in: table) }
        let expected = [
            "shop/users.email_key/~/0000000000000000002=\(Users.key(2))",
            "shop/users.email_key/~/0000000000000000003=\(Users.key(3))",
            "shop/users.email_key/~7E~2F=\(Users.key(1))",
        ]
        #expect(transaction.written.filter { $0.contains("email_key") } == expected)
        let duplicate: [SQLCell] = [.integer(4), .bytes(bytes("~/")), .null]
        #expect(state { try transaction.write(duplicate, in: table) } == "23505")
    }

    @Test(arguments: [
        second.replacing("2", with: "3"), "\(first),\(second)", #""entries":{"format":2}"#,
    ])
    func anUnknownFormatIsRefused(entries: String) {
        #expect(state { try Users.table(replacing: Self.first, with: entries) } == "XX001")
    }
}
