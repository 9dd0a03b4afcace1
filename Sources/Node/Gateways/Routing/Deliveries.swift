/// Delivers the commands of requests, coordinators, watches and backups to their regions.
///
/// Each `Parcel` ends with one `Report` to its owner, unless that withdraws it. A store never
/// forwards commands a second time, so all searching happens here. Each sending has its own number,
/// so that a late reply is never taken for a newer one.
///
/// All paused parcels share one timer, and keep their order. A pause may therefore end early, as it
/// does when a leader becomes known.
///
/// The caller passes each report on before it asks for the next, because an owner may then withdraw
/// its other parcels.
package import Base
package import Commands
internal import DequeModule
package import Messages
internal import Placement
package import Replication
internal import Transactions

package struct Deliveries: Sendable {
    package struct Report: Sendable {
        package var parcel: Parcel
        /// nil if no region has taken the commands, and their owner has to cut them anew.
        package var outcomes: [Outcome]?
        var stamp: ReplicaStamp?
        /// Whether a write may still be applied, because its store has not answered.
        var isInDoubt = false
    }

    package static let unanswered = Outcome.refused(.outcomeUnknown("the leader did not answer"))
    /// A number has the count of sendings in the highest byte of its handle's index.
    private static let countShift: UInt64 = 24

    private let address: UnitAddress
    private(set) var parcels = Slab<Parcel>()
    /// The writes for local shards that have not left yet.
    private var envelopes = SharedEnvelopes()
    private var paused: [Parcel.Handle] = []
    private var pausesEnd = Instant.distantFuture
    /// No step is overdue before this time. `RunningRequests` has the deadlines of requests.
    private var stepsDeadline = Instant.distantFuture
    /// What became of the requests that other stores have received.
    private(set) var forwarded: [GatewayCounters.Forwarding: UInt64] = [:]
    /// How often a request has paused for a leader.
    private(set) var leaderWaits: UInt64 = 0
    /// The time of the gateway's current step.
    var now = Instant.origin
    private(set) var lateBills = LateBills()

    /// - Parameter address: the gateway, to which the replies go.
    package init(address: UnitAddress) { self.address = address }

    package var isEmpty: Bool { parcels.isEmpty }
    package var nextDeadline: Instant {
        envelopes.isEmpty ? min(pausesEnd, stepsDeadline) : .origin
    }

    // MARK: Sending

    /// Sends a parcel by its `route`.
    // Hot path: every request that is not answered at once.
    @discardableResult
    package mutating func send(
        _ parcel: consuming Parcel, by routing: RoutingTable, into effects: inout Effects
    ) -> Parcel.Handle {
        if parcel.patience == .step { stepsDeadline = min(stepsDeadline, parcel.deadline) }
        let handle = parcels.insert(parcel)
        transmit(handle, by: routing, into: &effects)
        return handle
    }

    private mutating func transmit(
        _ handle: Parcel.Handle, to other: UnitAddress? = nil, by routing: RoutingTable,
        into effects: inout Effects
    ) {
        guard
            let (request, target) = parcels[handle]?.request(
                as: handle, to: other, by: routing, at: now)
        else { return }
        post(request, to: target, into: &effects)
    }

    @inline(__always)
    private mutating func post(
        _ request: consuming RegionRequest, to target: UnitAddress, into effects: inout Effects
    ) {
        guard target.store == nil, request.sharesEnvelope else {
            let envelope = Envelope(from: address, to: target, body: .request(request))
            return effects.append(.send(envelope))
        }
        envelopes.add(request, from: address, to: target)
        if envelopes.isFull { sendEnvelopes(into: &effects) }
    }

    /// Sends a step that gets no reply.
    mutating func notify(_ step: CommitStep, by routing: RoutingTable, into effects: inout Effects)
    {
        let command = Command.commitStep(step)
        let route = routing.regions.route(of: command)
        let notice = RegionRequest(
            number: RegionRequest.numberOfNotices, deadline: now + Limits.commitStepTimeout,
            commands: [command], route: route)
        post(notice, to: routing.target(of: command, by: route), into: &effects)
    }

    package mutating func sendEnvelopes(into effects: inout Effects) {
        envelopes.send { effects.append(.send($0)) }
    }

    static func number(_ handle: Parcel.Handle, _ sendingCount: UInt8) -> UInt64 {
        handle.number | UInt64(sendingCount &- 1) << countShift
    }

    /// Takes a parcel that begins with a pause, and looks up its `soughtKeys` meanwhile.
    package mutating func hold(
        _ parcel: Parcel, at now: Instant, into effects: inout Effects
    ) -> Parcel.Handle {
        let handle = parcels.insert(parcel)
        pause(handle, for: Limits.leaderRetry, at: now, into: &effects)
        return handle
    }

    private mutating func pause(
        _ handle: Parcel.Handle, for duration: Duration, at now: Instant,
        into effects: inout Effects
    ) {
        for key in parcels[handle]?.soughtKeys ?? [] { lookUp(key, into: &effects) }
        if duration == Limits.leaderRetry, parcels[handle]?.patience != .step { leaderWaits += 1 }
        parcels[handle]?.target = nil
        paused.append(handle)
        pausesEnd = min(pausesEnd, now + duration)
    }

    /// Makes the local shard look up the regions from a stored key on.
    private func lookUp(_ key: Key, into effects: inout Effects) {
        let shard = UnitAddress(core: 0, unit: .shard)
        effects.append(.send(Envelope(from: address, to: shard, body: .placement(.lookUp(key)))))
    }

    // MARK: Sending again

    /// Sends a parcel by the current map, or ends it if it is an overdue step.
    package mutating func resume(
        _ handle: Parcel.Handle, by routing: RoutingTable, at now: Instant,
        into effects: inout Effects
    ) -> Report? {
        guard let parcel = parcels[handle] else { return nil }
        tellToGiveUp(handle, into: &effects)
        if parcel.patience == .step, parcel.deadline <= now {
            return end(handle, with: [Self.unanswered])
        }
        if let key = parcel.soughtKeys.first {
            guard !routing.knows(key) else { return end(handle, with: nil) }
            guard parcels[handle]?.waits(after: .noLeader, by: routing, at: now) == true else {
                return end(handle, refusing: .noLeader)
            }
            pause(handle, for: Limits.leaderRetry, at: now, into: &effects)
            return nil
        }
        // The version in a consistency option belongs to one region.
        guard let route = parcel.currentRoute(by: routing.regions),
            route == parcel.route || parcel.rule == nil
        else { return end(handle, with: nil) }
        parcels[handle]?.route = route
        transmit(handle, by: routing, into: &effects)
        return nil
    }

    /// The parcels to `resume` at a deadline.
    package mutating func takeDue(at now: Instant) -> [Parcel.Handle] {
        let woken = pausesEnd <= now ? takePaused { _ in true } : []
        guard stepsDeadline <= now else { return woken }
        var next = Instant.distantFuture
        let overdue = parcels.handles { parcel in
            if parcel.patience == .step, parcel.deadline > now { next = min(next, parcel.deadline) }
            return parcel.patience == .step && parcel.deadline <= now
        }
        stepsDeadline = next
        return overdue + woken
    }

    /// The paused parcels to `resume` after news of their regions.
    package mutating func takePaused(where isReady: (Parcel) -> Bool) -> [Parcel.Handle] {
        var ready: [Parcel.Handle] = []
        for handle in exchange(&paused, with: []) {
            guard let parcel = parcels[handle] else { continue }
            if isReady(parcel) { ready.append(handle) } else { paused.append(handle) }
        }
        if paused.isEmpty { pausesEnd = .distantFuture }
        return ready
    }

    /// The repeatable steps to `resume` because their region has a new leader. History otherwise:
    /// (1) the leader of region 1 falls silent and has a successor after a second, (2) the request
    /// for timestamps stays with it until the connection is given up, (3) other regions wait.
    package func misdirected(in region: GroupID, by routing: RoutingTable) -> [Parcel.Handle] {
        parcels.handles { parcel in
            guard parcel.patience == .step, let store = parcel.target?.store else { return false }
            let step = parcel.commands[0]
            return step.kind != .rangeDeletion && step.isRepeatableStep
                && routing.regions.route(of: step).region == region
                && routing.leader(of: region) != .store(store)
                && routing.target(of: step, by: parcel.route).store != store
        }
    }

    // MARK: Replies

    @inline(__always)
    func parcel(awaiting reply: RegionReply, from store: StoreID?) -> Parcel.Handle? {
        let handle = Parcel.Handle(number: reply.number & ~(0xFF << Self.countShift))
        guard let (target, count) = parcels[handle]?.sending, target.store == store,
            Self.number(handle, count) == reply.number, !reply.outcomes.isEmpty
        else { return nil }
        return handle
    }

    @inline(__always)
    mutating func endCall(of handle: Parcel.Handle, on store: StoreID) -> (Bill, TimedCall)? {
        parcels[handle]?.endCall(on: store, at: now)
    }

    mutating func note(_ stored: WriteCost, of handle: Parcel.Handle) {
        parcels[handle]?.storedCost = UInt32(clamping: stored.total)
    }

    /// - Parameter store: the sender; nil for this store.
    /// - Returns: nil if the reply is late, or the parcel goes on.
    // Hot path: every reply.
    package mutating func receive(
        _ reply: RegionReply, from store: StoreID?, by routing: inout RoutingTable, at now: Instant,
        into effects: inout Effects
    ) -> Report? {
        if !reply.locations.isEmpty { routing.learn(reply.locations, from: store) }
        let hasRefusal = reply.outcomes.contains(where: \.isRefused)
        if hasRefusal { routing.learn(staleRoutesIn: reply.outcomes, from: store) }
        guard let handle = parcel(awaiting: reply, from: store) else { return nil }
        if store != nil {
            note(
                hasRefusal && reply.outcomes.allSatisfy(\.isRefused) ? .refused : .answered, handle)
        }
        guard hasRefusal else { return end(handle, with: reply.outcomes, reply.stamp) }
        var outcomes = reply.outcomes
        parcels[handle]?.noteDismissals(in: &outcomes)
        return follow(outcomes, reply.stamp, of: handle, &routing, at: now, into: &effects)
    }

    private mutating func follow(
        _ outcomes: [Outcome], _ stamp: ReplicaStamp?, of handle: Parcel.Handle,
        _ routing: inout RoutingTable, at now: Instant, into effects: inout Effects
    ) -> Report? {
        guard let next = parcels[handle]?.next(after: outcomes, by: &routing, at: now),
            let parcel = parcels[handle]
        else { return nil }
        let isRemote = parcel.target?.store != nil
        // After the last known replica has refused a read, the region may have other members.
        func lookUpMembers() {
            guard routing.isActive, isRemote, parcel.allowsFollower,
                outcomes[0].refusal?.isAboutPlace == true,
                let key = parcel.commands[0].storedExtent?.start
            else { return }
            lookUp(key, into: &effects)
        }
        switch next {
        case .send:
            parcels[handle]?.target = nil
            return resume(handle, by: routing, at: now, into: &effects)
        case .detour(let other): transmit(handle, to: other, by: routing, into: &effects)
        case .pause(let duration):
            lookUpMembers()
            pause(handle, for: duration, at: now, into: &effects)
        case .refuse(let refusal):
            lookUpMembers()
            return end(handle, refusing: refusal)
        case .end:
            lookUpMembers()
            // A store without room for a reply cannot tell whether it has written. The command can.
            guard isRemote, parcel.patience != .step, !parcel.commands[0].isWrite else {
                return end(handle, with: outcomes, stamp)
            }
            let full = Outcome.refused(.overloaded(resource: .peerRequests))
            return end(handle, with: outcomes.map { $0.isUnknown ? full : $0 }, stamp)
        }
        return nil
    }

    /// The parcels to `lose` when the connection to that store breaks.
    package func inFlight(to store: StoreID) -> [Parcel.Handle] {
        parcels.handles { $0.target?.store == store }
    }

    /// Continues without the reply of another store. A step or a write may have taken effect.
    package mutating func lose(
        _ handle: Parcel.Handle, by routing: inout RoutingTable, at now: Instant,
        into effects: inout Effects
    ) -> Report? {
        guard let parcel = parcels[handle], let store = parcel.target?.store else { return nil }
        note(parcel.isExpired ? .expired : .lost, handle)
        let isWrite = parcel.commands[0].isWrite
        let outcome: Outcome =
            if parcel.patience == .step {
                Self.unanswered
            } else if isWrite {
                .refused(.outcomeUnknown("store \(store) had the write and did not answer"))
            } else {
                .refused(parcel.isExpired ? .deadlineExceeded : .noLeader)
            }
        let outcomes = parcel.commands.map { _ in outcome }
        var report = follow(outcomes, nil, of: handle, &routing, at: now, into: &effects)
        report?.isInDoubt = isWrite
        return report
    }

    private mutating func note(_ result: GatewayCounters.Forwarding, _ handle: Parcel.Handle) {
        if parcels[handle]?.patience != .step { forwarded[result, default: 0] += 1 }
    }

    // MARK: Ends

    /// Gives up the parcel of a request. A local shard replies with the outcomes that it knows.
    package mutating func expire(
        _ handle: Parcel.Handle, by routing: inout RoutingTable, at now: Instant,
        into effects: inout Effects
    ) -> Report? {
        guard let parcel = parcels[handle] else { return nil }
        guard parcel.target != nil else { return end(handle, refusing: parcel.refusalAtDeadline) }
        parcels[handle]?.isExpired = true
        tellToGiveUp(handle, into: &effects)
        return lose(handle, by: &routing, at: now, into: &effects)
    }

    /// The parcels of clients that may wait for the locks of open transactions.
    var waitingForLocks: [Parcel.Handle] {
        parcels.handles { parcel in
            let first = parcel.commands[0]
            return parcel.patience == .client
                && (first.hold != nil || first.call?.wait ?? .zero > .zero)
        }
    }

    /// Like `expire`, but it waits for the reply of another store, so that the outcome is known.
    mutating func recall(_ handle: Parcel.Handle, into effects: inout Effects) -> Report? {
        guard parcels[handle]?.target != nil else {
            return end(handle, refusing: .deadlineExceeded)
        }
        giveUp(handle)
        tellToGiveUp(handle, into: &effects)
        return nil
    }

    /// Makes the next reply final.
    mutating func giveUp(_ handle: Parcel.Handle) { parcels[handle]?.isExpired = true }

    package mutating func withdrawAll(of owner: Parcel.Owner, into effects: inout Effects) {
        for handle in parcels.handles(where: { $0.owner == owner }) {
            tellToGiveUp(handle, into: &effects)
            parcels.remove(handle)
        }
    }

    private mutating func tellToGiveUp(_ handle: Parcel.Handle, into effects: inout Effects) {
        guard let (target, count) = parcels[handle]?.sending else { return }
        lateBills.keep(parcels[handle]?.bill, of: Self.number(handle, count))
        // It must not overtake its request.
        sendEnvelopes(into: &effects)
        let body = Envelope.Body.expire(Self.number(handle, count))
        effects.append(.send(Envelope(from: address, to: target, body: body)))
    }

    private mutating func end(_ handle: Parcel.Handle, refusing refusal: Refusal) -> Report? {
        end(handle, with: parcels[handle]?.commands.map { _ in .refused(refusal) })
    }

    @inline(__always)
    private mutating func end(
        _ handle: Parcel.Handle, with outcomes: [Outcome]?, _ stamp: ReplicaStamp? = nil
    ) -> Report? {
        guard let parcel = parcels.remove(handle) else { return nil }
        return Report(parcel: parcel, outcomes: outcomes, stamp: stamp)
    }
}
