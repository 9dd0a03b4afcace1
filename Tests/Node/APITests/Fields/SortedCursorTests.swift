// The cursor of a sorted query survives its text, and is never taken for that of a scan.
import API
import Base
import Testing
import Transactions

@Suite struct SortedCursorTests {
    @Test(arguments: [KeyRange.all, KeyRange(prefix: Key(utf8: "a/")), KeyRange(start: Key([255]))])
    func onlyTheUnchangedTextIsAccepted(range: KeyRange) throws {
        let cursor = SortedCursor(
            range: range, version: Timestamp(rawValue: 7), queryHash: .max, after: [2, 0, 97])
        #expect(try SortedCursor(text: cursor.text) == cursor)
        for count in cursor.text.indices {
            #expect(throws: DecodeError.self) {
                try SortedCursor(text: Bytes(cursor.text[..<count]))
            }
        }
        #expect(throws: DecodeError.self) { try ScanCursor(text: cursor.text) }
        #expect(throws: DecodeError.self) { try SortedCursor(text: ScanCursor(origin: range).text) }
    }
}
