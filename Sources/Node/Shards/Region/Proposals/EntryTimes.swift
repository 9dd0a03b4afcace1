/// When the entries that a leader has appended were synced and committed.
internal import Base
internal import DequeModule
internal import Raft

struct EntryTimes: Sendable {
    let proposedAt: Instant
    /// Each is in the far future until it has happened.
    var syncedAt = Instant.distantFuture
    var committedAt = Instant.distantFuture
}

/// The writes of the log for which proposals wait, oldest first.
struct LogTimes: Sendable {
    private var writes: Deque<(token: DurabilityToken, through: LogIndex, times: EntryTimes)> = []

    mutating func noteAppended(_ write: borrowing LogWrite, at now: Instant) {
        guard !write.entries.isEmpty else { return }
        let last = write.firstIndex + LogIndex(write.entries.count - 1)
        writes.append((write.token, last, EntryTimes(proposedAt: now)))
    }

    mutating func noteSynced(_ token: DurabilityToken, at now: Instant) {
        for place in writes.indices {
            guard writes[place].token <= token else { break }
            writes[place].times.syncedAt = min(writes[place].times.syncedAt, now)
        }
    }

    mutating func noteCommitted(through index: LogIndex, at now: Instant) {
        for place in writes.indices {
            guard writes[place].through <= index else { break }
            writes[place].times.committedAt = min(writes[place].times.committedAt, now)
        }
    }

    /// The first entry that was appended at this time or later; nil if there is none yet.
    func entry(since start: Instant) -> EntryTimes? {
        writes.first { $0.times.proposedAt >= start }?.times
    }

    mutating func forget(through index: LogIndex) {
        while let first = writes.first, first.through <= index { writes.removeFirst() }
    }
}
