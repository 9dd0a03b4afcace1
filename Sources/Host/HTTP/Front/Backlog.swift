/// The connections whose work has not fitted into a slice, in one line for each kind of work.
///
/// Connections take turns: while a line exists, new work of its kind joins its end. The work itself
/// stays with the connection, and counts towards the limits of its memory.
internal import DequeModule

struct Backlog {
    private var lines = TimeSlice.Work.allCases.map { _ in Deque<Connection>() }
    /// A bit for each line that is not empty.
    private var occupied: UInt8 = 0
    /// Whether large output has waited since the last tick.
    var hasDelayedOutput = false

    var isEmpty: Bool { occupied == 0 }

    func hasLine(for work: TimeSlice.Work) -> Bool { occupied & work.bit != 0 }

    mutating func add(_ connection: Connection, for work: TimeSlice.Work) {
        guard connection.awaitedWork & work.bit == 0 else { return }
        connection.awaitedWork |= work.bit
        occupied |= work.bit
        lines[work.rawValue].append(connection)
        if work == .largeOutput { hasDelayedOutput = true }
    }

    mutating func next(for work: TimeSlice.Work) -> Connection? {
        guard let connection = lines[work.rawValue].popFirst() else { return nil }
        connection.awaitedWork &= ~work.bit
        if lines[work.rawValue].isEmpty { occupied &= ~work.bit }
        return connection
    }
}

extension TimeSlice.Work {
    fileprivate var bit: UInt8 { 1 << rawValue }
}

extension Front {
    /// Whether work waits for `continueBacklog`.
    package var hasBacklog: Bool { !backlog.isEmpty }

    /// Returns false if the connection has to wait for its turn. Connections of other stores never
    /// wait, because they carry heartbeats, and their flow-control windows bound their work.
    @inline(__always)
    func admits(_ connection: Connection, to work: TimeSlice.Work) -> Bool {
        if slice.allows(work) && !backlog.hasLine(for: work) || connection.isOfStore { return true }
        backlog.add(connection, for: work)
        return false
    }

    /// The host calls it once in each slice.
    package func continueBacklog() {
        takeTurns(at: .input) { $0.parseNext() }
        takeTurns(at: .requests) { $0.serveInTurn() }
        takeTurns(at: .smallOutput) { $0.send(as: .smallOutput) }
        takeTurns(at: .largeOutput) { $0.sendLargeInTurn() }
        takeTurns(at: .timeouts) {
            if $0.context != nil { $0.advance() }
            slice.charge(.timeouts)
        }
    }

    private func takeTurns(at work: TimeSlice.Work, _ body: (Connection) -> Void) {
        while backlog.hasLine(for: work), slice.allows(work), let next = backlog.next(for: work) {
            body(next)
        }
    }
}
