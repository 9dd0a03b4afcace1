/// Failpoints of simulated nodes: the host delays an event, changes it, or crashes before it.
///
/// The table and the names are those of a real node. A sleeping thread becomes a delayed event, and
/// a sleeping event loop becomes a paused core. Failpoints for sockets, files and startup are not
/// simulated.
internal import API
internal import Base
package import Failpoints
internal import Node
internal import Storage

extension World {
    /// The failpoints that precede a simulated event.
    package static let failpoints: [Failpoint] = [
        .gatewayAdmit, .coreInbox, .coreDeadline, .logSync, .logSynced, .dataWrite, .dataApplied,
        .readBegin, .diskLook, .diskFlushed, .httpAnswer,
    ]
    /// The additional failpoints of a cluster.
    package static let clusterFailpoints: [Failpoint] = [
        .changeBegin, .peerReceive, .forwardArrived, .forwardAnswered,
    ]

    /// The failpoint that precedes an event, with its node and incarnation.
    private func boundary(
        _ event: WorldEvent
    ) -> (point: Failpoint, node: Int, incarnation: Int)? {
        switch event {
        case .arrives(let place, .gateway(.request)):
            (.gatewayAdmit, place.node, place.incarnation)
        case .arrives(let place, .shard(.change)):
            (.changeBegin, place.node, place.incarnation)
        case .carries(.raft, let link): (.peerReceive, link.to, nodes[link.to].incarnation)
        case .carries(.request, let link):
            (.forwardArrived, link.to, nodes[link.to].incarnation)
        case .carries(.answer, let link):
            (.forwardAnswered, link.to, nodes[link.to].incarnation)
        case .turn(let place): (.coreInbox, place.node, place.incarnation)
        case .deadline(let place, _): (.coreDeadline, place.node, place.incarnation)
        case .writes(.log, let node, let life): (.logSync, node, life)
        case .reports(.log, let node, let life): (.logSynced, node, life)
        case .writes(.data, let node, let life): (.dataWrite, node, life)
        case .reports(.data, let node, let life): (.dataApplied, node, life)
        case .reads(let place, _): (.readBegin, place.node, place.incarnation)
        case .looksAtSpace(let node, let life): (.diskLook, node, life)
        case .flushes(let node, let life): (.diskFlushed, node, life)
        case .answered(_, _, let node, let life): (.httpAnswer, node, life)
        default: nil
        }
    }

    /// Runs the event's failpoint. Returns false if the event is delayed or dropped.
    func mayHappen(_ event: WorldEvent) -> Bool {
        guard events.now < healsAt, let (point, id, life) = boundary(event) else {
            return true
        }
        let node = nodes[id]
        guard node.isUp, node.incarnation == life,
            let action = node.failpoints.reached(point)
        else { return true }
        tally.failpointHits[point, default: 0] += 1
        note(id, .named("failpoint"), "\(point.name): \(action)")
        switch action {
        case .off, .print, .yield: return true
        case .sleep(let milliseconds), .delay(let milliseconds):
            return waits(event, node, until: events.now + .milliseconds(Int64(milliseconds)))
        case .pause: return waits(event, node, until: healsAt)
        case .panic:
            crash(node, tail: point == .logSync ? .lost : .drawn)
            // The message is still processed, so that its sender detects the crash.
            if case .carries = event { return true }
            return false
        case .return(let fault): return fails(event, node, fault, at: point)
        }
    }

    private func waits(_ event: WorldEvent, _ node: SimNode, until instant: Instant) -> Bool {
        let place: CorePlace
        switch event {
        case .arrives(let of, _), .turn(let of), .deadline(let of, _): place = of
        case .answered(let exchange, _, _, _):
            place = node.place(Int(exchange.slot) % node.cores.count)
        case .carries: place = node.place(0)
        default:
            events.schedule(.delayed(event), at: instant)
            return false
        }
        guard let core = node.core(place), core.pausedUntil == nil else { return true }
        core.pausedUntil = instant
        events.schedule(.resumes(place), at: instant)
        return true
    }

    private func fails(
        _ event: WorldEvent, _ node: SimNode, _ fault: InjectedFault, at point: Failpoint
    ) -> Bool {
        let reason = "the failpoint \(point.name) says \(fault.rawValue)"
        switch event {
        case .arrives(let place, .gateway(.request(let exchange, let request))):
            guard let problem = Problem(injected: fault, at: point) else { return true }
            arrives(place, .gateway(.refused(exchange, request, problem)))
        case .arrives(_, .shard(.change(_, let id, _, _))):
            changed(id, fault == .overloaded ? .overloaded : .notLeader(nil), on: node)
        case .carries(.raft, let link): mayResend(link)
        case .carries: network.noteArrival()
        case .writes(let part, _, _):
            node.disk.failsNext = part
            return true
        case .reports:
            node.disk.fail(.failed(reason))
            return true
        case .reads(let place, let read): readFails(place, read, .unreadable(reason))
        case .looksAtSpace: events.schedule(.delayed(event), after: 50_000_000)
        case .flushes: scheduleFlush(node)
        case .answered(let exchange, _, _, _): closes(exchange, node)
        default: return true
        }
        return false
    }

    private func readFails(_ place: CorePlace, _ read: SimCore.Read, _ error: StorageError) {
        let node = nodes[place.node]
        node.core(place)?.stoppedReads.remove(read.token)
        node.count(read, by: -1)
        arrives(place, .shard(.readFinished(read.token, .failure(error))))
    }

    /// Closes a connection instead of responding. The client does not learn the outcome.
    private func closes(_ exchange: ExchangeID, _ node: SimNode) {
        guard exchange.slot < IndexClients.firstSlot else {
            return indexClientAnswered(exchange, nil)
        }
        guard exchange.slot < OpenClients.firstSlot else { return openAnswered(exchange, nil) }
        guard exchange.slot < BackupClients.firstSlot else { return backupLoses(exchange) }
        guard exchange.slot < Watchers.firstSlot else { return watcherLoses(exchange) }
        guard exchange.slot < VersionedClients.firstSlot else {
            versionedLoses(exchange)
            return
        }
        guard exchange.slot < Bank.firstSlot else {
            bankLoses(exchange)
            return
        }
        let client = Int(exchange.slot)
        guard let waiting = clients.clients[client].waiting, waiting.exchange == exchange else {
            return
        }
        finish(client, waiting, waiting.calls.map { _ in .unknown("connection closed") })
        for call in waiting.calls { node.mayStillHappen(call) }
        settle(node)
        events.schedule(.clientActs(client), after: 1_000_000)
    }
}

extension Shape {
    /// Some of the points, each with one action now and then: seldom enough that a node gets
    /// something done between two of them.
    static func drawnFailpoints(
        among points: [Failpoint], from generator: inout SeededGenerator
    ) -> [FailpointSetting] {
        guard generator.chance(1, in: 2) else { return [] }
        var settings: [FailpointSetting] = []
        for point in points where generator.chance(1, in: 4) {
            let wait = UInt64.random(in: 1...60, using: &generator)
            var actions: [FailpointAction] = [.panic(nil), .sleep(milliseconds: wait)]
            if point.ground == .thread { actions.append(.pause) }
            actions += point.faults.map { .return($0) }
            let action = actions[Int(generator.next() % UInt64(actions.count))]
            let chance = UInt64.random(in: 300...20_000, using: &generator)
            let step = FailpointProgram.Step(action, chance: chance)
            settings.append(FailpointSetting(point: point, program: FailpointProgram([step])))
        }
        return settings
    }
}
