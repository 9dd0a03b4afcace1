/// Keeps freed memory for the next large value, and returns it to the system soon.
///
/// By default glibc maps a separate region for a large buffer and unmaps it when it is freed. Each
/// page of each value then causes a page fault and is cleared, which took three quarters of the
/// time of a GET of 1 MiB. Buffers up to `arenaBufferMax` are therefore allocated from the arenas.
/// Arenas return only free memory at their top, so a node would keep the memory of large values
/// forever, and each thread's arena its own peak. A periodic trim returns the free pages below.
internal import Base
internal import CMalloc
internal import Dispatch
private import RocksStorage

package enum FreedMemory {
    /// With little memory, large buffers are unmapped at once, although that costs time.
    private static let scale = MachineResources.measured().memoryScale
    /// Number of free bytes that an arena keeps at its top.
    private static let kept = scale.applied(to: 16 << 20)
    private static let arenaBufferMax = Int32(scale.applied(to: 2 << 20, least: 128 << 10))
    /// The least time between two trims. After each, reused pages cause a page fault again.
    private static let pauseMin = Duration.seconds(10)
    /// A pause is at least this many times as long as the trim before it. A trim locks one arena
    /// after the other, and takes longer in a large heap.
    private static let pauseFactor = 200

    /// Starts this once per process, because the allocator is shared by all nodes in it.
    package static func beginKeeping() { _ = isKeeping }

    private static let isKeeping: Void = {
        set(M_MMAP_THRESHOLD, arenaBufferMax)
        // Without this, glibc would return the top of an arena after each free and fault it in
        // again. With a dozen values of 1 MiB in flight this took a tenth more time per value.
        // Every event loop has an arena.
        set(M_TRIM_THRESHOLD, Int32(kept))
        trim(after: pauseMin)
    }()

    private static func trim(after pause: Duration) {
        let interval = DispatchTimeInterval.nanoseconds(Int(pause.wholeNanoseconds))
        DispatchQueue.global(qos: .utility).asyncAfter(deadline: .now() + interval) {
            let clock = ThreadClock()
            let began = clock.elapsed
            malloc_trim(kept / 2)
            trim(after: max(pauseMin, (clock.elapsed - began) * pauseFactor))
        }
    }

    private static func set(_ parameter: Int32, _ value: Int32) {
        let accepted = mallopt(parameter, value)
        invariant(accepted == 1, "glibc takes \(value) for its parameter \(parameter)")
    }
}
