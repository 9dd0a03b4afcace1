/// The events that other threads have for a core. The core takes them as a whole.
internal import DequeModule
internal import Messages
private import Synchronization

struct CoreInbox: Sendable, ~Copyable {
    private let events = Mutex(Deque<Event>())

    var isEmpty: Bool { events.withLock { $0.isEmpty } }

    /// Returns whether the event loop has to be woken. That takes tens of microseconds, so only the
    /// first event does it.
    func add(_ new: [Event]) -> Bool {
        events.withLock { events in
            defer { events.append(contentsOf: new) }
            return events.isEmpty
        }
    }

    func empty(into queue: inout Deque<Event>) {
        events.withLock { events in
            guard !queue.isEmpty else { return swap(&queue, &events) }
            queue.append(contentsOf: exchange(&events, with: []))
        }
    }
}
