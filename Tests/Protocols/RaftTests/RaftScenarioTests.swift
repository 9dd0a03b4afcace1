// Scenarios: commands for a few replicas, each followed by their messages and state changes.
//
// Lines at the margin are commands and comments; an empty line begins a scenario with a new
// cluster. Heartbeats are omitted. `REWRITE_SCENARIOS=1 swift test --filter Scenario` rewrites
// the outputs for review. No scenario may violate Raft's properties.
import Foundation
import Testing

@Suite struct RaftScenarioTests {
    static let folder = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "Scenarios")

    /// All that are there, so that none is forgotten.
    static let names =
        (try? FileManager.default.contentsOfDirectory(atPath: folder.path).sorted()
            .map { $0.replacing(".txt", with: "") }) ?? ["none"]

    @Test(arguments: names) func story(_ name: String) throws {
        let file = Self.folder.appending(path: name + ".txt")
        let written = try String(contentsOf: file, encoding: .utf8)
        let chapters = written.trimmingCharacters(in: .newlines).components(separatedBy: "\n\n")
        let replayed = chapters.map { Script.play($0) }
        let played = replayed.joined(separator: "\n\n") + "\n"
        if ProcessInfo.processInfo.environment["REWRITE_SCENARIOS"] != nil {
            try played.write(to: file, atomically: true, encoding: .utf8)
        }
        for (expected, actual) in zip(chapters, replayed) { #expect(expected == actual) }
        #expect(played == written)
        #expect(!played.contains("VIOLATION"))
        #expect(!played.contains("no such command"))
    }
}
