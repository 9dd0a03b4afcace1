/// Decides on the streams that other stores have opened to this one: it checks the first record,
/// takes the envelopes that concern the whole store, and ends a stream. A `PeerPort` reads them.
internal import API
internal import Base
internal import Failpoints
internal import HTTP
internal import Injection
internal import Logging
internal import NIOCore
internal import Node
internal import Peers
internal import Placement
internal import Raft
internal import Replication
internal import Synchronization

struct InboundStream {
    var place: StreamPlace
    var connection: UInt32
    /// The address of the other store, for the log.
    var address: String
    /// nil until the hello was accepted.
    var hello: PeerHello?
    /// What it has shown as the peer secret.
    var secret = ""
    var clock = ClockRate()
    /// The unanswered chunks of a snapshot. A snapshot thread has the first one.
    var chunks: [Bytes] = []
    var chunkWindow = 1
    /// Whether the shard has admitted the region of the snapshot.
    var isAdmitted = false
    var timer: Scheduled<Void>?
}

extension PeerHub {
    // MARK: Start and end

    func begin(_ place: StreamPlace, on number: UInt32, from source: StreamSource) {
        lastStream += 1
        let name = PeerTable.StreamID(lastStream)
        streamNames[place] = name
        var stream = InboundStream(place: place, connection: number, address: source.address)
        let hub = NIOLoopBound(self, eventLoop: loop)
        stream.timer = loop.scheduleTask(in: TimeAmount(Limits.peerGreetingTimeout)) {
            guard let stream = hub.value.inbound[name], stream.hello == nil else { return }
            hub.value.refuse(name, .silent)
        }
        inbound[name] = stream
        if let fault = settings.trust.fault(of: .init(source.certificate)) { refuse(name, fault) }
    }

    func end(_ place: StreamPlace) {
        guard let name = streamNames.removeValue(forKey: place) else { return }
        inbound.removeValue(forKey: name)?.timer?.cancel()
        with(place) { $0.port.inbound.remove(place.exchange) }
        defer { totals.callers.store(table.connected.count, ordering: .relaxed) }
        guard let store = table.close(name) else { return }
        logger.info(
            "a stream of another store has ended",
            metadata: ["event": "peer_stream_ended", "store": "\(store)"])
        switchboard.post(0, [.shard(.peerLost(store))])
    }

    // MARK: Input

    func receive(_ hello: PeerHello, on place: StreamPlace) {
        withStream(place) { judge(hello, &$0, $1) }
    }

    func receive(chunk: Bytes, on place: StreamPlace) {
        withStream(place) { take(chunk: chunk, &$0, $1) }
    }

    /// - Parameter now: when the port has read the envelope.
    func receive(_ envelope: PeerEnvelope, on place: StreamPlace, at now: Instant) {
        withStream(place) { stream, _ in
            guard let store = stream.hello?.store else { return nil }
            return take(envelope, from: store, &stream, at: now)
        }
    }

    private func withStream(
        _ place: StreamPlace, _ body: (inout InboundStream, PeerTable.StreamID) -> PeerFault?
    ) {
        guard let name = streamNames[place], var stream = inbound.removeValue(forKey: name) else {
            return
        }
        let fault = body(&stream, name)
        inbound[name] = stream
        if let fault { refuse(name, fault) }
    }

    private func take(
        _ envelope: PeerEnvelope, from store: StoreID, _ stream: inout InboundStream,
        at now: Instant
    ) -> PeerFault? {
        func deliver(_ body: Envelope.Body) {
            let from = UnitAddress(core: 0, unit: .shard, store: store)
            let delivery = Envelope(from: from, to: UnitAddress(core: 0, unit: .shard), body: body)
            switchboard.post(0, [.received(delivery)])
        }
        switch envelope.body {
        case .raft(var message):
            // The replica must not be told of a snapshot that is not complete here. The leader
            // repeats the message.
            guard case .snapshot(let identity, _) = message.message.body, isForReplica(message),
                let summary = settings.receiver.offer(identity, of: message.group)
            else { break }
            message.summary = summary
            deliver(.raft(message))
        case .placement(let message): deliver(.placement(message))
        case .access(let message): deliver(.access(message))
        case .mark(let mark): note(mark, of: store)
        case .proof(let secret): stream.secret = secret
        case .survey(let message): later { $0.surveyor?.receive(message, from: store) }
        case .clock(let theirs): return stream.clock.observe(theirs, at: now)
        case .request, .expire, .reply, .farewell: invariant(false, "the port takes these itself")
        }
        return nil
    }

