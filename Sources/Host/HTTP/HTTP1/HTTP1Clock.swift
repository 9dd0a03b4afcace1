/// Timeouts, draining and the end of an HTTP/1.1 session.
internal import API
internal import Base
internal import DequeModule

extension HTTP1Session {
    /// Checks the timeouts; called once per tick. The connection checks the progress of responses.
    package func advance() {
        guard closing == nil, acceptsInput else { return }
        if isDraining, exchanges.isEmpty { return endIfQuiet() }
        if upload != nil {
            checkUpload()
        } else if let begun = headSince {
            // While a response is pending, the input may not be read at all: the rest of the head
            // may have been in the socket for a long time.
            guard exchanges.isEmpty else {
                headSince = state.tick
                return
            }
            guard state.has(Limits.headerTimeout, passedSince: begun) else { return }
            state.counters.timeouts[.headers] += 1
            refuseUnbegun(FrontProblems.headerTimeout())
        } else if receiving != nil, let last = exchanges.last {
            let moved = decoder?.received ?? last.held
            if moved >= progress + Limits.stallBytes {
                progress = moved
                since = state.tick
            }
            guard exchanges.count == 1, state.has(Limits.stallTimeout, passedSince: since) else {
                return
            }
            state.counters.timeouts[.body] += 1
            refuse(state.problemOfStalledBody)
        } else if exchanges.isEmpty, state.has(idleTimeout, passedSince: since) {
            state.counters.timeouts[.idle] += 1
            closing = .timeout
        }
    }

    /// Ends the session after the pending responses. Without pending responses it ends after a
    /// quiet time, and until then it answers one more request. History: (1) a client sent one write
    /// after the other, (2) the node closed the connection between two of them, (3) the next write
    /// was already on its way, and the client could not know its outcome. A response whose head is
    /// already sent has announced that the connection continues, so it cannot be the last one.
    package func drain() {
        guard closing == nil, acceptsInput else { return }
        isDraining = true
        guard let last = exchanges.last else { return endIfQuiet() }
        guard !last.headSent else { return }
        exchanges[exchanges.count - 1].persists = false
        if receiving == nil { acceptsInput = false }
    }

    private func endIfQuiet() {
        guard state.has(Limits.quietBeforeEnd, passedSince: since) else { return }
        acceptsInput = false
        closing = .drained
    }

    /// Drops all exchanges because the connection has ended, and returns the streams on which the
    /// core still works.
    package func abandonEverything() -> [Int32] {
        var streams: [Int32] = []
        for exchange in exchanges {
            if exchange.isServed {
                streams.append(exchange.sequence)
                state.counters.requestsInFlight -= 1
            }
            state.releaseRequestBytes(exchange.held)
            if let response = exchange.response { state.responses.release(response.body) }
            exchange.stream?.discard()
        }
        exchanges.removeAll()
        releaseHead()
        upload = nil
        events = []
        return streams
    }
}
