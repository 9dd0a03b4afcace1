/// Limits the events of one name that the history keeps.
///
/// History without it: (1) a store fails, (2) thousands of regions elect new leaders, (3) their
/// events fill both files and erase the one about the store.
package import Base

package struct EventRation: Sendable {
    package static let eventsPerMinute = 20

    /// The minute of a name begins with its first event. The names are constants of the program.
    private var minutes: [String: (end: Instant, count: Int)] = [:]

    package init() {}

    /// Returns whether the event is kept.
    package mutating func admit(_ name: String, at now: Instant) -> Bool {
        var minute = minutes[name] ?? (now + .seconds(60), 0)
        minute.count += 1
        minutes[name] = minute
        return minute.count <= Self.eventsPerMinute
    }

    /// Ends the minutes that have passed, and returns how many events of each were not kept.
    package mutating func takeOmitted(at now: Instant) -> [String: Int] {
        let ended = minutes.filter { $0.value.end <= now }
        for name in ended.keys { minutes[name] = nil }
        return ended.mapValues { $0.count - Self.eventsPerMinute }.filter { $0.value > 0 }
    }
}
