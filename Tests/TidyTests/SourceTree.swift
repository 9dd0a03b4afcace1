// The repository as the rules see it: every text file that a person wrote, with its path from the
// top.
import Foundation
import ProcessSupport
import Testing

enum SourceTree {
    static let root = URL(filePath: #filePath).deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent()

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

    static let swift: [SourceText] = sources { $0.hasSuffix(".swift") }

    static let written: [SourceText] = sources { path in
        let endings = [
            ".swift", ".h", ".c", ".cpp", ".modulemap", ".go", ".ts", ".py", ".sh", ".sql", ".mk",
        ]
        return endings.contains { path.hasSuffix($0) } || path.hasPrefix(".ci/")
            || path.hasPrefix("make/") || path == "Makefile"
    }

    private static func sources(where wanted: (String) -> Bool) -> [SourceText] {
        paths.filter(wanted).map { path in
            do { return SourceText(path: path, try text(path)) } catch {
                fatalError("cannot read \(path): \(error)")
            }
        }
    }
}
