/// The pump of a core. Only it steps the units, and only while the `TimeSlice` has time.
///
/// Sockets, timers and other threads add to its queue, and run it at once if they may. A turn that
/// has begun always ends before the next poll, so its writes and messages never wait for the rest
/// of the queue. That rest continues after the poll (`LoopPolls`).
///
/// Each step gets the time at which it runs, so no lease is judged by the time of an arrival.
internal import API
internal import Base
internal import DequeModule
internal import Failpoints
internal import HTTP
internal import Injection
internal import NIOCore
internal import Node
internal import RocksStorage

extension Core {
    /// Work of the host that has a place among the events.
    typealias Job = (Core, Now) -> Void

    // MARK: Ways in

    /// A request bypasses the queue, so that a cached read is answered despite any backlog.
    // Hot path: every request.
    func begin(_ request: Request, _ exchange: ExchangeID) {
        loop.assertInEventLoop()
        // The failpoint of the shard applies only to envelopes, so the shortcut is not used while
        // it is set.
        let isLarge = request.isLargeTransaction
        guard !isRunning, isLarge || slice.allows(.requests), !services.failpoints.isSet(.shardRead)
        else { return handle(.gateway(.request(exchange, request))) }
        isRunning = true
        openTurn()
        let hadBacklog = !queue.isEmpty
        let now = Now(instant: Clocks.monotonic(), wall: turnWall)
        if isLarge {
            parser.parse(units.accept(large: request, at: now), of: exchange) {
                [weak self] parsed in
                self?.enqueue { core, now in
                    core.units.serve(parsed, exchange, at: now) { core.execute($0) }
                }
            }
        } else {
            units.serve(request, exchange, at: now, clock: Clocks.monotonic) { execute($0) }
        }
        if !hadBacklog, !queue.isEmpty { stepQueue() }
        isRunning = false
    }

    func handle(_ event: Event) {
        loop.assertInEventLoop()
        queue.append(event)
        pump()
    }

    /// Runs the job after everything that was posted before.
    func enqueue(_ job: @escaping Job) {
        takeInbox()
        jobs.append((queue.end, job))
        pump()
    }

    /// Passes events to this core's units in order. Can be called from any thread.
    func post(_ events: [Event]) {
        guard inbox.add(events) else { return }
        loop.execute { [self] in
            // Without time left, the events stay in the inbox. Other threads schedule no task for
            // an inbox that has events, so the loop gets to poll.
            guard slice.allows(.events) else { return isInboxLeft = true }
            takeInbox()
            pump()
        }
    }

    private func takeInbox() {
        loop.assertInEventLoop()
        isInboxLeft = false
        inbox.exchange(with: &arrivals)
        guard !arrivals.isEmpty else { return }
        services.failpoints.reached(.coreInbox)
        while let event = arrivals.popFirst() {
            // Usually there are none of these, and checking an event costs as much as its size.
            if applies.isWaitingForThread || !tickets.isEmpty {
                switch event {
                case .shard(.readFinished(let token, _, _)): tickets[token] = nil
                case .shard(.applied): applies.threadHasApplied()
                default: break
                }
            }
            queue.receive(event)
        }
    }

    // MARK: Slices

    /// Called directly before a poll. Returns whether `continueWork` has to follow it.
    func endSlice() -> Bool {
        slice.renew()
        return hasWork || isInboxLeft || isDeadlineDue || front.hasBacklog || port.hasBacklog
    }

    func continueWork() {
        port.continueBacklog()
        takeInbox()
        if isDeadlineDue { addDeadlines() }
        // Work that has begun comes before new requests.
        pump()
        front.continueBacklog()
    }

    private var hasWork: Bool { !queue.isEmpty || !jobs.isEmpty }

    /// The kind of the next step; nil if there is none, or no time for it.
    private var nextWork: TimeSlice.Work? {
        if queue.hasUrgent, slice.allows(.urgentEvents) { return .urgentEvents }
        return hasWork && slice.allows(.events) ? .events : nil
    }

    private func pump() {
        guard !isRunning, nextWork != nil else { return }
        isRunning = true
        openTurn()
        stepQueue()
        isRunning = false
    }

    private func stepQueue() {
        var now = Now(instant: Clocks.monotonic(), wall: turnWall)
        while let work = nextWork {
            if work == .events, let position = jobs.first?.position, queue.hasReached(position) {
                let job = jobs.removeFirst().job
                job(self, now)
            } else if let event = queue.next(prefersUrgent: work == .urgentEvents) {
                step(event, at: now)
            }
            if queue.isEmpty { writeApplies() }
            now.instant = slice.charge(work)
        }
    }

    @inline(__always)
    private func step(_ event: consuming Event, at now: Now) {
        units.step(event, at: now, { execute($0) }, ofShard: { execute($0) })
    }

    // MARK: Turns

    /// Schedules the end of the turn. NIO runs tasks after I/O events, so everything that is ready
    /// runs before it.
    private func openTurn() {
        guard !isTurnOpen else { return }
        isTurnOpen = true
        units.setSlowThreshold(nanoseconds: services.log.slowNanoseconds)
        turnWall = Clocks.wall()
        KernelCache.allow(byteCount: KernelCache.bytesPerTurn)
        loop.execute { self.endTurn() }
    }

    private func endTurn() {
        isRunning = true
        // The messages of other stores from the same poll share this turn's sync.
        takeInbox()
        if hasWork { stepQueue() }
        var end = TurnEnd()
        while let event = end.next(for: units) {
            step(event, at: Now(instant: slice.charge(.events), wall: turnWall))
            writeApplies()
            if hasWork { stepQueue() }
        }
        writeApplies()
        (isTurnOpen, isRunning) = (false, false)
        sendOutput()
        scheduleDeadline(at: slice.charge(.events))
        front.flush()
    }

    // MARK: Deadlines

    /// A deadline that has passed means that a unit has deferred work. It continues after the poll.
    private func scheduleDeadline(at now: Instant) {
        let next = units.nextDeadline ?? .distantFuture
        isDeadlineDue = next <= now
        guard !isDeadlineDue, next < timer?.at ?? .distantFuture else { return }
        timer?.task.cancel()
        let rest = TimeAmount.nanoseconds(Int64(clamping: next.nanoseconds - now.nanoseconds))
        let task = loop.scheduleTask(in: rest) { [self] in
            timer = nil
            takeInbox()
            addDeadlines()
            pump()
        }
        timer = (next, task)
    }

    private func addDeadlines() {
        isDeadlineDue = false
        services.failpoints.reached(.coreDeadline)
        queue.addDeadlines()
    }
}
