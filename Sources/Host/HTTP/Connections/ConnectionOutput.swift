/// The output of a connection, its back-pressure and its end.
internal import API
internal import Base
internal import DequeModule
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOCore

extension Connection {
    // MARK: Responses

    func respond(_ stream: Int32, _ response: Response) {
        guard Limits.gzipBytes.contains(response.body.count), response.mayBeCoded,
            takesGzip(on: stream)
        else { return place(response, on: stream) }
        compressInTurn(response, on: stream)
    }

    func place(_ response: Response, on stream: Int32) {
        recentBytes += response.body.count
        let isPreferred = response.body.count > Limits.smallAnswerBytes && isKnownToRead
        if front.postpones(response, to: stream, of: self, isPreferred: isPreferred) { return }
        switch mode {
        case .http1(let session): session.respond(stream, response, isPreferred: isPreferred)
        case .http2(let session): session.respond(stream, response, isPreferred: isPreferred)
        case .sniffing, .ending: return
        }
        markDirty()
    }

    func stream(_ stream: Int32, _ step: StreamStep) {
        if case .part(let bytes) = step { recentBytes += bytes.count }
        switch mode {
        case .http1(let session): session.stream(stream, step)
        case .http2(let session): session.stream(stream, step)
        case .sniffing, .ending: return
        }
        markDirty()
    }

    func readBody(_ stream: Int32) {
        switch mode {
        case .http1(let session): session.readBody(stream)
        case .http2(let session): session.readBody(stream)
        case .sniffing, .ending: return
        }
        markDirty()
    }

    /// An HTTP/1.1 request is cancelled only with its connection, so there is no place to free.
    func release(_ stream: Int32) {
        guard case .http2(let session) = mode else { return }
        session.release(stream)
        markDirty()
    }

    func answer(_ stream: Int32, _ bytes: Bytes, limit: Int) -> Bool {
        guard case .http2(let session) = mode else { return true }
        let isTaken = session.answer(stream, bytes, limit: limit)
        markDirty()
        return isTaken
    }

    func finish(_ stream: Int32) {
        guard case .http2(let session) = mode else { return }
        session.finishAnswer(stream)
        markDirty()
    }

    func consume(_ stream: Int32, _ count: Int) {
        guard case .http2(let session) = mode else { return }
        session.consume(stream, count)
        if session.wantsOutput { markDirty() }
    }

    func widen(_ stream: Int32, to window: Int) {
        guard case .http2(let session) = mode else { return }
        session.widenAccepted(stream, to: window)
        markDirty()
    }

    /// Schedules this connection for the front's next flush.
    func markDirty() {
        guard !isDirty else { return }
        isDirty = true
        front.enqueueFlush(self)
    }

    /// Sends the output, now or in the connection's turn. Small output has its own line in the
    /// `Backlog`, so that it does not wait for a thousand large responses.
    func flush() {
        isDirty = false
        serveRead()
        let work: TimeSlice.Work = recentBytes > Self.smallBytes ? .largeOutput : .smallOutput
        if front.admits(self, to: work) { send(as: work) }
    }

    /// Writes one batch after the other, while the channel accepts it and the turn lasts.
    /// - Parameter isLast: whether the connection gets no further turn.
    func send(as firstWork: TimeSlice.Work, isLast: Bool = false) {
        guard let context else { return }
        var work = firstWork
        while context.channel.isWritable {
            var buffer = front.state.takeBuffer()
            switch mode {
            case .http1(let session):
                session.takeOutput(into: &buffer, limit: Limits.outputBatchBytes)
                if session.needsReset != resetsAtEnd {
                    resetsAtEnd = session.needsReset
                    output.setResetsAtEnd(resetsAtEnd, context.channel)
                }
            case .http2(let session):
                session.takeOutput(into: &buffer, limit: Limits.outputBatchBytes)
            case .sniffing, .ending: break
            }
            let count = buffer.readableBytes
            if count > 0 {
                guard front.state.failpoints.reached(.httpSend) != .closed else {
                    front.state.putBack(buffer)
                    return close(.failed)
                }
                write(buffer)
            }
            front.state.putBack(buffer)
            front.slice.charge(work)
            recentBytes = count < Limits.outputBatchBytes ? 0 : count
            work = .largeOutput
            guard recentBytes > 0, isLast || front.admits(self, to: work) else { break }
        }
        settle()
    }

