/// The connection to another store: executes the decisions of its `PeerLink` with sockets,
/// which may be on another event loop (`PeerAttempt`).
///
/// Each attempt has its own receiver, so that late events of an abandoned connection are not
/// attributed to the next one.
internal import API
internal import Base
internal import Failpoints
internal import HTTP
internal import Injection
internal import Logging
internal import NIOCore
internal import Node
internal import Peers
internal import Replication
internal import TokenRules

final class PeerClient {
    let store: StoreID
    private(set) var address: String
    unowned let hub: PeerHub
    private var link: PeerLink
    private(set) var attempt: PeerAttempt?
    private var timer: (at: Instant, task: Scheduled<Void>)?
    /// The last logged reason why the store cannot be reached. Repetitions are not logged.
    private var complaint: (reason: String, isExpected: Bool)?
    /// The store may still be starting until this time.
    private var startsUntil = Clocks.monotonic() + Limits.peerStartTime
    private var isSought = false
    /// Whether the other store has accepted this one on probation.
    private var hasAccepted = false
    private var attemptedAt = Instant.origin
    /// Whether an attempt has used up its time, which includes the lookup of the name.
    private var hasTimedOut = false
    private var sentMark: Lineage.Mark?
    private var wantedUntil = Clocks.monotonic()
    /// The program level of the other store, from the greeting of this connection.
    private(set) var level = ProgramLevel.oldest
    var snapshots = SnapshotWay()
    /// The envelopes that wait for the first attempt, in order; nil when the wait is over.
    private var held: [Envelope]? = []
    private var heldTimer: Scheduled<Void>?

    init(_ store: StoreID, at address: String, hub: PeerHub, link: PeerLink) {
        self.store = store
        self.address = address
        self.hub = hub
        self.link = link
    }

    var isOpen: Bool { link.isOpen }

    var roundTrip: Duration? { link.roundTrip }

    /// Whether the last attempt has failed.
    var hasFailed: Bool { !isOpen && complaint != nil }

    /// Unlike `hasFailed`, it is also true between a loss and the end of the next attempt.
    var isBroken: Bool { link.hasFailed }

    /// The last time of an envelope, or the deadline of a request if that is later.
    var usedUntil: Instant { max(wantedUntil, attempt?.usedUntil ?? .origin) }

    func want() { if !hasAccepted || !hub.isOnProbation { step(.wanted) } }

    /// Connects until the store was reached once, even if there is nothing to send.
    func seek() {
        isSought = true
        want()
    }

    /// Greets a store on probation although it has accepted this one.
    func askAgain() { step(.wanted) }

    /// Replaces an attempt whose greeting was sent on probation.
    func connectAnew() {
        attempt.take()?.close()
        link.stop()
        seek()
    }

    /// The other store has connected to this one.
    func called() { step(.called) }

    /// Sets the address for the next attempt.
    func move(to address: String) { self.address = address }

    func use(until time: Instant) { wantedUntil = max(wantedUntil, time) }

    /// Keeps an envelope until the first attempt has ended; returns false if it is not kept.
    func hold(_ envelope: Envelope) -> Bool {
        guard let count = held?.count, count < Limits.peerEnvelopesHeld else { return false }
        held?.append(envelope)
        guard heldTimer == nil else { return true }
        let bound = NIOLoopBound(self, eventLoop: hub.loop)
        heldTimer = hub.loop.scheduleTask(in: TimeAmount(Limits.peerFirstWait)) {
            bound.value.releaseHeld()
        }
        return true
    }

    private func releaseHeld() {
        heldTimer?.cancel()
        heldTimer = nil
        if let envelopes = held.take(), !envelopes.isEmpty { hub.release(envelopes, of: self) }
    }

    /// Sends a message of the hub, which is lost if the queue is full.
    /// - Returns: false if the connection is closed.
    @discardableResult
    func send(_ body: PeerEnvelope.Body) -> Bool {
        guard let attempt, isOpen else { return false }
        attempt.send(PeerEnvelope(core: 0, body: body))
        return true
    }

    func stop() {
        closeSnapshotConnection()
        timer?.task.cancel()
        let last = attempt
        attempt = nil
        last?.close()
        link.stop()
        releaseHeld()
    }

