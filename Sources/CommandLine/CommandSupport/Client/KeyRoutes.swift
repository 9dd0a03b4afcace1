/// How commands name key spaces and keys, in requests and in messages.
package import API
package import Base
internal import Settings

package enum KeyRoutes {
    case raw, versioned

    /// The path prefix. The routes below it are the same in both spaces.
    package var path: String { self == .raw ? "/v1/raw" : "/v1" }

    /// The name of the space in commands and requests.
    package var word: String { self == .raw ? "raw" : "kv" }

    /// The words between `martlet` and the name of a command.
    package var group: String { word + " " }

    package var name: String { self == .raw ? "raw space" : "versioned space" }
}

extension CommandFailure {
    /// Refuses a command that does not say which keys it means, and offers both forms.
    /// - Parameter arguments: returns the arguments that name a space.
    package init(lackingSpace command: String, arguments: (KeyRoutes) -> [String]) {
        let forms = [KeyRoutes.versioned, .raw].map { space in
            pastedCommand(arguments(space)) ?? "the same with \(space.word)"
        }
        self.init(
            .usage, "key_space_missing",
            "\(command) must name its keys: kv for those of /v1/kv, or raw for those of /v1/raw",
            advice: forms.joined(separator: "   # or "))
    }
}

/// A key that a command is about.
package struct NamedKey {
    package var bytes: Bytes
    /// The key as the user gave it, quoted for a command line.
    package var word: String

    package init(bytes: Bytes, word: String) {
        self.bytes = bytes
        self.word = word
    }
}

package func percentEncoded(_ text: String) -> String {
    String(decoding: PercentCoding.encode(Bytes(text.utf8)), as: UTF8.self)
}

/// A number with its noun, as in `1 key` and `2 keys`.
package func counted(_ count: some BinaryInteger, _ one: String = "key", _ many: String = "keys")
    -> String
{
    "\(count) \(count == 1 ? one : many)"
}

extension ScanCursor {
    /// The space whose scan it continues: only versioned scans have a version.
    package var space: KeyRoutes { version == nil ? .raw : .versioned }
}
