/// The events that other threads have for a core. The core takes them as a whole.
internal import DequeModule
internal import Node
private import Synchronization

struct CoreInbox: Sendable, ~Copyable {
    private let events = Mutex(Deque<Event>())

    /// Returns whether the event loop has to be woken. That takes tens of microseconds, so only the
    /// first event does it.
    func add(_ new: [Event]) -> Bool {
        events.withLock { events in
            defer { events.append(contentsOf: new) }
            return events.isEmpty
        }
    }

    func exchange(with empty: inout Deque<Event>) { events.withLock { swap(&empty, &$0) } }
}
