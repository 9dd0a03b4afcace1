// The tracked files of the repository.
import Foundation
import ProcessSupport
import Testing

enum SourceTree {
    static let root = Tool.root

    /// The tracked paths from the top, sorted.
    static let paths: [String] = {
        let list = Tool.named("sh", [root.appending(path: "make/tracked").path])
        do {
            return try Tool.succeed(list, within: .seconds(60)).split(separator: "\n").map(
                String.init)
        } catch { fatalError("cannot list the repository: \(error)") }
    }()

    static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }
}
