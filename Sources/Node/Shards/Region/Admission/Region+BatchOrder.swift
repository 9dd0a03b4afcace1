/// Keeps the writes of one key in a batch in order where they do not share a queue.
///
/// The earlier one counts among the `StoppedWrites`. A later one that reaches its turn first is
/// returned, and its gateway sends it again when the rest of the batch has ended.
///
/// History otherwise: (1) two raw puts wait for a latch, (2) the first gets it, and gives it up for
/// a range delete, (3) the range opens, and the first queues behind the second.
internal import Base
internal import Commands
internal import Raw

extension ShardState {
    /// Records that a raw write waits for something other than its latch.
    @inline(never)
    mutating func noteStopped(_ write: WriteTask.Handle) {
        guard let task = work.writes[write], task.pass.latches == nil,
            let key = task.command.writtenKey
        else { return }
        _ = requests[task.place.request]?.order(.waits, at: task.place.index, of: key)
    }

    /// Whether a raw write has to be returned. A versioned one asks in `turnAtKeyLocks`.
    @inline(__always)
    mutating func overtakes(_ command: RawCommand, at place: CommandPlace) -> Bool {
        guard requests[place.request]?.stopped != nil, let key = command.writtenKey else {
            return false
        }
        return requests[place.request]?.order(.passes, at: place.index, of: key) != .passes
    }
}
