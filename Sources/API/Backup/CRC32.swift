/// The CRC-32 of zlib, gzip and PNG, which every language has in its standard library.
///
/// It takes eight bytes per step, with eight tables (Kounavis and Berry, "slicing-by-8").
package import Base

package struct CRC32: Hashable, Sendable {
    /// The checksum of all bytes so far.
    package private(set) var value: UInt32

    package init(continuing value: UInt32 = 0) { self.value = value }

    /// Table `n` begins at `256 * n`, and has the remainders of a byte followed by `n` zeros.
    private static let tables: [UInt32] = {
        var tables = (0..<256 as Range<UInt32>).map { byte in
            (0..<8).reduce(byte) { rest, _ in rest & 1 == 0 ? rest >> 1 : 0xEDB8_8320 ^ rest >> 1 }
        }
        for index in 0..<7 * 256 {
            let earlier = tables[index]
            tables.append(earlier >> 8 ^ tables[Int(earlier & 0xFF)])
        }
        return tables
    }()

    package mutating func add(_ bytes: Bytes) { bytes.withUnsafeBytes { add($0) } }

    // Hot path: every byte of a backup.
    package mutating func add(_ bytes: UnsafeRawBufferPointer) {
        var rest = ~value
        Self.tables.withUnsafeBufferPointer { tables in
            var offset = 0
            while offset + 8 <= bytes.count {
                let loaded = bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                let word = UInt(truncatingIfNeeded: UInt64(littleEndian: loaded)) ^ UInt(rest)
                rest = tables[0x700 | Int(word & 0xFF)] ^ tables[0x600 | Int(word >> 8 & 0xFF)]
                rest ^= tables[0x500 | Int(word >> 16 & 0xFF)]
                rest ^= tables[0x400 | Int(word >> 24 & 0xFF)]
                rest ^= tables[0x300 | Int(word >> 32 & 0xFF)]
                rest ^= tables[0x200 | Int(word >> 40 & 0xFF)]
                rest ^= tables[0x100 | Int(word >> 48 & 0xFF)] ^ tables[Int(word >> 56)]
                offset += 8
            }
            while offset < bytes.count {
                rest = rest >> 8 ^ tables[Int(rest & 0xFF) ^ Int(bytes[offset])]
                offset += 1
            }
        }
        value = ~rest
    }

    /// Eight hexadecimal digits in lower case.
    package var text: String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }
}