    func write(_ buffer: ByteBuffer) {
        guard let context else { return }
        let count = buffer.readableBytes
        handedOver += count
        front.state.counters.bytesSent += UInt64(count)
        // With TLS, the next handler writes to the socket and encrypts into its own buffer.
        guard !isEncrypted else {
            return context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
        }
        let sent = buffer.withUnsafeReadableBytes { output.send($0, context.channel) }
        guard sent < count else { return }
        // A small rest that waits for the socket must not keep the storage of a whole batch.
        let left = buffer.readableBytesView.dropFirst(sent)
        context.writeAndFlush(
            wrapOutboundOut(
                left.count < Self.smallBatch ? ByteBuffer(bytes: left) : ByteBuffer(left)),
            promise: nil)
    }

    /// Size up to which the rest of a batch is copied out of its buffer.
    private static let smallBatch = 4 << 10

    /// Bytes in the channel that the kernel has not taken.
    var buffered: Int { context.map { SocketOutput.bytesHeld(by: $0.channel) } ?? 0 }

    /// Handles what may have changed after events and output: cancellations, the end of the
    /// session, and requests that can be read again.
    private func settle() {
        serveRead()
        switch mode {
        case .http1(let session):
            if let reason = session.closing {
                close(reason)
            } else if waiting != nil, session.takesMore {
                feedWaiting()
            }
        case .http2(let session):
            if let reason = session.closing, !session.wantsOutput { close(reason) }
        case .sniffing, .ending: break
        }
        resumeReading()
        front.repeatRead()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { flush() }
        context.fireChannelWritabilityChanged()
    }

    // MARK: Reading

    func read(context: ChannelHandlerContext) {
        if mayRead { context.read() } else { withholdRead() }
    }

    private func withholdRead() {
        guard !readWithheld else { return }
        readWithheld = true
        front.state.counters.connectionsPaused += 1
        front.state.counters.pauses += 1
        queueForMemory()
    }

    private func queueForMemory() {
        guard !mayTakeMemory, !isQueued else { return }
        isQueued = true
        front.pause(self)
    }

    func endPause() {
        guard readWithheld else { return }
        readWithheld = false
        front.state.counters.connectionsPaused -= 1
    }

    func resumeReading() {
        guard readWithheld, let context else { return }
        // History: (1) reading stops because the output is full, (2) memory gets short, (3) the
        // output drains, (4) memory is free again, but the connection is not in the front's list.
        guard mayRead else { return queueForMemory() }
        endPause()
        context.read()
    }

    private var mayTakeMemory: Bool {
        front.state.requestBytesFit || front.state.letThrough == slot
    }

    /// While memory is short, only connections that receive a body stop reading. Otherwise a few
    /// stalled uploads would block all other clients.
    private var mayRead: Bool {
        if hasMuchUnparsed { return false }
        switch mode {
        case .sniffing, .ending: return true
        case .http1(let session):
            return waiting == nil && (mayTakeMemory || !session.isReceivingBody)
                && (context?.channel.isWritable ?? false)
                && (!session.acceptsInput || session.takesMore && session.upload?.isFull != true)
        case .http2(let session):
            return (mayTakeMemory || !session.isReceivingBody)
                && (context?.channel.isWritable ?? false)
        }
    }

    // MARK: The end

    /// Sends the queued output and closes the connection. If the client may not know yet that it
    /// ends, the node first reads and discards its input: unread input would turn the last response
    /// into a reset (RFC 9112 §9.6).
    func close(_ reason: CloseReason) {
        guard end == nil, let context else { return }
        serveAll()
        guard end == nil else { return }
        end = reason
        endingSince = front.state.tick
        if reason == .flood { front.state.log.writeFlood(from: context.channel.remoteAddress) }
        var lingers = false
        var streams: [Int32] = []
        switch mode {
        case .http1(let session):
            lingers = !inputEnded
            streams = session.abandonEverything()
        case .http2(let session):
            // This also applies after GOAWAY: frames that the client still sends, such as
            // WINDOW_UPDATE, would turn the end of the last response into a reset.
            lingers = !inputEnded
            streams = session.abandonEverything()
        // Only these reasons have a last message for the client.
        case .sniffing: lingers = !inputEnded && (reason == .tlsRequired || reason == .malformed)
        case .ending: break
        }
        mode = .ending
        waiting = nil
        dropUncoded()
        for stream in streams { front.cancel(exchange(stream)) }
        // A client that has closed its sending side may still read the last response.
        if reason == .failed || reason == .byClient && buffered == 0 && !lingers {
            return closeSocket()
        }
        let last = context.eventLoop.makePromise(of: Void.self)
        let closesNow = !lingers
        last.futureResult.assumeIsolated().whenComplete { [weak self] _ in
            self?.outputEnded(closesNow: closesNow)
        }
        context.writeAndFlush(wrapOutboundOut(ByteBuffer()), promise: last)
        resumeReading()
    }

