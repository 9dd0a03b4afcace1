/// The HTTP side of one event loop: its connections, and the delivery of responses to them.
///
/// It is used on its loop only. A connection is identified by slot and generation, so a late
/// response is dropped and cannot reach a new connection in the same slot.
package import API
package import Base
internal import DequeModule
internal import Failpoints
internal import Injection
package import Logging
package import NIOCore

package final class Front {
    package let loop: any EventLoop
    let state: FrontState
    let logger: Logger
    package let slice: TimeSlice
    @exclusivity(unchecked) var backlog = Backlog()
    private var connections: CoreShare
    /// The core sets it once, before the first connection.
    package weak var serving: (any Serving)?
    package private(set) var isDraining = false

    private struct Slot {
        var generation: UInt32 = 0
        var connection: Connection?
    }

    private var slots: [Slot] = []
    private var freeSlots: [UInt32] = []
    /// The connections that have requests to serve or output to send, in order.
    private var dirty: Deque<Connection> = []
    /// How many connections at the front of `dirty` have been served.
    private var served = 0
    /// Bytes of the responses since the last flush.
    private var bytesHeld = 0
    @exclusivity(unchecked) var paused = PausedUploads()
    /// The oldest request first.
    var postponed: [PostponedRead] = []
    /// The kinds of streams that were refused in this tick, and are not tried before the next.
    var shortages: [Response.Repetition.Shortage] = []
    private var flushIsScheduled = false
    private var isTicking = false
    private var whenEmpty: (() -> Void)?

    /// - Parameters:
    ///   - names: the request ids for requests that the front itself answers.
    ///   - slice: by default its time never ends.
    package init(
        loop: any EventLoop, settings: FrontSettings, names: RequestNames,
        slice: TimeSlice = TimeSlice { .origin }, logger: Logger
    ) {
        self.loop = loop
        self.logger = logger
        (self.slice, connections) = (slice, settings.connections)
        state = FrontState(settings: settings, names: names, logger: logger)
    }

    package var counters: FrontCounters { state.counters }

    /// The core calls it once, before the first connection.
    package func screenBodies(by screen: any BodyScreen) { state.bodyScreen = screen }

    // MARK: Connections

    /// Takes an accepted channel of this loop before it is active. If it returns false, the caller
    /// has to close the channel.
    package func accept(_ channel: any Channel) -> Bool {
        guard state.failpoints.reached(.acceptConnection) != .closed, !isDraining,
            connections.hasRoom(for: 1)
        else {
            state.counters.connectionsRefused += 1
            return false
        }
        if !isTicking { startTicking() }
        let slot: UInt32
        if let reused = freeSlots.popLast() {
            slot = reused
        } else {
            slot = UInt32(slots.count)
            slots.append(Slot())
        }
        slots[Int(slot)].generation &+= 1
        let connection = Connection(
            front: self, slot: slot, generation: slots[Int(slot)].generation,
            output: SocketOutput(of: channel))
        slots[Int(slot)].connection = connection
        state.counters.connectionsOpen += 1
        connections.used += 1
        state.counters.connectionsAccepted += 1
        do {
            try channel.pipeline.syncOperations.addHandler(connection)
            return true
        } catch {
            // The channel was closed meanwhile.
            remove(connection, reason: .failed, cancelling: [])
            return false
        }
    }

    func remove(_ connection: Connection, reason: CloseReason, cancelling streams: [Int32]) {
        let slot = Int(connection.slot)
        guard slots[slot].connection === connection else { return }
        slots[slot].connection = nil
        freeSlots.append(connection.slot)
        state.counters.connectionsOpen -= 1
        connections.used -= 1
        state.counters.connectionsClosed[reason] += 1
        for stream in streams { cancel(connection.exchange(stream)) }
        serving?.close(connection.exchange(0))
        if state.letThrough == connection.slot { state.letThrough = nil }
        resumePaused()
        if isDraining, isEmpty { becomeEmpty() }
    }

    // MARK: Requests and responses

    func serve(_ request: Request, _ exchange: ExchangeID) {
        if state.letThrough == exchange.slot { state.letThrough = nil }
        serving?.serve(request, exchange)
    }

    func open(_ exchange: ExchangeID, from source: StreamSource) {
        serving?.open(exchange, from: source)
    }

    func receive(_ bytes: Bytes, _ exchange: ExchangeID) { serving?.receive(bytes, exchange) }

    func cancel(_ exchange: ExchangeID) {
        if forgetRead(exchange)?.isAtCore == false { return release(exchange) }
        serving?.cancel(exchange)
    }

    /// Responds to a request, within `Serving.serve` or later. The response is dropped if the
    /// connection or stream has ended.
    package func respond(_ exchange: ExchangeID, _ response: Response) {
        let slot = Int(exchange.slot)
        guard slot < slots.count, slots[slot].generation == exchange.generation else { return }
        if state.failpoints.reached(.httpAnswer) == .closed {
            slots[slot].connection?.close(.failed)
        } else {
            bytesHeld += response.body.count
            slots[slot].connection?.respond(exchange.stream, response)
        }
        if !paused.entries.isEmpty { resumePaused() }
    }

    /// Takes the next step of a streamed response, which replaces `respond`. It is dropped if the
    /// connection or stream has ended.
    package func stream(_ exchange: ExchangeID, _ step: StreamStep) {
        if case .part(let bytes) = step { bytesHeld += bytes.count }
        if case .begin = step { _ = forgetRead(exchange) }
        connection(of: exchange)?.stream(exchange.stream, step)
        if !paused.entries.isEmpty { resumePaused() }
    }

    /// Asks for the next piece of a streamed request body, which `Serving.take` then receives.
    package func readBody(_ exchange: ExchangeID) {
        connection(of: exchange)?.readBody(exchange.stream)
    }

    /// Refuses a stream of another store and ends it.
    /// - Parameter isLogged: false if the caller has already logged it.
    package func refuse(_ exchange: ExchangeID, _ problem: Problem, isLogged: Bool = true) {
        respond(exchange, state.refuse(problem, isLogged: isLogged))
    }

    /// Sends a part of the response on a stream of another store. The first part accepts the
    /// stream.
    /// - Parameter limit: maximum number of unsent bytes on the stream.
    /// - Returns: false if the limit is exceeded, and then nothing is sent; true if the stream has
    ///   ended.
    @discardableResult
    package func answer(_ exchange: ExchangeID, _ bytes: Bytes, limit: Int = .max) -> Bool {
        connection(of: exchange)?.answer(exchange.stream, bytes, limit: limit) ?? true
    }

    /// Ends such a response after all its parts are sent.
    package func finish(_ exchange: ExchangeID) {
        connection(of: exchange)?.finish(exchange.stream)
    }

    /// Closes the connection of the exchange and with it all its other streams.
    package func close(_ exchange: ExchangeID) { connection(of: exchange)?.close(.failed) }

    /// Returns flow control credit for `count` processed bytes of such a stream.
    package func consume(_ exchange: ExchangeID, _ count: Int) {
        connection(of: exchange)?.consume(exchange.stream, count)
    }

    /// Lets another store send so many bytes ahead on its stream.
    package func widen(_ exchange: ExchangeID, to window: Int) {
        connection(of: exchange)?.widen(exchange.stream, to: window)
    }

    func connection(of exchange: ExchangeID) -> Connection? {
        let slot = Int(exchange.slot)
        guard slot < slots.count, slots[slot].generation == exchange.generation else { return nil }
        return slots[slot].connection
    }

    /// The work for a cancelled request has ended without a response, so its stream no longer
    /// counts against the limit.
    package func release(_ exchange: ExchangeID) {
        let slot = Int(exchange.slot)
        guard slot < slots.count, slots[slot].generation == exchange.generation else { return }
        slots[slot].connection?.release(exchange.stream)
        if !paused.entries.isEmpty { resumePaused() }
    }

    /// Serves the requests that were read since the last call, and sends the responses with one
    /// write per connection. It runs at the end of each turn; a host that knows that its turn has
    /// ended may call it earlier.
    ///
    /// All connections are read first, then all requests are served, then all responses are sent.
    /// With 64 connections this saves a third of the processor time of a small GET, because kernel,
    /// codec and store do not displace each other from the processor caches.
    package func flush() {
        while !dirty.isEmpty {
            serveRead()
            bytesHeld = 0
            while served > 0, let connection = dirty.popFirst() {
                served -= 1
                if connection.isDirty { connection.flush() }
            }
        }
        if isDraining, isEmpty { becomeEmpty() }
    }

    /// Serves until there is enough to send, because the responses stay in memory until then.
    private func serveRead() {
        while served < dirty.count, bytesHeld < Limits.outputBatchBytes {
            let connection = dirty[served]
            served += 1
            connection.serveRead()
        }
    }

    /// Flushes between two reads, so that the first connection does not wait for a hundred others.
    func serveIfMuch() {
        if dirty.count >= Limits.connectionsPerFlush { flush() }
    }

    func enqueueFlush(_ connection: Connection) {
        dirty.append(connection)
        guard !flushIsScheduled else { return }
        flushIsScheduled = true
        loop.assumeIsolated().execute {
            self.serveRead()
            // The core's turn ends first, because it starts the writes to the disk.
            self.loop.assumeIsolated().execute {
                self.flushIsScheduled = false
                self.flush()
            }
        }
    }

    // MARK: Time

    /// Checks all connections once per second while there are any. A timer per request would cost
    /// more than the request.
    private func startTicking() {
        isTicking = true
        state.refreshDate()
        scheduleTick()
    }

    private func scheduleTick() {
        let due = loop.now + .seconds(1)
        loop.assumeIsolated().scheduleTask(deadline: due) { [weak self] in self?.passSecond(due) }
    }

    private func passSecond(_ due: NIODeadline) {
        state.advanceTick()
        for index in slots.indices {
            if let connection = slots[index].connection, admits(connection, to: .timeouts) {
                connection.advance()
                slice.charge(.timeouts)
            }
        }
        if state.responses.exceeds(partOfLimit: 8) {
            dropSlowReaders(among: slots.compactMap(\.connection), delay: loop.now - due)
        }
        backlog.hasDelayedOutput = false
        refuseOverdueReads()
        endTurnOfIdleUpload()
        if !paused.entries.isEmpty { refuseGreedyUploads(among: slots.compactMap(\.connection)) }
        resumePaused()
        flush()
        if state.counters.connectionsOpen == 0 { isTicking = false } else { scheduleTick() }
    }

    // MARK: The end

    /// Accepts no more connections, and ends the open ones when their requests are answered.
    package func drain(whenEmpty: @escaping () -> Void) {
        self.whenEmpty = whenEmpty
        isDraining = true
        state.drainingSince = state.tick
        for index in slots.indices { slots[index].connection?.drain() }
        flush()
    }

    /// Whether only connections of other stores are open, and these know that this node stops. They
    /// stay open to the end because requests in flight may need them.
    private var isEmpty: Bool {
        state.counters.connectionsOpen == state.counters.connectionsOfPeers
            && state.storesToTell == 0 && dirty.isEmpty
    }

    private func becomeEmpty() {
        let call = whenEmpty
        whenEmpty = nil
        call?()
    }
}
