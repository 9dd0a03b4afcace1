/// One deadline for each of the slots `0 ..< count`, as a binary heap that is updated in place.

package struct DeadlineHeap: Sendable {
    private var heap: [(deadline: Instant, slot: Int)] = []
    /// The position of each slot in `heap`.
    private var positions: [Int] = []

    package init() {}

    package var earliest: Instant { heap.first?.deadline ?? .distantFuture }

    /// Adds the next slot, without a deadline.
    package mutating func addSlot() {
        heap.append((.distantFuture, positions.count))
        positions.append(heap.count - 1)
    }

    package mutating func set(_ deadline: Instant, of slot: Int) {
        var position = positions[slot]
        guard heap[position].deadline != deadline else { return }
        heap[position].deadline = deadline
        while position > 0, deadline < heap[(position - 1) / 2].deadline {
            move(&position, to: (position - 1) / 2)
        }
        while 2 * position + 1 < heap.count {
            var child = 2 * position + 1
            if child + 1 < heap.count, heap[child + 1].deadline < heap[child].deadline {
                child += 1
            }
            guard heap[child].deadline < deadline else { return }
            move(&position, to: child)
        }
    }

    /// Returns the slots that are due, earliest first, and clears their deadlines.
    package mutating func takeDue(at now: Instant, limit: Int) -> [Int] {
        var due: [Int] = []
        while due.count < limit, let first = heap.first, first.deadline <= now {
            due.append(first.slot)
            set(.distantFuture, of: first.slot)
        }
        return due
    }

    private mutating func move(_ position: inout Int, to other: Int) {
        heap.swapAt(position, other)
        positions[heap[position].slot] = position
        positions[heap[other].slot] = other
        position = other
    }
}