    /// Whether the message is for a replica on this store. The shard would ignore others and
    /// never decide about their snapshot.
    private func isForReplica(_ message: PeerMessage) -> Bool {
        message.message.to.store == settings.identity.store
    }

    // MARK: Greetings

    private func judge(
        _ hello: PeerHello, _ stream: inout InboundStream, _ name: PeerTable.StreamID
    ) -> PeerFault? {
        if let fault = faultAmongTokens(of: hello) { return fault }
        stream.secret = hello.secret
        let isRemoved = hasRemoved(hello.store)
        if isRemoved { forget(hello.store) }
        let now = Clocks.monotonic()
        table.level = addresses.cluster.level
        var judged = hello
        judged.isOnProbation = hello.isOnProbation || isOnProbation
        switch table.open(name, on: stream.connection, judged, isRemoved: isRemoved, at: now) {
        case .welcome where judged.isOnProbation:
            answerOnProbation(hello, at: stream.place)
            return nil
        case .refused(let fault):
            if case .wrongCluster = fault, beganInPlaceOfAnother { isClaimed(by: hello) }
            return fault
        case .welcome(let ending):
            for old in ending { cut(old, "A newer stream of this store took its place.") }
            stream.timer?.cancel()
            stream.timer = nil
            stream.hello = hello
            if let start = hello.lineage.starts.last { note(start, of: hello.store) }
            totals.callers.store(table.connected.count, ordering: .relaxed)
            // A known address stays valid if the store does not know its own.
            if !hello.address.isEmpty { addresses.learn(hello.store, hello.address) }
            if hello.lane == .snapshot,
                inbound.values.count(where: { $0.chunkWindow > 1 }) < Limits.snapshotsPipelined
            {
                stream.chunkWindow = Limits.snapshotChunksInFlight
            }
            var welcome = PeerWelcome(
                incarnation: settings.identity.incarnation, wall: Clocks.wall(),
                level: announcedLevel)
            (welcome.labels, welcome.chunkWindow) = (settings.labels, stream.chunkWindow)
            send(welcome, after: hello, on: name, at: stream.place)
            if hello.lane == .urgent {
                logger.info(
                    "another store has connected",
                    metadata: [
                        "event": "peer_stream_opened", "store": "\(hello.store)",
                        "address": "\(hello.address)",
                    ])
                compareWallClocks(hello)
                call(hello.store)
            }
            return nil
        }
    }

    /// Answers an acceptable greeting while one of the two stores is on probation.
    private func answerOnProbation(_ hello: PeerHello, at place: StreamPlace) {
        // Stores that have all moved would otherwise never find each other.
        if isOnProbation, !hello.address.isEmpty, hello.lane == .urgent {
            let isNew = addresses.address(of: hello.store) != hello.address
            addresses.learn(hello.store, hello.address)
            if isNew || !hello.isOnProbation { call(hello.store) }
        }
        var welcome = PeerWelcome(
            incarnation: settings.identity.incarnation, wall: Clocks.wall(),
            level: announcedLevel)
        welcome.removed = hello.awaited.filter(hasRemoved)
        with(place) { [welcome] core in
            if hello.isOnProbation {
                core.front.answer(place.exchange, .record(welcome.encoded))
                core.front.finish(place.exchange)
            } else {
                let problem = Problem(.notReady, "It is starting, and will connect by itself.")
                core.front.refuse(place.exchange, problem, isLogged: false)
            }
        }
        later { $0.end(place) }
    }

    /// Whether this store created an empty cluster although its address belongs to a store of
    /// another cluster. History: (1) the first node of a cluster lost its directory and was
    /// restarted, (2) it created an empty cluster and reported that it was ready, (3) clients found
    /// no data and wrote data that was lost later. The same happened when node 2 was restarted with
    /// another directory and became store 1 of a new cluster. A single store that has existed for a
    /// long time only reuses the address of an old node. Once claimed, a store stays in this state
    /// as long as the other stores connect.
    private var beganInPlaceOfAnother: Bool {
        guard addresses.cluster.state?.stores.count ?? 1 <= 1,
            let status = switchboard.all.first?.groupStatus,
            outside != nil
                || Clocks.wall() < settings.created.adding(seconds: Limits.storeIsNewFor)
        else { return false }
        return status.membership.everyone == [status.replica]
    }

