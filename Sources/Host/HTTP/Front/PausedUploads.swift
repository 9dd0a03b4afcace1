/// The connections that have stopped reading a body, because requests take too much memory.
///
/// History if all only wait: (1) many uploads each get a part of their body into memory, (2) these
/// parts fill it, (3) no request is complete, so none ever frees any. While such parts take most of
/// the memory, one connection at a time is therefore *let through* until it completes a request.
internal import DequeModule

struct PausedUploads {
    /// The one that has waited longest comes first.
    var entries: Deque<(connection: Connection, byteCount: Int)> = []
    /// The size of their incomplete bodies.
    var byteCount = 0
    /// The memory of all requests at the last tick.
    var heldAtTick = 0
}

extension Front {
    func pause(_ connection: Connection) {
        let byteCount = connection.incompleteBytes
        paused.entries.append((connection, byteCount))
        paused.byteCount += byteCount
        state.pausedAt = state.tick
        letOneThrough()
    }

    func resumePaused() {
        guard !paused.entries.isEmpty else { return }
        guard state.requestBytesFit else { return letOneThrough() }
        let waiting = paused.entries
        paused = PausedUploads()
        state.letThrough = nil
        for (connection, _) in waiting {
            connection.isQueued = false
            connection.resumeReading()
        }
    }

    /// Called once per tick, so that a client that sends nothing does not keep its turn.
    func endTurnOfIdleUpload() {
        if state.counters.requestBytesHeld == paused.heldAtTick { state.letThrough = nil }
        paused.heldAtTick = state.counters.requestBytesHeld
    }

    private func letOneThrough() {
        while state.letThrough == nil, 2 * paused.byteCount > state.counters.requestBytesHeld,
            let (next, byteCount) = paused.entries.popFirst()
        {
            next.isQueued = false
            paused.byteCount -= byteCount
            if next.readWithheld { state.letThrough = next.slot }
            next.resumeReading()
        }
    }
}

extension Connection {
    fileprivate var incompleteBytes: Int {
        switch mode {
        case .http1(let session): session.body?.count ?? 0
        case .http2(let session):
            session.slab.indices.reduce(0) {
                $0 + (session.slab[$1].phase == .receiving ? session.slab[$1].held : 0)
            }
        case .sniffing, .ending: 0
        }
    }
}
