// Runs one operation for Tests/EndToEnd/swift/test_failures.py, which judges its outcome.
//
// It is a test, so that the built test program can run it and no further program has to be built.
import Foundation
import MartletClient
import Testing

/// The addresses, the timeout in seconds and the operation, with spaces between them.
private let arguments = ProcessInfo.processInfo.environment["MARTLET_DRIVER_ARGUMENTS"]

@Suite struct FailureDriver {
    /// The outcome goes to this descriptor, because the test program writes to the standard ones.
    private static let output = FileHandle(fileDescriptor: 3)
    /// The size of the value of `upload`.
    private static let largeBytes = 2 << 20

    @Test(.enabled(if: arguments != nil)) func run() async throws {
        let words = try #require(arguments).split(separator: " ").map(String.init)
        let db = try client([words[0]], timeout: .seconds(try #require(Int(words[1]))))
        let outcome: String
        do {
            outcome = "ok \(try await perform(words[2], with: db))"
        } catch let error as MartletError {
            outcome = error.code == "not_martlet" ? "not_from_node" : error.code
        }
        try Self.output.write(contentsOf: Data("\(outcome)\n".utf8))
    }

    private func client(_ urls: [String], timeout: Duration) throws -> Client {
        guard let path = ProcessInfo.processInfo.environment["DRIVER_FUNCTION_FILE"] else {
            return try Client(urls, timeout: timeout)
        }
        return try Client(
            urls, token: { try String(contentsOfFile: path, encoding: .utf8) }, timeout: timeout)
    }

    private func perform(_ operation: String, with db: Client) async throws -> String {
        switch operation {
        case "get": return try await db.get("n")?.text ?? "nothing"
        case "increment": return "\(try await db.increment("n"))"
        case "watch":
            let commit = try await db.watch("n", initial: true).first { _ in true }
            return commit?.changes.first?.entry?.text ?? "nothing"
        case "collect":
            return try await db.transact { transaction in
                var seen = try await transaction.get("seen")?.text ?? ""
                for try await commit in try await db.watch("n", initial: true) {
                    guard let text = commit.changes.first?.entry?.text else { break }
                    seen += text
                }
                try transaction.put("seen", seen)
                return seen
            }
        case "upload":
            try await db.put("n", String(repeating: "x", count: Self.largeBytes))
            return "\(Self.largeBytes)"
        default:
            try #require(operation == "repeat")
            do { return "\(try await db.increment("n"))" } catch let error as MartletError {
                return "\(try await db.repeat(error).results[0].number ?? 0)"
            }
        }
    }
}