    /// Stops without a loss, unless the port has sent something at this very moment.
    func stopUnused() {
        let (last, usedUntil) = (attempt, usedUntil)
        stop()
        guard let last else { return }
        last.port.onLoop {
            if last.usedUntil > usedUntil { $0.hub.tellGateways(.peerLost(last.store)) }
        }
    }

    // MARK: Decisions of the link

    /// - Parameter failure: what it means on probation if the event ends an attempt.
    private func step(_ event: PeerLink.Event, failure: Probation.Answer = .unreachable) {
        var effects: [PeerLink.Effect] = []
        let wasAttempting = link.isAttempting
        link.step(event, at: Clocks.monotonic(), into: &effects)
        if hub.isOnProbation, wasAttempting, !link.isAttempting {
            hub.later { [store] in $0.take(failure, from: store) }
        }
        if event == .deadlineReached, wasAttempting, !link.isAttempting {
            complain("it does not answer the greeting; check that node and the network")
        }
        for effect in effects { execute(effect) }
        if held != nil, !link.isAttempting, !hub.isOnProbation { releaseHeld() }
        schedule()
    }

    private func execute(_ effect: PeerLink.Effect) {
        switch effect {
        case .connect: connect()
        case .greet: attempt?.greet(PeerLane.standing.compactMap { hub.hello(to: store, $0) })
        case .opened:
            (complaint, startsUntil) = (nil, .origin)
            (isSought, sentMark) = (false, nil)
            if hub.tokens?.guardsPeers == false { hub.prove(on: self) }
            hub.opened(store, level)
            attempt?.open()
            hub.logger.notice(
                "connected to another store", metadata: metadata("peer_connected"))
        case .broke:
            hub.logger.warning(
                "the connection to another store was lost", metadata: metadata("peer_lost"))
            hub.broke(store)
            closeSnapshotConnection()
            hub.snapshot(to: store, .lost)
        case .close:
            use(until: usedUntil)
            let last = attempt
            attempt = nil
            last?.close()
            // A store whose greeting timed out was not reached.
            if isSought { want() }
        case .ping:
            attempt?.ping()
            keepSnapshotConnection()
            if let mark = hub.ownMark, mark != sentMark, send(.mark(mark)) { sentMark = mark }
        }
    }

    func metadata(_ event: String) -> Logger.Metadata {
        ["event": "\(event)", "store": "\(store)", "address": "\(address)"]
    }

    private func connect() {
        guard let port = hub.port(for: store) else { return }
        let attempt = PeerAttempt(self, on: port)
        self.attempt = attempt
        guard hub.settings.failpoints.reached(.peerConnect) == nil else {
            return ended("the failpoint peer.connect is set to closed")
        }
        var origin: Origin
        do throws(ClientError) {
            origin = try Origin.parse(address).origin
        } catch {
            return ended("\(error)")
        }
        guard hub.settings.trust != .noStore else {
            return ended("this store has TLS but no --peer-ca; start it with --peer-ca FILE")
        }
        let tls = hub.settings.makeContext()
        // The address that the store sent may be older than the certificates of the cluster.
        origin.scheme = tls == nil ? .http : .https
        var options = ClientOptions(version: .http2)
        // All large replies of that store share one stream.
        options.streamWindowBytes = Limits.peerStreamWindowBytes
        // An IPv6 address has colons, and an IPv4 address no letters.
        let isName = origin.host.contains(where: \.isLetter) && !origin.host.contains(":")
        options.connectTimeout = Limits.peerConnectTimeout
        if isName, hasTimedOut { options.lookupAllowance = Limits.peerLookupTimeout }
        attemptedAt = Clocks.monotonic()
        snapshots.destination = (origin, options)
        attempt.connect(to: origin, options: options, tls: tls)
    }

    func failed(_ error: any Error) {
        if Clocks.monotonic() >= attemptedAt + Limits.peerConnectTimeout { hasTimedOut = true }
        guard let error = error as? ClientError else { return ended("\(error)") }
        if case .certificateRejected = error {
            hub.counters.refused[PeerFault.unauthenticated("").label, default: 0] += 1
        }
        let isRefused = if case .connectionRefused = error { true } else { false }
        ended(error.sentenceAboutStore, isExpected: isRefused && attemptedAt < startsUntil)
    }

