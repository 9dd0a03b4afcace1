/// Keeps long reads from taking all reader threads.
///
/// Every read begins at once, in the order of arrival. When its work exceeds
/// `Limits.looksOfShortRead`, it needs one of a few places to continue. Without one it stops, waits
/// here, and begins again later. The pool has more threads than places. History that this prevents:
/// (1) two clients count millions of keys, (2) both threads are busy, (3) every step of two-phase
/// commit waits, with its locks.
///
/// The owners of waiting reads get places in turn, however many reads each has.
internal import DequeModule

package struct LongReads<Job> {
    private let limit: Int
    private var runningCount = 0
    /// The shard limits its reads, and so these queues. None of them is empty.
    private var waiting = Deque<(owner: UInt64, jobs: Deque<Job>)>()

    package init(limit: Int) { self.limit = limit }

    /// Takes a place, if one is free.
    package mutating func begin() -> Bool {
        guard runningCount < limit else { return false }
        runningCount += 1
        return true
    }

    /// Queues a read that has stopped. Returns it, with a place, if one has become free meanwhile.
    package mutating func wait(_ job: Job, of owner: UInt64 = 0) -> Job? {
        guard !begin() else { return job }
        if let place = waiting.firstIndex(where: { $0.owner == owner }) {
            waiting[place].jobs.append(job)
        } else {
            waiting.append((owner, [job]))
        }
        return nil
    }

    /// Ends a long read, and returns the read that has its place now.
    package mutating func end() -> Job? {
        guard var turn = waiting.popFirst() else {
            runningCount -= 1
            return nil
        }
        let next = turn.jobs.popFirst()
        if !turn.jobs.isEmpty { waiting.append(turn) }
        return next
    }

    /// Removes a waiting read, which may hold a range although its client has left.
    package mutating func withdraw(where isMeant: (Job) -> Bool) -> Job? {
        for place in waiting.indices {
            guard let index = waiting[place].jobs.firstIndex(where: isMeant) else { continue }
            let job = waiting[place].jobs.remove(at: index)
            if waiting[place].jobs.isEmpty { waiting.remove(at: place) }
            return job
        }
        return nil
    }
}

extension LongReads: Sendable where Job: Sendable {}
