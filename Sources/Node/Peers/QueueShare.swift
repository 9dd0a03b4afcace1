/// Divides `Limits.peerQueuesBytes` among the streams to other stores.
///
/// A queue may grow as long as it is shorter than the room that is left in all. So a few slow
/// stores get their full queues, many get equal ones, and room always remains for one more.
internal import Base

package enum QueueShare {
    /// Whether a record may join a queue. An empty queue takes a record of any size.
    /// - Parameter total: the bytes in all queues; only called for a long queue.
    package static func admits(_ byteCount: Int, behind waiting: Int, total: () -> Int) -> Bool {
        let length = waiting + byteCount
        guard waiting > 0, length > Limits.peerQueueBytesMin else { return true }
        return length <= Limits.peerQueueBytes && length <= Limits.peerQueuesBytes - total()
    }

    /// The limit of the replies on one stream. They wait on several cores, so their total is not
    /// known, and each connected store gets the same part. It always fits a few large values.
    package static func replyBytes(among stores: Int) -> Int {
        let part = Limits.peerQueuesBytes / max(1, stores)
        return min(Limits.peerQueueBytes, max(part, Limits.peerQueueBytes / 4))
    }
}
