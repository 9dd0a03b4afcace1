/// Drops the clients that keep responses in memory and hardly read them, when memory gets short.
///
/// History with the stall timeout alone: (1) clients request large values and never read, (2) all
/// other clients get 429 for half a minute, (3) the first ones connect again.
internal import API
internal import Base
internal import DequeModule
internal import NIOCore

extension Front {
    /// With longer turns the loop sets the pace, because a socket may take one batch per turn.
    private static let busyDelay = TimeAmount.milliseconds(20)

    /// Called once per tick. Once responses take a quarter of their memory limit, this closes slow
    /// readers, largest first, until an eighth is left. A single response can exceed a quarter of a
    /// reduced limit, so with such a limit it acts only when another response has found no room.
    func dropSlowReaders(among connections: [Connection], delay: TimeAmount) {
        let isBusy = delay > Self.busyDelay || backlog.hasDelayedOutput
        var slow: [(connection: Connection, byteCount: Int)] = []
        for connection in connections {
            if let count = connection.takeSlowBytes(isBusy: isBusy) {
                slow.append((connection, count))
            }
        }
        let isNeeded = !state.responses.isReduced || !postponed.isEmpty || state.hasJustShed
        guard isNeeded, state.responses.reaches(partOfLimit: 4) else { return }
        slow.sort { $0.byteCount < $1.byteCount }
        while state.responses.exceeds(partOfLimit: 8), let next = slow.popLast() {
            state.counters.timeouts[.write] += 1
            next.connection.close(.timeout)
        }
    }
}

extension FrontState {
    fileprivate var hasJustShed: Bool { shedAt.map { $0 &+ 1 >= tick } ?? false }
}

extension Connection {
    /// Seconds. On a busy machine a good client may make no progress between two ticks.
    private static let slowTicksMax = 3

    /// The bytes that it holds, if those of the last tick would outlast the stall timeout at the
    /// client's pace since. On a busy loop any progress is enough.
    fileprivate func takeSlowBytes(isBusy: Bool) -> Int? {
        let before = lastSample
        lastSample = (front.state.tick, heldBytes, handedOver)
        let reach = (handedOver - before.sent) * Int(Limits.stallTimeout.components.seconds)
        let isSlow = before.tick &+ 1 == front.state.tick && reach < before.held
        let isExcused = isBusy && handedOver - before.sent >= Limits.stallBytes
        slowTicks = isSlow && !isExcused ? slowTicks + 1 : 0
        return slowTicks >= Self.slowTicksMax ? lastSample.held : nil
    }

    /// A client that has taken large responses, and has none left, is no slow reader.
    var isKnownToRead: Bool { handedOver > Limits.smallAnswerBytes && heldBytes == 0 }

    private var heldBytes: Int {
        switch mode {
        case .http1(let session):
            session.exchanges.reduce(0) {
                $0 + ($1.response?.body.count ?? 0) + ($1.stream?.unsent ?? 0)
            }
        case .http2(let session) where session.peerStreams == 0:
            session.slab.indices.reduce(0) {
                $0 + session.slab[$1].answer.count + (session.slab[$1].parts?.unsent ?? 0)
            }
        case .http2, .sniffing, .ending: 0
        }
    }
}
