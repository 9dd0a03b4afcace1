/// Large envelopes for other stores that wait to be encoded, and all later ones, in their order.
///
/// Encoding copies their values. History without the wait: (1) one turn builds an entry of many
/// megabytes, (2) it encodes that for each follower, (3) the reads of other cores add their large
/// replies, (4) no socket is read until all of them are done.
internal import Base
internal import Commands
internal import DequeModule
package import Messages
internal import Replication

package struct UnwrittenEnvelopes: Sendable {
    /// Bytes of values above which an envelope is large. They are copied in under a millisecond.
    package static let smallBytesMax = 256 << 10
    /// Queued bytes above which the host writes at once, so that the limits of its streams apply.
    package static let bytesMax = 64 << 20
    /// Bytes that an envelope, and each further command or outcome, counts beside its values.
    fileprivate static let bytesPerEnvelope = 256

    private var waiting: Deque<(envelope: Envelope, byteCount: Int)> = []
    private var byteCount = 0

    package init() {}

    package var isEmpty: Bool { waiting.isEmpty }
    package var isOverfull: Bool { byteCount > Self.bytesMax }

    /// Returns the envelopes that may be written at once.
    package mutating func admit(_ envelopes: [Envelope]) -> [Envelope] {
        let first = isEmpty ? envelopes.firstIndex { $0.valueBytes > Self.smallBytesMax } : 0
        guard let first else { return envelopes }
        for envelope in envelopes[first...] {
            let count = envelope.valueBytes + Self.bytesPerEnvelope
            waiting.append((envelope, count))
            byteCount += count
        }
        return Array(envelopes[..<first])
    }

    /// Removes one large envelope, or as many small ones as fit into `smallBytesMax`.
    package mutating func next() -> [Envelope] {
        var (taken, room) = ([Envelope](), Self.smallBytesMax)
        while let count = waiting.first?.byteCount, taken.isEmpty || count <= room {
            taken.append(waiting.removeFirst().envelope)
            (room, byteCount) = (room - count, byteCount - count)
        }
        return taken
    }
}

extension Bytes {
    /// Makes room for a record with large values, which growing would copy again. Pages that stay
    /// unwritten cost nothing.
    mutating func reserve(valueBytes: Int) {
        if valueBytes > UnwrittenEnvelopes.smallBytesMax { reserveCapacity(count + 2 * valueBytes) }
    }
}

extension Envelope {
    fileprivate var valueBytes: Int {
        switch body {
        case .raft(let message): message.entryBytes
        case .request(let request): request.valueBytes + framing(of: request.commands.count)
        case .reply(let reply): reply.valueBytes + framing(of: reply.outcomes.count)
        default: 0
        }
    }

    private func framing(of count: Int) -> Int { (count - 1) * UnwrittenEnvelopes.bytesPerEnvelope }
}

extension RegionReply {
    var valueBytes: Int { outcomes.reduce(0) { $0 + $1.byteCount } }
}
