// The longest CPU time for which an event loop of a node has not polled its sockets. The runner in
// make/stages reports the tests in which it is too long.
private import Foundation
private import Testing

extension RunningProgram {
    private static let gauge = "martlet_loop_longest_busy_seconds "

    /// Ends a node after its test. Unlike `kill`, it first takes up to a second to read the gauge.
    package func close() {
        recordBusyTime()
        kill()
    }

    package func recordBusyTime() {
        guard StageRecord.isKept, isRunning else { return }
        let log = messages
        guard !log.contains("failpoint_changed"), !log.contains(/"set":"[^"]/),
            let base = log.firstMatch(of: /"base":"(https?:..127\.0\.0\.1:\d+)"/)?.1
        else { return }
        do {
            // A node that is paused, demands a token or is of an earlier release yields no value.
            let options = ["--silent", "--insecure", "--max-time", "1", "\(base)/metrics"]
            let lines = try Tool.named("curl", options).run().text.split(separator: "\n")
            let value = lines.first { $0.hasPrefix(Self.gauge) }?.dropFirst(Self.gauge.count)
            if let value, let seconds = Double(value) { StageRecord.noteBusy(seconds: seconds) }
        } catch {
            Issue.record(error)
        }
    }
}
