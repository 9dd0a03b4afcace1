/// Finds the member that a column of a request means.
///
/// Queries and stored indexes have the path with dots, or none for the top-level member with the
/// column's name. A name means the same in a URL, a command and a body. A `path` may also be a JSON
/// Pointer, as in patches, and that spelling can name every member.
package import Base
internal import JSONBytes

package enum ColumnPath {
    package struct Mistake: Error {
        package let detail: String
    }

    private static let (dot, slash) = (UInt8(ascii: "."), UInt8(ascii: "/"))

    /// A name with a dot is a path, unless it has too many parts for one.
    static func implied(by name: Bytes) -> Bytes? {
        name.contains(dot) && QueryText.isValid(path: name) ? name : nil
    }

    /// - Parameter written: the field `path` of the column.
    package static func path(of name: Bytes, _ written: Bytes?) throws(Mistake) -> Bytes? {
        guard let written, written != implied(by: name) else { return implied(by: name) }
        if written.first == slash {
            guard let parts = PointerParts.read(written) else {
                throw Mistake(detail: "Has an unknown escape. Write ~0 for ~, and ~1 for /.")
            }
            let isExactName = parts == [name] && name.contains(dot)
            return isExactName ? nil : Bytes(parts.joined(separator: [dot]))
        }
        guard !written.isEmpty else {
            throw Mistake(
                detail: "Must name a member. To read a value that is no object, such as a counter, "
                    + "declare the column _value without a path.")
        }
        guard !isJSONPath(written) else {
            throw Mistake(
                detail: "Is no path. Write profile.email or tags.0, or a JSON Pointer such as "
                    + "/profile/email, which can also name members with $ or brackets.")
        }
        return written
    }

    /// The field `path` with which a request declares a stored column again, with the same meaning.
    package static func written(of name: Bytes, stored path: Bytes?) -> Bytes? {
        guard let path else {
            let isPlain = implied(by: name) == nil && !isSuspect(name)
            return isPlain ? nil : PointerParts.pointer(to: [name])
        }
        guard path.isEmpty || isSuspect(path) else { return path }
        let parts = path.split(separator: dot, omittingEmptySubsequences: false)
        return PointerParts.pointer(to: parts.map { Bytes($0) })
    }

    /// Whether a name looks like a path in another spelling, or like part of a list with spaces.
    package static func isSuspect(_ name: Bytes) -> Bool {
        name.first == slash || isJSONPath(name) || name.trimmed != name
    }

    /// `$.email` or `tags[0]`.
    private static func isJSONPath(_ text: Bytes) -> Bool {
        let indexes = text.split(separator: UInt8(ascii: "["), omittingEmptySubsequences: false)
        return text.starts(with: "$.".utf8) || text.starts(with: "$[".utf8)
            || indexes.dropFirst().contains { rest in
                let index = rest.prefix { $0 != UInt8(ascii: "]") }
                let isIndex = UInt64(decimal: index) != nil || index.elementsEqual("*".utf8)
                return isIndex && index.count < rest.count
            }
    }
}