    private func schedule() {
        guard let next = link.nextDeadline else { return }
        if let timer, timer.at <= next { return }
        timer?.task.cancel()
        let bound = NIOLoopBound(self, eventLoop: hub.loop)
        let task = hub.loop.schedule(at: next) {
            bound.value.timer = nil
            bound.value.step(.deadlineReached)
        }
        timer = (next, task)
    }

    // MARK: Events of an attempt

    func isCurrent(_ attempt: PeerAttempt) -> Bool {
        attempt === self.attempt || attempt === snapshots.connection
    }

    func connected() {
        hasTimedOut = Clocks.monotonic() >= attemptedAt + Limits.peerConnectTimeout
        step(.connected)
    }

    func heard() { step(.heard) }

    func ponged() {
        step(.ponged)
        hub.note(roundTrip: roundTrip, to: store)
    }

    func welcomed(_ lane: PeerLane, by welcome: PeerWelcome) {
        if let fault = hub.faultOf(level: welcome.level, of: store) { return drop(for: fault) }
        guard !hub.isOnProbation else {
            (hasAccepted, complaint) = (true, nil)
            attempt.take()?.close()
            link.stop()
            return hub.later { [store] hub in
                hub.take(.accepted, from: store)
                for removed in welcome.removed { hub.take(.removed, from: removed) }
            }
        }
        level = welcome.level
        hub.note(labels: welcome.labels, of: store)
        step(.welcomed(lane))
    }

    /// Ends a connection to a program that would misread what this store sends.
    func drop(for fault: PeerFault) {
        complain(fault.sentence)
        step(.refused)
    }

    func dismissed(because sentence: String) {
        refused(.dismissed, because: sentence, isExpected: false)
    }

    func refused(_ status: Int, _ body: Bytes) {
        let problem = Problem.read(body)
        if let detail = problem.detail {
            switch ProblemCode(rawValue: problem.code ?? "") {
            case .storeRemoved: hub.isRemoved(detail)
            case .storeLeftBehind:
                hub.isLeftBehind = true
                hub.isOutside(OutsideClaim(reason: detail, refusesKeys: false))
            case .storeCopied:
                hub.giveWay(
                    "it is a copy, or was put back to an earlier state: store \(store) has seen a "
                        + "later state of store \(hub.settings.identity.store)")
            case .storeConflict where hub.isOnProbation:
                // The pause is short, because an ended process is soon noticed.
                attempt.take()?.close()
                step(.lost, failure: .occupied)
                return want()
            default: break
            }
        }
        let isStarting = problem.code == ProblemCode.notReady.rawValue && attemptedAt < startsUntil
        refused(.refused, because: PeerAttempt.sentence(status, body), isExpected: isStarting)
    }

    private func refused(_ event: PeerLink.Event, because reason: String, isExpected: Bool) {
        hub.counters.refusedByOthers += 1
        complain(reason, isExpected: isExpected)
        step(event)
    }

    func ended(_ reason: String, isExpected: Bool = false) {
        use(until: usedUntil)
        attempt = nil
        if !link.isOpen {
            hub.counters.connectionsFailed += 1
            complain(reason, isExpected: isExpected)
        }
        step(.lost)
        if isSought { want() }
    }

    func complain(_ reason: String, isExpected: Bool = false) {
        if let complaint, complaint == (reason, isExpected) { return }
        complaint = (reason, isExpected)
        var metadata = metadata("peer_unreachable")
        metadata["reason"] = "\(reason)"
        hub.logger.log(
            level: isExpected ? .info : .warning, "another store cannot be reached",
            metadata: metadata)
    }
}

extension ClientError {
    /// The fact and the next step if both sides are stores.
    var sentenceAboutStore: String {
        switch self {
        case .peerSpeaksTLS:
            "it uses TLS and this store does not; start this one with --tls-cert, --tls-key and "
                + "--peer-ca"
        case .peerSpeaksCleartext:
            "it does not use TLS, but this store does; start it with --tls-cert, --tls-key and "
                + "--peer-ca"
        case .certificateRejected(_, let reason):
            "its certificate is not accepted (\(reason)); give it one for that address, signed by "
                + "an authority of --peer-ca here"
        default: description
        }
    }
}