    private func outputEnded(closesNow: Bool) {
        guard let context else { return }
        endingSince = front.state.tick
        if closesNow { return closeSocket() }
        // A reset drops what the kernel has not sent, so it waits for the linger timeout.
        guard !resetsAtEnd else { return }
        // The client sees the end of the output. Its input is discarded until it closes too, or
        // until the linger timeout.
        context.close(mode: .output, promise: nil)
    }

    /// A reset bypasses the TLS handler, whose close_notify would announce a complete response.
    private func closeSocket() {
        guard let context else { return }
        guard resetsAtEnd, isEncrypted else { return context.close(promise: nil) }
        do {
            try context.pipeline.syncOperations.context(handlerType: TLSHandler.self)
                .close(promise: nil)
        } catch {
            // The handler has left the pipeline, so it sends nothing more.
            context.close(promise: nil)
        }
    }

    // MARK: Time

    /// Checks the timeouts; called once per tick.
    func advance() {
        let state = front.state
        switch mode {
        case .sniffing:
            if front.isDraining, state.has(Limits.quietBeforeEnd, passedSince: acceptedAt) {
                return close(.drained)
            }
            guard state.has(Limits.handshakeTimeout, passedSince: acceptedAt) else { return }
            state.counters.timeouts[.handshake] += 1
            close(.timeout)
        case .ending:
            guard state.has(Limits.lingerTimeout, passedSince: endingSince) else { return }
            // A regular response may take longer as long as it makes progress.
            let isRegular = end == .afterAnswer || end == .drained || end == .byClient
            if isRegular || end == .aborted && !front.isDraining, buffered > 0 {
                checkWriteProgress()
            } else {
                state.counters.timeouts[.linger] += 1
                closeSocket()
            }
        case .http1(let session):
            if front.isDraining, session.outlastsDrain { return cutOffStream() }
            // A client that has left looks like one that has only closed its sending side.
            if inputEnded, let since = state.drainingSince,
                state.has(Limits.lingerTimeout, passedSince: since)
            {
                return close(.byClient)
            }
            session.advance()
            checkWriteProgress()
            if session.closing != nil || session.wantsOutput || !session.events.isEmpty {
                markDirty()
            }
        case .http2(let session):
            if front.isDraining, session.outlastsDrain { return cutOffStream() }
            session.advance()
            checkWriteProgress()
            if let reason = session.closing, !(context?.channel.isWritable ?? false) {
                close(reason)  // The client does not read, so GOAWAY cannot reach it.
            } else if session.closing != nil || session.wantsOutput || !session.events.isEmpty {
                markDirty()
            }
        }
    }

    /// Closes the connection if the socket takes less than `stallBytes` within the stall timeout.
    private func checkWriteProgress() {
        let state = front.state
        let held = buffered
        let taken = handedOver - held
        if held == 0 || taken >= writeProgress + Limits.stallBytes {
            writeProgress = taken
            writeProgressAt = state.tick
        } else if state.has(Limits.stallTimeout, passedSince: writeProgressAt) {
            state.counters.timeouts[.write] += 1
            end = end ?? .timeout
            closeSocket()
        }
    }

    /// Closes the connection of a stream whose client is too slow for a stopping node.
    private func cutOffStream() {
        front.state.counters.timeouts[.linger] += 1
        end = .aborted
        closeSocket()
    }

    func drain() {
        switch mode {
        case .sniffing:
            if front.state.has(Limits.quietBeforeEnd, passedSince: acceptedAt) { close(.drained) }
        case .http1(let session): session.drain()
        case .http2(let session): session.drain()
        case .ending: return
        }
        markDirty()
    }
}
