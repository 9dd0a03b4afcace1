/// The file of master keys that an operator provides: 64 hexadecimal digits per line.
package import Base
private import Glibc

package struct KeyFileError: Error, Hashable, Sendable {
    /// Continues "the key file PATH …". It never contains a part of the file.
    package var reason: String
}

extension KeyRing {
    /// Enough for a thousand keys. It ends the reading of a device that was named by mistake.
    package static let fileBytesMax = 64 << 10

    /// Reads the file once and to its end, so it may be a pipe.
    package init(file path: String) throws(KeyFileError) {
        func failure() -> KeyFileError {
            KeyFileError(reason: "cannot be read: \(String(cString: strerror(errno)))")
        }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure() }
        defer { close(descriptor) }
        var text = Bytes()
        var buffer = Bytes(repeating: 0, count: 4096)
        while case let count = read(descriptor, &buffer, buffer.count), count != 0 {
            guard count > 0 || errno == EINTR else { throw failure() }
            text += buffer.prefix(max(count, 0))
            guard text.count <= Self.fileBytesMax else {
                throw KeyFileError(reason: "is longer than \(Self.fileBytesMax >> 10) KiB")
            }
        }
        try self.init(text: text)
    }

    /// Ignores empty lines, and white space around a key.
    package init(text: Bytes) throws(KeyFileError) {
        var keys: [EncryptionKey] = []
        let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (number, line) in zip(1..., lines) {
            let words = line.split { " \t\r".utf8.contains($0) }
            guard let word = words.first else { continue }
            let digits = word.compactMap(PercentCoding.hexDigit)
            guard words.count == 1, digits.count == word.count,
                digits.count == 2 * EncryptionKey.byteCount
            else { throw KeyFileError(reason: "has no 64 hexadecimal digits in line \(number)") }
            let pairs = stride(from: 0, to: digits.count, by: 2)
            keys.append(EncryptionKey(bytes: pairs.map { digits[$0] << 4 | digits[$0 + 1] }))
        }
        guard let first = keys.first else { throw KeyFileError(reason: "is empty") }
        self.init(first, earlier: Array(keys.dropFirst()))
    }
}
