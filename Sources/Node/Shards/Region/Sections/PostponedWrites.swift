/// The writes of batches that wait for a later turn, because this one has made enough entries.
///
/// History without it: (1) a batch puts 2,000 small values, (2) each has a list of 256 elements
/// under several indexes, (3) the event loop works for seconds, and the followers elect another
/// leader. Reader threads would neither keep the order of these writes nor have room for them.
///
/// A postponed write has not entered the `Admission`. Its request accounts for its memory.
internal import Base
internal import Commands
internal import DequeModule
internal import Messages

struct PostponedWrites: Sendable {
    /// Long enough for the event loop to look at its sockets.
    private static let pause = Duration.milliseconds(1)

    fileprivate var waiting: Deque<WriteTask.Handle> = []
    /// nil while none waits.
    fileprivate var deadline: Instant?

    var all: [WriteTask.Handle] { Array(waiting) }

    fileprivate mutating func add(_ write: WriteTask.Handle, at now: Instant) {
        waiting.append(write)
        deadline = deadline ?? now + Self.pause
    }

    fileprivate mutating func takeFirst(at now: Instant) -> WriteTask.Handle? {
        deadline = waiting.count > 1 ? now + Self.pause : nil
        return waiting.popFirst()
    }
}

extension Region {
    /// Whether a write that has just arrived has to wait. All later ones of its batch then do too.
    mutating func postpones(
        _ write: WriteTask.Handle, of request: RegionRequest, at now: Now,
        on shard: borrowing ShardState
    ) -> Bool {
        guard request.commands.count > 1, request.commands[0].kind == .transaction, hasLeadership,
            !shard.hasTimeInTurn || leadership?.postponed.deadline != nil
        else { return false }
        leadership?.postponed.add(write, at: now.instant)
        return true
    }
}

extension PostponedWrites: RegionPart {
    static func deadline(in region: inout Region) -> Instant? {
        region.leadership?.postponed.deadline
    }

    /// It takes at least one write, so that other regions cannot starve this one.
    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState) {
        guard let due = deadline(in: &region), due <= now.instant else { return }
        while let write = region.leadership?.postponed.takeFirst(at: now.instant) {
            region.proposeIfFull(at: now, on: &shard)
            region.resume(write, isLatched: false, at: now, on: &shard)
            guard shard.hasTimeInTurn else { return }
        }
    }
}
