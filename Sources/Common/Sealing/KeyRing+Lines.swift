/// Sealing for files to which lines are appended.
///
/// Each line is sealed by itself and stored in Base64. So the file still consists of lines, a torn
/// one harms no other, and no key stream is used again when a file is cut off and continued. The
/// lines are given and returned without their line feed.
package import Base

extension KeyRing {
    /// The same for all files, so that they can be renamed.
    private static let lineName = "line"

    package func seal(line: Bytes) -> Bytes { Base64.encode(seal(line, name: Self.lineName)) }

    package func unseal(line: Bytes) throws(SealError) -> Bytes {
        // The reason why a line is no Base64 does not matter.
        guard let sealed = try? Base64.decode(line) else { throw .notSealed }
        return try unseal(sealed, name: Self.lineName)
    }
}
