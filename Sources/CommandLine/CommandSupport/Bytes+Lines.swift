/// Prepares a value in base64 for decoding. Tools such as base64(1) wrap their lines.
package import Base

extension Bytes {
    package var withoutLineEnds: Bytes { filter { $0 != 0x0A && $0 != 0x0D } }
}
