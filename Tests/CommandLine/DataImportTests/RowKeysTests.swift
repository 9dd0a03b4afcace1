// The keys of imported rows, and their count.
import Base
import DataImport
import Testing

@Suite struct RowKeysTests {
    @Test func differentCellsGiveDifferentKeys() {
        let cells = ["", "/", "a", "a/", "/a", "%", "%2F", "%252F", "7", "07", "0", "00", "-7"]
        var keys = RowKeys(columns: ["a", "b"], digits: 4)
        var made = Set<Bytes>()
        for first in cells {
            for second in cells {
                if let key = keys.next([Bytes(first.utf8), Bytes(second.utf8)]) {
                    made.insert(key)
                }
            }
        }
        // Two empty cells are no key.
        #expect(made.count == cells.count * cells.count - 1)
    }

    @Test(arguments: [
        ("b a b a", 2, true), ("a b c d e a", 5, true), ("7 8 9 10 11", 5, true),
        ("a b c d c", 5, false),
    ]) func aCountBeyondTheMemoryIsExactOrSaysSo(_ keys: String, _ count: Int, _ isExact: Bool) {
        var seen = SeenKeys(hashesMax: 2)
        for key in keys.split(separator: " ") { _ = seen.insert(Bytes(key.utf8)) }
        #expect(seen.count == count && seen.isExact == isExact)
    }
}
