/// The reader threads of one node in one incarnation: a few threads, and the reads that wait.
internal import DequeModule

struct SimReaders {
    struct Job {
        var place: CorePlace
        var read: SimCore.Read
    }

    private let threadCount: Int
    private var busyCount = 0
    private var waiting: Deque<Job> = []

    init(threadCount: Int) { self.threadCount = threadCount }

    var isIdle: Bool { busyCount == 0 }

    mutating func add(_ job: Job) { waiting.append(job) }

    /// The next read for which a thread is free. It occupies that thread until `finish`.
    mutating func beginNext() -> Job? {
        guard busyCount < threadCount, let job = waiting.popFirst() else { return nil }
        busyCount += 1
        return job
    }

    mutating func finish() { busyCount -= 1 }
}
