/// Something that the planner or a store has done by itself, for the operator's log.

package struct PlacementNote: Hashable, Sendable {
    /// The field `event` of the log line.
    package var event: String
    package var text: String
    package var isWarning: Bool

    package init(_ event: String, _ text: String, isWarning: Bool = false) {
        self.event = event
        self.text = text
        self.isWarning = isWarning
    }
}
