// Sealed files and lines, and the file of master keys.
import Base
import Sealing
import Testing

struct KeyRingTests {
    let ring = KeyRing(EncryptionKey(bytes: Bytes(0..<32)))

    /// Node.js's crypto module has sealed this line according to the description of the format.
    @Test func theFormatIsFixed() throws {
        let line =
            "TVJUU0VBTDFjDc0pZsQzZgcHBwcHBwcHBwcHBwcHBwcHBwcH"
            + "BwcHBwcHBwcHBwcHPu33fvGSGXG+WraUrPJcP3/K8/RQ"
        #expect(try ring.unseal(line: Bytes(line.utf8)) == Bytes("hello".utf8))
        #expect(ring.current.id.hex == "630dcd2966c43366")
    }

    @Test(arguments: [0, 1, 16, (1 << 20) + 1])
    func everyKeyOfARingUnseals(count: Int) throws {
        let plain = Bytes(repeating: 7, count: count)
        let sealed = ring.seal(plain, name: "a")
        #expect(sealed.count == count + KeyRing.overheadBytes)
        #expect(sealed.suffix(16) != ring.seal(plain, name: "a").suffix(16))
        #expect(try KeyRing(.random(), earlier: ring.all).unseal(sealed, name: "a") == plain)
        #expect(throws: SealError.unknownKey(id: ring.current.id)) {
            try KeyRing(.random()).unseal(sealed, name: "a")
        }
    }

    @Test func everyChangeIsDetected() {
        let sealed = ring.seal([1, 2, 3], name: "a")
        #expect(throws: SealError.damaged) { try ring.unseal(sealed, name: "b") }
        for index in sealed.indices {
            var changed = sealed
            changed[index] ^= 1
            #expect(throws: SealError.self) { try ring.unseal(changed, name: "a") }
            #expect(throws: SealError.self) { try ring.unseal(Bytes(sealed[..<index]), name: "a") }
        }
    }

    @Test func aKeyFileHasOneKeyPerLine() throws {
        let key = String(repeating: "aB", count: 32)
        let text = "\(key)\r\n\n \(String(repeating: "01", count: 32))"
        let read = try KeyRing(text: Bytes(text.utf8))
        #expect(read.all.map(\.bytes) == [0xab, 1].map { Bytes(repeating: $0, count: 32) })
        #expect(!"\(read)".contains("171, 171"))
        for bad in ["", "\n", key + "0", key + "g", "\(key) \(key)", "\(key)\n\(key.dropLast())"] {
            let error = #expect(throws: KeyFileError.self) { try KeyRing(text: Bytes(bad.utf8)) }
            #expect(error?.reason.contains("aBaB") == false)
        }
        for path in ["/dev/zero", "/dev/null", "/", ""] {
            #expect(throws: KeyFileError.self) { try KeyRing(file: path) }
        }
    }
}
