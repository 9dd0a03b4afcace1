/// The reads that `readAtOnce` has not found in memory, in the order of their requests.
///
/// Such a request goes straight to a reader thread. This is only a hint: a read that is missing
/// here asks memory a second time.
package import Commands
internal import DequeModule

package struct MissedReads: Sendable {
    /// This limit exceeds the reads that a slice of the loop begins. Each has at most three keys.
    package static let countMax = 256

    private var reads: Deque<Command> = []

    package init() {}

    package mutating func add(_ read: Command) {
        if reads.count < Self.countMax { reads.append(read) }
    }

    /// Removes `read` and returns true if it is the oldest missed read.
    package mutating func take(_ read: Command) -> Bool {
        guard !reads.isEmpty, reads[0] == read else { return false }
        reads.removeFirst()
        return true
    }

    /// Called regularly, because a request that was refused on its way never follows.
    package mutating func forget() { reads.removeAll(keepingCapacity: true) }
}
