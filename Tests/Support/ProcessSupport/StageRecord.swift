// What the runner in make/stages needs beside the events of Swift Testing: how each node has ended,
// and which failures deserve no second attempt.
private import Foundation
private import Synchronization
package import Testing

/// The comment of a checker's verdict. A test that fails with it is not repeated.
package func violation(_ text: String) -> Comment { "VIOLATION: \(text)" }

/// The same in every run, unless `make fuzz` or `make stress` sets another one.
package let testSeed: UInt64 = {
    let text = ProcessInfo.processInfo.environment["MARTLET_TEST_SEED"] ?? "20260101"
    guard let seed = UInt64(text) else {
        fatalError("MARTLET_TEST_SEED is \"\(text)\"; set it to a whole number, such as 7")
    }
    return seed
}()

enum StageRecord {
    /// Enough for the report of a crash.
    private static let logBytes = 16 << 10
    private static let file = Mutex(
        ProcessInfo.processInfo.environment["MARTLET_TEST_RECORDS"].flatMap {
            FileHandle(forWritingAtPath: $0 + "/harness.ndjson")
        })

    /// - Parameter status: negative for a signal; nil if the node runs until the test kills it.
    static func noteEnd(ofNode name: String, status: Int32?, log: String) {
        var fields: [String: Any] = ["kind": "node", "name": name]
        fields["log"] = String(decoding: log.utf8.suffix(logBytes), as: UTF8.self)
        fields["status"] = status.map { Int($0) }
        write(fields)
        if status == nil || status == -SIGKILL { write(["kind": "killed"]) }
    }

    static var isKept: Bool { file.withLock { $0 != nil } }

    static func noteBusy(seconds: Double) { write(["kind": "busy", "seconds": seconds]) }

    private static func write(_ record: [String: Any]) {
        var fields = record
        fields["test"] = Test.current.map { "\($0.id)" }
        fields["at"] = Date().timeIntervalSince1970
        do {
            let line = try JSONSerialization.data(withJSONObject: fields) + [0x0A]
            try file.withLock { try $0?.write(contentsOf: line) }
        } catch {
            Issue.record(error)
        }
    }
}
