/// The handler behind all loggers of a node. It prints what the current level allows, and passes
/// events to the history at any level.
package import Logging
package import Terminal

package struct NodeLog: LogHandler {
    private var output: StandardErrorLog
    private let control: LogControl
    private let history: EventHistory
    /// Set in a logger that does not follow the node's level, such as that of the audit.
    private var fixedLevel: Logger.Level?

    package init(_ output: StandardErrorLog, control: LogControl, history: EventHistory) {
        (self.output, self.control, self.history) = (output, control, history)
    }

    package var logLevel: Logger.Level {
        get { min(fixedLevel ?? control.level, .notice) }
        set { fixedLevel = newValue }
    }

    package var metadata: Logger.Metadata {
        get { output.metadata }
        set { output.metadata = newValue }
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let record = output.record(of: event)
        if event.level >= .notice { history.add(record) }
        if event.level >= fixedLevel ?? control.level { output.write(record) }
    }
}
