/// A `.tar.gz` of a few files with short names, in the ustar format of POSIX.
///
/// Each file is compressed as a gzip member of its own, so only compressed bytes stay in memory.
package import Base
internal import HTTP

package struct TarArchive {
    private static let blockBytes = 512

    private var compressed = Bytes()

    package init() {}

    package mutating func add(_ name: String, _ content: Bytes, at time: WallTime) {
        invariant(name.utf8.count < 100, "the name fits into the header")
        var header = Bytes(repeating: 0, count: Self.blockBytes)
        func put(_ text: String, at offset: Int) {
            header.replaceSubrange(offset..<offset + text.utf8.count, with: text.utf8)
        }
        func put(_ number: Int, digits: Int, at offset: Int) {
            let text = String(number, radix: 8)
            put(String(repeating: "0", count: digits - text.count) + text + "\0", at: offset)
        }
        put(name, at: 0)
        put(0o600, digits: 7, at: 100)
        for owner in [108, 116] { put(0, digits: 7, at: owner) }
        put(content.count, digits: 11, at: 124)
        put(Int(time.milliseconds / 1_000), digits: 11, at: 136)
        // The checksum counts as spaces while it is computed. The type of a plain file follows it.
        put("        0", at: 148)
        put("ustar\u{0}00", at: 257)
        put(header.reduce(0) { $0 + Int($1) }, digits: 6, at: 148)
        let padding = Bytes(repeating: 0, count: -content.count & (Self.blockBytes - 1))
        compressed += Self.compress(header + content + padding)
    }

    /// Two empty blocks end an archive.
    package var bytes: Bytes {
        compressed + Self.compress(Bytes(repeating: 0, count: 2 * Self.blockBytes))
    }

    private static func compress(_ bytes: Bytes) -> Bytes {
        GzipEncoder(inputMax: bytes.count).encode(bytes)
    }
}
