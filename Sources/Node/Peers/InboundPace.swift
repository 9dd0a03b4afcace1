/// Limits the data of other stores that waits in the inboxes of the cores.
///
/// A core passes messages on without waiting, so its own progress proves nothing about the others.
/// After each step of bytes, the host asks all cores to confirm that they have taken their inboxes.
/// If another step arrives first, the flow-control windows stay closed until they have. History
/// otherwise: (1) a core hangs, (2) other stores time out and forward new requests, (3) the inbox
/// of that core grows until the memory is full.
internal import Base

package struct InboundPace<Stream: Hashable & Sendable>: Sendable {
    package enum Effect: Hashable, Sendable {
        case extendWindow(Stream, byteCount: Int)
        /// Report `confirmed` when every core has taken what was posted to it.
        case askCores
    }

    /// The bytes since the cores were last asked.
    private var byteCount = 0
    private var isAsking = false
    /// At most the window of each open stream.
    private var held: [(stream: Stream, byteCount: Int)] = []

    package init() {}

    /// The core of a stream has taken these bytes of it.
    package mutating func taken(_ count: Int, of stream: Stream, into effects: inout [Effect]) {
        guard !isAsking || byteCount < Limits.peerBytesUnconfirmed else {
            guard let place = held.firstIndex(where: { $0.stream == stream }) else {
                return held.append((stream, count))
            }
            return held[place].byteCount += count
        }
        byteCount += count
        effects.append(.extendWindow(stream, byteCount: count))
        askWhenDue(into: &effects)
    }

    package mutating func confirmed(into effects: inout [Effect]) {
        isAsking = false
        askWhenDue(into: &effects)
        let waiting = held
        held = []
        for (stream, count) in waiting { taken(count, of: stream, into: &effects) }
    }

    private mutating func askWhenDue(into effects: inout [Effect]) {
        guard !isAsking, byteCount >= Limits.peerBytesUnconfirmed else { return }
        (isAsking, byteCount) = (true, 0)
        effects.append(.askCores)
    }
}
