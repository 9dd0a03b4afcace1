/// The connections that have stopped reading a body, because requests take too much memory.
///
/// History if all only wait: (1) many uploads each get a part of their body into memory, (2) these
/// parts fill it, (3) no request is complete, so none ever frees any. While such parts take most of
/// the memory, one connection at a time is therefore *let through* until it completes a request.
///
/// Callers with limits may keep only a part of that memory meanwhile. History otherwise: (1) one
/// user fills it with bodies that advance slowly, (2) the uploads of all others wait for hours.
internal import Base
internal import DequeModule
internal import TokenRules

struct PausedUploads {
    /// The paused connections, beginning with the one that has waited longest.
    var entries: Deque<(connection: Connection, byteCount: Int)> = []
    /// The total size of the incomplete bodies of the paused connections.
    var byteCount = 0
    /// The memory of all requests at the last tick.
    var heldAtTick = 0
}

extension Front {
    func pause(_ connection: Connection) {
        let byteCount = connection.uploads.reduce(0) { $0 + $1.byteCount }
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

    /// Called once per tick while connections wait. It refuses the incomplete bodies of callers
    /// with limits down to a quarter of the memory, and begins with the caller that has the most.
    func refuseGreedyUploads(among connections: [Connection]) {
        guard let screen = state.bodyScreen else { return }
        let limited = Dictionary(grouping: connections.flatMap(\.uploads), by: \.credential)
            .filter { screen.hasLimits($0.key) }
        // An upload's rank is its size plus that of its caller's smaller uploads, so callers keep
        // equal amounts.
        var ranked: [(rank: Int, upload: IncompleteBody)] = []
        var excess = -max(state.counters.requestBytesHeld / 4, Limits.bodyBytes)
        for uploads in limited.values {
            var sum = 0
            for upload in uploads.sorted(by: { $0.byteCount < $1.byteCount }) {
                sum += upload.byteCount
                ranked.append((sum, upload))
            }
            excess += sum
        }
        ranked.sort { $0.rank < $1.rank }
        while excess > 0, let upload = ranked.popLast()?.upload {
            excess -= upload.byteCount
            upload.connection.refuse(upload)
        }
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

private struct IncompleteBody {
    let connection: Connection
    /// With HTTP/2, the index of the body's stream in the session's slab.
    var index = 0
    let credential: Credential
    let byteCount: Int
}

extension Connection {
    fileprivate var uploads: [IncompleteBody] {
        switch mode {
        case .http1(let session):
            guard let count = session.body?.count, count > 0 else { return [] }
            return [
                IncompleteBody(
                    connection: self, credential: session.sender.credential, byteCount: count)
            ]
        case .http2(let session):
            let slab = session.slab
            return slab.indices.filter { slab[$0].phase == .receiving && slab[$0].held > 0 }.map {
                IncompleteBody(
                    connection: self, index: $0, credential: slab[$0].credential,
                    byteCount: slab[$0].held)
            }
        case .sniffing, .ending: return []
        }
    }

    fileprivate func refuse(_ upload: IncompleteBody) {
        switch mode {
        case .http1(let session): session.refuse(FrontProblems.tooManyUploads())
        case .http2(let session): session.refuse(upload.index, FrontProblems.tooManyUploads())
        case .sniffing, .ending: return
        }
        markDirty()
    }
}
