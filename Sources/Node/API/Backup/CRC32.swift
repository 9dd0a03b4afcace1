/// The CRC-32 of zlib, gzip and PNG, which every language has in its standard library.
package import Base
internal import CZlib

package struct CRC32: Hashable, Sendable {
    /// The checksum of all bytes so far.
    package private(set) var value: UInt32

    package init(continuing value: UInt32 = 0) { self.value = value }

    package mutating func add(_ bytes: Bytes) { bytes.withUnsafeBytes { add($0) } }

    // Hot path: every byte of a backup.
    package mutating func add(_ bytes: UnsafeRawBufferPointer) {
        // Without an address, zlib would return the initial value.
        guard let start = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return }
        value = UInt32(crc32_z(UInt(value), start, bytes.count))
    }

    /// Eight hexadecimal digits in lower case.
    package var text: String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }
}
