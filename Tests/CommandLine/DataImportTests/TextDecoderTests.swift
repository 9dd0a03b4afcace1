// Text in UTF-8 and in named encodings, in pieces of every size.
import Base
import DataImport
import Testing

@Suite struct TextDecoderTests {
    private static let text = "a\r\nü€\r🐦\n"
    private static let utf16 = text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }

    private func decode(_ bytes: Bytes, as encoding: String?, size: Int) throws -> Bytes {
        let decoder = try #require(TextDecoder(encoding: encoding))
        var text = Bytes()
        for start in stride(from: 0, to: bytes.count, by: size) {
            text += try decoder.text(Bytes(bytes[start...].prefix(size)))
        }
        return try text + decoder.text(nil)
    }

    @Test(arguments: [(Bytes(text.utf8), nil), (utf16, "UTF-16LE")] as [(Bytes, String?)])
    func piecesDoNotMatter(_ bytes: Bytes, _ encoding: String?) throws {
        for size in 1...bytes.count {
            #expect(try decode(bytes, as: encoding, size: size) == Bytes(Self.text.utf8))
        }
    }

    @Test(
        arguments: [
            (Bytes(text.utf8) + [0xFC, 0x0A], nil), (Bytes(text.utf8) + [0xE2, 0x82], nil),
            (utf16 + [0x00, 0xDC, 0x0A, 0x00], "UTF-16LE"), (utf16 + [0x61], "UTF-16LE"),
        ] as [(Bytes, String?)])
    func invalidBytesNameTheirLine(_ bytes: Bytes, _ encoding: String?) {
        for size in 1...bytes.count {
            let invalid = #expect(throws: TextDecoder.Invalid.self) {
                try decode(bytes, as: encoding, size: size)
            }
            #expect(invalid?.line == 4)
        }
    }

    @Test func theTextMayOutgrowTheBuffer() throws {
        let euros = try decode(Bytes(repeating: 0x80, count: 100_000), as: "CP1252", size: 100_000)
        #expect(euros == Bytes(String(repeating: "€", count: 100_000).utf8))
    }
}
