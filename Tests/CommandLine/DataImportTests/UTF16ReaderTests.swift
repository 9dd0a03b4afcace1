// UTF-16 becomes UTF-8, wherever a read ends.
import DataImport
import Testing

@Suite struct UTF16ReaderTests {
    private static func bytes(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.flatMap { unit in
            let bytes = [UInt8(unit >> 8), UInt8(unit & 0xFF)]
            return isBigEndian ? bytes : bytes.reversed()
        }
    }

    @Test(arguments: ["\u{FEFF}{\"ü\":\"🐦\"}", "{\"ü\":\"🐦\"}", "a"], [true, false])
    func textOfBothOrders(text: String, isBigEndian: Bool) throws {
        let input = Self.bytes(text, isBigEndian: isBigEndian)
        for size in 1...input.count {
            var reader = try #require(UTF16Reader(start: input))
            var output: [UInt8] = []
            for start in stride(from: 0, to: input.count, by: size) {
                let piece = reader.utf8(Array(input[start...].prefix(size)))
                output += try #require(piece)
            }
            #expect(String(decoding: output, as: UTF8.self) == text)
            #expect(reader.isComplete)
        }
    }

    @Test func otherTextIsNotUTF16() {
        for text in ["", "{", "{}", "ü", "\u{FEFF}{}"] {
            #expect(UTF16Reader(start: Array(text.utf8)) == nil)
        }
    }

    @Test func whatIsNoTextIsRefused() throws {
        // The second unit of a pair without the first.
        var reader = try #require(UTF16Reader(start: [0xFE, 0xFF]))
        let lone = reader.utf8([0xDC, 0x00, 0x00, 0x41])
        #expect(lone == nil)
        var other = try #require(UTF16Reader(start: [0xFE, 0xFF]))
        let cut = other.utf8([0x00, 0x41, 0xD8])
        #expect(cut == [0x41])
        #expect(!other.isComplete)
    }
}
