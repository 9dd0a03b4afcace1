/// Makes a crash leave a line in the log, with the stack of the failed thread. It needs none of
/// Swift's tools.
private import Base
private import CProfiler
package import Terminal

package enum CrashReport {
    /// Prepares the crash line; a later call replaces it. A signal handler cannot build a record,
    /// so it gets a finished line with placeholders for the time, the signal and the stack.
    package static func prepare(_ form: StandardErrorLog.Form, build: String) {
        let epoch = WallTime(milliseconds: 0)
        let record = LogRecord(
            time: epoch, level: "critical", message: "the program has crashed",
            fields: [
                "event": .text("crashed"), "build": .text(build), "signal": .text(CRASH_SIGNAL),
                "stack": .text(CRASH_STACK),
                "try": .text("start it again, and report this line as a bug"),
            ])
        let line = (form == .json ? record.json : record.logfmt)
            .replacing(String(decoding: epoch.rfc3339, as: UTF8.self), with: CRASH_TIME)
        crash_report_prepare(Journal.standardError.marking(line, as: record.level))
    }
}
