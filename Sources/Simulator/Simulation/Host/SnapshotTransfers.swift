/// The sending side of all snapshot transfers of a world, with the production sender.
///
/// A transfer has a number, and its messages in flight: the greeting that opens its stream, or
/// chunks. The world delivers the oldest one and reports the result with `step`. The transfer
/// then reads its next chunk, and returns when the world has to look at it again. It is forgotten
/// when it ends, and when its sender crashes or stops leading.
package import Base
package import Peers
package import Raft
package import Replication
package import Storage

/// A leader's request to send a snapshot to a follower.
package struct SnapshotWanted: Sendable {
    var group: GroupID
    var to: ReplicaID
    var term: Term
    var beat: Beat
    var atLeast: LogIndex

    package init(group: GroupID, to: ReplicaID, term: Term, beat: Beat, atLeast: LogIndex) {
        self.group = group
        self.to = to
        self.term = term
        self.beat = beat
        self.atLeast = atLeast
    }
}

package struct SnapshotTransfers {
    package enum Message: Hashable, Sendable {
        case greeting
        case chunk(SnapshotChunk)
    }

    /// What the world needs to know of a transfer.
    package struct Route: Sendable {
        let link: Link
        /// The incarnation of the sender.
        let incarnation: Int
        let wanted: SnapshotWanted
        package fileprivate(set) var inFlight: [Message] = []
    }

    package enum Next: Hashable, Sendable {
        /// A message is in flight. The next step follows after the network's delay.
        case sends
        /// The next step follows at this instant; nil: never.
        case waits(until: Instant?)
        /// The receiver has this snapshot; nil: the transfer has failed.
        case ends(SnapshotIdentity?)
    }

    private struct Transfer {
        var route: Route
        var source: SnapshotSource
        var sending: SnapshotSending
        var pace = SnapshotPace()
        /// The chunk that was read last.
        var chunk: SnapshotChunk?
    }

    /// Small enough that the few keys of a simulation need several chunks.
    private static let chunkBytes = 100

    private var transfers: [Int: Transfer] = [:]
    private var lastNumber = 0

    package init() {}

    /// nil if the transfer is forgotten.
    package func route(of number: Int) -> Route? { transfers[number]?.route }

    /// Returns the number of the new transfer; nil if the view lacks entries that it must contain.
    package mutating func begin(
        _ wanted: SnapshotWanted, over link: Link, incarnation: Int, from view: any EngineView,
        at now: Instant
    ) throws(StorageError) -> Int? {
        lastNumber += 1
        let origin = UInt64(lastNumber)
        let source = try SnapshotSource(
            of: wanted.group, from: view, origin: origin, leaderTerm: wanted.term,
            chunkBytes: Self.chunkBytes)
        guard let source, source.snapshot.position.index >= wanted.atLeast else { return nil }
        transfers[lastNumber] = Transfer(
            route: Route(link: link, incarnation: incarnation, wanted: wanted), source: source,
            sending: SnapshotSending(origin: origin, at: now))
        return lastNumber
    }

    /// Forgets a transfer whose sender has crashed.
    mutating func drop(_ number: Int) { transfers[number] = nil }

    /// Forgets the transfers of a node that has stopped leading.
    package mutating func stop(_ group: GroupID, from node: Int) {
        transfers = transfers.filter {
            $0.value.route.link.from != node || $0.value.route.wanted.group != group
        }
    }

    /// Continues with the result of the message in flight, or with a deadline. A chunk that cannot
    /// be read breaks the stream, and its error is returned.
    package mutating func step(
        _ number: Int, _ event: SnapshotSending.Event, at now: Instant
    ) -> (next: Next, error: StorageError?) {
        guard var transfer = transfers.removeValue(forKey: number) else {
            return (.waits(until: nil), nil)
        }
        transfer.route.inFlight = event == .lost ? [] : Array(transfer.route.inFlight.dropFirst())
        var pending = [event, .deadlineReached]
        var failure: StorageError?
        var end: Next?
        while !pending.isEmpty {
            var effects: [SnapshotSending.Effect] = []
            transfer.sending.step(pending.removeFirst(), at: now, into: &effects)
            for effect in effects {
                switch effect {
                case .open: transfer.route.inFlight = [.greeting]
                case .read(let wanted):
                    do throws(StorageError) {
                        pending.append(try Self.read(wanted, of: &transfer, at: now))
                    } catch {
                        failure = error
                        pending.append(.lost)
                    }
                case .send:
                    if let chunk = transfer.chunk { transfer.route.inFlight.append(.chunk(chunk)) }
                case .close: transfer.route.inFlight = []
                case .ended(let isThere): end = .ends(isThere ? transfer.source.snapshot : nil)
                }
            }
        }
        if let end { return (end, failure) }
        transfers[number] = transfer
        guard transfer.route.inFlight.isEmpty else { return (.sends, failure) }
        return (.waits(until: transfer.sending.nextDeadline), failure)
    }

    private static func read(
        _ wanted: UInt64, of transfer: inout Transfer, at now: Instant
    ) throws(StorageError) -> SnapshotSending.Event {
        guard let chunk = try transfer.source.chunk(wanted) else { return .lost }
        transfer.chunk = chunk
        let goesAt = transfer.pace.take(chunk.content.count, at: now)
        return .read(wanted, goesAt: goesAt, byteCount: chunk.content.count, isLast: chunk.isLast)
    }
}