    /// Logs a warning if the wall clocks differ. Only a majority of them moves the time.
    ///
    /// A delayed greeting looks like a clock that is behind, so only one that is ahead counts. Both
    /// stores greet each other, and the one whose clock is behind logs the warning.
    private func compareWallClocks(_ hello: PeerHello) {
        let (own, theirs) = (Clocks.wall().milliseconds, hello.wall.milliseconds)
        let ahead = theirs - min(own, theirs)
        guard ahead > Limits.wallClocksApart.wholeNanoseconds / 1_000_000 else { return }
        logger.warning(
            "the clocks of two stores differ; keys may expire wrongly if most clocks are wrong",
            metadata: [
                "event": "wall_clocks_differ", "store": "\(hello.store)",
                "ahead_ms": "\(ahead)",
                "try": "timedatectl   # on both machines: is the clock synchronised?",
            ])
    }

    /// Whether the cluster has removed the store, according to the data of this store, which may
    /// not yet contain the removal. Without a cluster state, a store that is not a member itself,
    /// such as a joining one, does not know.
    private func hasRemoved(_ store: StoreID) -> Bool {
        guard addresses.cluster.state == nil else { return addresses.hasRemoved(store) }
        guard let status = switchboard.all.first?.groupStatus,
            status.membership.everyone.contains(status.replica),
            !status.membership.everyone.contains(where: { $0.store == store })
        else { return false }
        return addresses.hasRemoved(store)
    }

    /// Refuses all other stores because the log of this one is damaged, and the node stops.
    /// History: only the damaged store logged the reason and the next step; the leader's log
    /// reported only a store that could not be reached.
    func refuseAll(because reason: String) {
        let fault = PeerFault.damaged(settings.identity.store, reason: reason)
        table.fault = fault
        for name in inbound.keys { refuse(name, fault) }
    }

    /// Disconnects a store and refuses it for some time. A store with committed entries that the
    /// majority lacks has a diverged log.
    func keepOut(_ store: StoreID, _ fault: PeerFault) {
        table.holdBack(store, for: fault, at: Clocks.monotonic())
        for name in table.streams(of: store) { refuse(name, fault) }
    }

    /// Refuses a stream with the reason, which the other side logs too.
    func refuse(_ name: PeerTable.StreamID, _ fault: PeerFault) {
        let stream = inbound[name]
        note(refusal: fault, of: stream?.hello?.store, at: stream?.address)
        guard let stream else { return }
        if let hello = stream.hello {
            table.holdBack(hello.store, for: fault, at: Clocks.monotonic())
            say(farewell: fault.sentence, stream, hello.lane)
        } else {
            let problem = fault.problem
            with(stream.place) { core in
                core.front.refuse(stream.place.exchange, problem, isLogged: false)
            }
        }
        end(stream.place)
    }

    /// Sends the reason as the last record of a response that has already started, because a
    /// problem document is no longer possible.
    private func say(farewell sentence: String, _ stream: InboundStream, _ lane: PeerLane) {
        guard PeerLane.standing.contains(lane) else {
            return with(stream.place) { $0.front.finish(stream.place.exchange) }
        }
        var record = Bytes()
        let now = Clocks.monotonic()
        record.appendRecord {
            PeerEnvelope(core: 0, body: .farewell(sentence)).encode(into: &$0, at: now)
        }
        totals.count(sent: record.count)
        let bytes = record
        with(stream.place) { core in
            core.front.answer(stream.place.exchange, bytes)
            core.front.finish(stream.place.exchange)
        }
    }

    func cut(_ name: PeerTable.StreamID, _ reason: String) {
        guard let place = inbound[name]?.place else { return }
        let problem = Problem(.storeConflict, reason)
        with(place) { core in
            core.front.refuse(place.exchange, problem)
        }
        end(place)
    }

    func answer(_ bytes: Bytes, by place: StreamPlace) {
        with(place) { $0.front.answer(place.exchange, bytes) }
    }

    func with(_ place: StreamPlace, _ body: @escaping @Sendable (Core) -> Void) {
        let cores = switchboard.all
        guard place.core < cores.count else { return }
        let core = cores[place.core]
        if core.loop.inEventLoop { body(core) } else { core.loop.execute { body(core) } }
    }
}
