/// Generates ids for requests without an id: a random part per generator, then a counter.
///
/// The ids are short enough for a log line, practically unique across restarts, and cheap: about
/// twenty bytes and no random number per request.
package import Base

package struct RequestNames: Sendable {
    /// Crockford's base 32, which contains no letters that look like digits.
    private static let alphabet: StaticString = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
    private static let digits = 8

    private let prefix: UInt64
    private var count: UInt64 = 0

    package init(generator: inout SeededGenerator) {
        prefix = generator.next()
    }

    package mutating func next() -> Bytes {
        count += 1
        return Bytes(count: 2 * Self.digits + 1) { buffer in
            Self.write(prefix, to: buffer, at: 0)
            buffer[Self.digits] = UInt8(ascii: "-")
            Self.write(count, to: buffer, at: Self.digits + 1)
        }
    }

    private static func write(
        _ number: UInt64, to buffer: UnsafeMutablePointer<UInt8>, at start: Int
    ) {
        for index in 0..<digits {
            let digit = Int(number >> UInt64((digits - 1 - index) * 5) & 31)
            buffer[start + index] = alphabet.utf8Start[digit]
        }
    }
}
