/// Lets the regions of a core read for their sections one at a time, so that an index over many
/// regions leaves reader threads and memory to the clients.
///
/// A turn ends with its read. A region that cannot commit therefore delays no other.
internal import DequeModule

package struct BuildTurns: Sendable {
    private var isTaken = false
    /// The slots of regions. Each leadership waits once at most.
    private var waiting: Deque<Int> = []

    package init() {}

    /// Returns false if the region has to wait until `pass` names it.
    package mutating func take(for slot: Int) -> Bool {
        if isTaken { waiting.append(slot) }
        defer { isTaken = true }
        return !isTaken
    }

    /// Ends a turn, and returns the region that has the next one.
    package mutating func pass() -> Int? {
        isTaken = !waiting.isEmpty
        return waiting.popFirst()
    }
}

extension CoreWork {
    mutating func awaitBuildTurn(for slot: RegionSlot) {
        if buildTurns.take(for: slot) { runnable.append(.build(region: slot)) }
    }

    mutating func passBuildTurn() {
        if let next = buildTurns.pass() { runnable.append(.build(region: next)) }
    }
}
