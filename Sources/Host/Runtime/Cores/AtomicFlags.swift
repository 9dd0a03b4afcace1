/// Flags that the event loops of a node share without a lock (`SharedLatches`).
internal import Node
internal import Synchronization

// @unchecked Sendable: the buffer never changes, and each of its elements is atomic.
final class AtomicFlags: SharedFlags, @unchecked Sendable {
    private let flags: UnsafeMutableBufferPointer<Atomic<Bool>>

    init(count: Int) {
        flags = .allocate(capacity: count)
        for index in 0..<count { flags.initializeElement(at: index, to: Atomic(false)) }
    }

    deinit { flags.deinitialize().deallocate() }

    func isSet(_ index: Int) -> Bool { flags[index].load(ordering: .acquiring) }
    func set(_ index: Int, to value: Bool) { flags[index].store(value, ordering: .releasing) }
}
