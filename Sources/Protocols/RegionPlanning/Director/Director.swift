/// The leader of region 1 in its role for placement. It keeps the cluster state and the map, moves
/// replicas, and answers the operator.
///
/// A director lives for one term, from the moment at which its replica has applied an entry of that
/// term. It stores nothing but the state and the map, and its orders, removals and acknowledgements
/// rest only on applied records. So a director that has lost its term without knowing it does no
/// harm, and the next one needs nothing from it.

package import Base
package import Placement
package import Raft
package import Replication
package import Storage

package struct Director: Sendable {
    /// What a director reads of its store in each step.
    package struct Surroundings: Sendable {
        package var own: StoreID
        /// The applied membership of region 1.
        package var system: Membership
        /// Whether a change of region 1, or a removal of a store from all regions, is in progress.
        package var isChanging: Bool
        package var levels: ClusterLevel
        package var data: any EngineView
        /// Whether the cluster has borders of its own making that it may not need.
        package var needsMerges = false
        /// See `StoreDistances`.
        package var zones: [StoreID: String] = [:]

        package init(
            own: StoreID, system: Membership, isChanging: Bool, levels: ClusterLevel,
            data: any EngineView
        ) {
            (self.own, self.system, self.isChanging) = (own, system, isChanging)
            (self.levels, self.data) = (levels, data)
        }
    }

    package enum Event: Sendable {
        /// The first event, and one after each change of the `Surroundings` apart from the data.
        case surroundingsChanged
        case received(PlacementMessage, from: StoreID)
        /// The last `write` has ended. If it was not applied, it never will be.
        case written(isApplied: Bool)
        /// Region 1 has granted the id that `requestRegionID` has asked for.
        case regionID(GroupID)
        case surveyed(CopyCount)
        case deadlineReached
    }

    package enum Effect: Hashable, Sendable {
        /// Propose this to region 1, and report `written`. No other write follows before that.
        case write(WriteBatch)
        /// The receiver may be this store.
        case send(PlacementMessage, to: StoreID)
        case note(PlacementNote)
        /// The request may get no answer.
        case requestRegionID
    }

    private let term: Term
    private let options: PlacementOptions
    private var ledger: StateLedger
    private var hasReadState = false
    private var admissions = Admissions()
    /// nil until an active state is applied.
    private var cluster: ActiveCluster?
    /// The stores that have confirmed the level of the `Upgrade` in this term.
    private var raisedStores: Set<StoreID> = []
    private var isWriting = false
    /// When the director writes again after a failure.
    private var retryAt: Instant?
    private var nextAbsenceCheck = Instant.origin

    package init(term: Term, options: PlacementOptions) {
        self.term = term
        self.options = options
        ledger = StateLedger(stored: nil, options: options)
    }

    package var nextDeadline: Instant {
        min(retryAt ?? .distantFuture, cluster?.nextDeadline ?? .distantFuture)
    }

    /// Whether the cluster is active, or its activation is being written.
    package var isActive: Bool { ledger.draft.isActive }

    /// How long regions have to be calm before they merge.
    package var mergeWait: Duration {
        options.pauses(Int(ledger.applied.settings.mergeAfterSeconds))
    }

    private var mayMerge: Bool { ledger.applied.upgrade.finished == .current }

    package func allowsSplit(of route: RegionRoute) -> Bool {
        !isActive || cluster?.map.allowsSplit(of: route) == true
    }

    package var gauges: PlacementGauges { cluster?.gauges ?? PlacementGauges() }

    /// - Parameter members: the voters of region 1, which have every region until the activation.
    package func copyGoal(members: Int) -> CopyGoal {
        if let cluster { return cluster.chart.copyGoal }
        let replicas = ledger.applied.settings.replicas
        let voters = min(replicas, members)
        return CopyGoal(replicas: replicas, possible: voters, voters: voters)
    }

    package mutating func step(
        _ event: Event, in surroundings: Surroundings, at now: Now, into effects: inout [Effect]
    ) throws(StorageError) {
        if !hasReadState {
            let stored = try ClusterState.stored(in: surroundings.data)
            ledger = StateLedger(stored: stored, options: options)
            hasReadState = true
            try followState(surroundings, at: now, into: &effects)
        }
        switch event {
        case .surroundingsChanged: break
        case .received(.report(let report), let store):
            record(report, of: store)
            cluster?.receive(report, from: store, at: now, into: &effects)
            try cluster?.tellMerged(
                in: report, to: store, reading: surroundings.data, into: &effects)
        case .received(.merge(let message), let store):
            cluster?.receive(message, from: store, at: now, into: &effects)
        case .regionID(let id): cluster?.receive(regionID: id, at: now, into: &effects)
        case .received(.ask(let number, let request), let store):
            guard !ledger.isHolding(number, of: store) else { break }
            let request = request.identified(as: number, of: store)
            let answer = try decide(request, surroundings, at: now.instant, into: &effects)
            let due = StateLedger.Answer(store: store, number: number, answer: answer)
            if request.onlyReads || !ledger.hold(due) {
                effects.append(.send(.answer(number: number, answer), to: store))
            }
        case .received(.raised(let level), let store):
            if level >= ledger.draft.upgrade.begun { raisedStores.insert(store) }
        case .received: break
        case .surveyed(let copies): cluster?.follow(copies)
        case .written(let isApplied):
            try finishWrite(isApplied, surroundings, at: now, into: &effects)
        case .deadlineReached:
            if let retryAt, now.instant >= retryAt { self.retryAt = nil }
            recordAbsences(at: now)
            try cluster?.reachDeadline(reading: surroundings.data, at: now, into: &effects)
        }
        try updateState(surroundings)
        write(into: &effects)
    }

    // MARK: The cluster state

    /// Makes the changes of the state that need no request.
    private mutating func updateState(_ surroundings: Surroundings) throws(StorageError) {
        if surroundings.system.everyone.count > 1 { ledger.storeFounding() }
        let rules = SettingRules(state: ledger.draft, surroundings: surroundings)
        if let upgrade = rules.nextUpgrade(isHeld: options.holdsUpgrade, raised: raisedStores) {
            ledger.change { $0.upgrade = upgrade }
        }
        guard isActive else {
            let settings = ledger.draft.settings
            guard retryAt == nil,
                surroundings.system.everyone.count > settings.replicas
                    || surroundings.needsMerges && settings.balances && mayMerge
                    || Activation.isNeededByZones(in: surroundings, settings)
            else { return }
            let activation = try Activation(in: surroundings)
            if activation.obstacle == nil { ledger.change(activation.activate) }
            return
        }
        if ledger.draft.system != surroundings.system {
            ledger.change { $0.system = surroundings.system }
        }
        for store in cluster?.vacatedStores ?? []
        where ledger.draft.stores[store]?.intent == .leave
            && surroundings.system.member(on: store) == nil
        {
            ledger.change { ($0.stores[store], $0.table[store]) = (nil, nil) }
        }
    }

    private mutating func record(_ report: PlacementReport, of store: StoreID) {
        guard let old = ledger.draft.stores[store] else { return }
        var new = old
        (new.hasReported, new.absence) = (true, nil)
        if report.labels != old.labels, StoreLabels.problem(of: report.labels) == nil {
            new.labels = report.labels
        }
        if new != old { ledger.change { $0.stores[store] = new } }
        if let address = report.address, address != ledger.draft.table[store] {
            ledger.change { $0.table[store] = address }
        }
    }

    private mutating func recordAbsences(at now: Now) {
        guard now.instant >= nextAbsenceCheck else { return }
        nextAbsenceCheck = now.instant + options.tick
        let absences = cluster?.liveness.absencesToRecord(in: ledger.draft, at: now) ?? [:]
        for (store, absence) in absences { ledger.change { $0.stores[store]?.absence = absence } }
    }

    private mutating func write(into effects: inout [Effect]) {
        guard !isWriting, retryAt == nil else { return }
        var batch = WriteBatch()
        cluster?.write(into: &batch)
        ledger.write(into: &batch)
        guard !batch.isEmpty else { return }
        isWriting = true
        effects.append(.write(batch))
    }

    private mutating func finishWrite(
        _ isApplied: Bool, _ surroundings: Surroundings, at now: Now, into effects: inout [Effect]
    ) throws(StorageError) {
        isWriting = false
        if !isApplied { retryAt = now.instant + options.tick }
        let level = ledger.applied.upgrade.finished
        let answers = ledger.finishWrite(isApplied: isApplied)
        if answers != nil {
            if ledger.applied.upgrade.finished > level {
                let text = "all stores run this version, and cannot return to the previous one"
                effects.append(.note(PlacementNote("upgraded", text)))
            }
            if ledger.applied.isActive, cluster == nil {
                let text = "regions are now placed on a subset of the stores"
                effects.append(.note(PlacementNote("placement_active", text)))
            }
            try followState(surroundings, at: now, into: &effects)
        }
        cluster?.finishWrite(isApplied: isApplied, at: now, into: &effects)
        for due in answers ?? [] {
            effects.append(.send(.answer(number: due.number, due.answer), to: due.store))
        }
    }

    private mutating func followState(
        _ surroundings: Surroundings, at now: Now, into effects: inout [Effect]
    ) throws(StorageError) {
        guard ledger.applied.isActive else { return }
        let isFirst = cluster == nil
        if isFirst {
            cluster = ActiveCluster(
                ledger.applied, own: surroundings.own, term: term, options: options, at: now)
        }
        cluster?.follow(ledger.applied, at: now.instant, into: &effects)
        if isFirst {
            try cluster?.reachDeadline(reading: surroundings.data, at: now, into: &effects)
        }
    }
}

// MARK: Requests

extension Director {
    private static let starting = AdminAnswer.refused(
        .busy, "The leader of region 1 is reading the map of the regions. Try again.")

    private mutating func decide(
        _ request: AdminRequest, _ surroundings: Surroundings, at now: Instant,
        into effects: inout [Effect]
    ) throws(StorageError) -> AdminAnswer {
        if case .configure(let change) = request { return configure(change, surroundings) }
        if case .merge = request, !mayMerge {
            return .refused(
                .conflict,
                "Regions merge only after the upgrade. Start all stores with this version, and "
                    + "without --hold-upgrade.")
        }
        if !isActive, let answer = try answerBeforeActivation(request, surroundings) {
            return answer
        }
        switch request {
        case .join(let address, let nonce):
            let liveness = cluster?.liveness ?? StoreLiveness(options: options, start: now)
            return admissions.join(at: address, nonce: nonce, &ledger, liveness, at: now)
        case .configure(let change): return configure(change, surroundings)
        case .setEmptying(let store, let isEmptying): return setEmptying(store, isEmptying)
        // The shard passes these to its `QuotaKeeper`.
        case .quotas: return .unanswered
        case _ where cluster?.isLoaded != true: return Self.starting
        case .remove(let store): return remove(store, at: now)
        case .move(let region, let source, let target):
            return cluster?.move(region, from: source, to: target, at: now, into: &effects)
                ?? Self.starting
        case .merge(let border):
            return cluster?.merge(at: border, at: now, into: &effects) ?? Self.starting
        case .overview:
            cluster?.plan(at: now, into: &effects)
            return cluster.map { .overview($0.overview) } ?? Self.starting
        case .regions(let key, let limit):
            return cluster?.map.list(from: key, limit: limit) ?? Self.starting
        case .region(let region): return cluster?.map.list(region) ?? Self.starting
        }
    }

    /// Returns nil if the request has activated the cluster, and goes on.
    private mutating func answerBeforeActivation(
        _ request: AdminRequest, _ surroundings: Surroundings
    ) throws(StorageError) -> AdminAnswer? {
        let activation = try Activation(in: surroundings)
        let members = surroundings.system.everyone.map(\.store)
        let replicas = ledger.draft.settings.replicas
        switch request {
        case .join(let address, let nonce):
            guard activation.isNeeded(byJoinAt: address, nonce: nonce, replicas: replicas)
            else { return .notActive }
        case .move(_, _, let store), .setEmptying(let store, true):
            guard members.contains(store) else { return Admissions.notFound(store, in: .init()) }
            guard members.count > replicas else {
                let fewer = members.count - 1
                let lower = "martlet settings --replicas \(min(fewer, 3))"
                return .refused(
                    .conflict,
                    "Every store has every region. "
                        + (fewer == 0
                            ? "Add a store first."
                            : "Add stores first, or keep fewer replicas (\(lower))."))
            }
        case .merge(let border): guard try activation.hasBorder(border) else { return .done }
        case .remove, .setEmptying, .configure, .overview, .regions, .region, .quotas:
            return .notActive
        }
        if let obstacle = activation.obstacle { return obstacle }
        ledger.change(activation.activate)
        return nil
    }

    private mutating func configure(
        _ change: PlacementSettings.Change, _ surroundings: Surroundings
    ) -> AdminAnswer {
        if let problem = change.problem { return .refused(.conflict, problem) }
        let rules = SettingRules(state: ledger.draft, surroundings: surroundings)
        if let refusal = rules.refusal(of: change) { return refusal }
        ledger.storeFounding()
        guard !change.isEmpty else { return .settings(ledger.applied.settings) }
        let settings = ledger.draft.settings.applying(change)
        if settings != ledger.draft.settings { ledger.change { $0.settings = settings } }
        return .settings(settings)
    }

    /// Ending an emptying also ends a removal, which may be blocked.
    private mutating func setEmptying(_ store: StoreID, _ isEmptying: Bool) -> AdminAnswer {
        let state = ledger.draft
        guard let record = state.stores[store] else {
            return Admissions.notFound(store, in: state.table)
        }
        let intent: StoreRecord.Intent = isEmptying ? .empty : .serve
        guard record.intent != intent else { return .done }
        guard record.intent != .leave || !isEmptying && !record.isLost else {
            return .refused(.conflict, "Store \(store) is being removed. See martlet moves.")
        }
        let others = state.stores.count { $0 != store && $1.intent == .serve && $1.hasReported }
        let replicas = state.settings.replicas
        if isEmptying,
            let refusal = Admissions.refusal(emptying: store, others: others, replicas: replicas)
        {
            return refusal
        }
        ledger.change { $0.stores[store]?.intent = intent }
        return .done
    }

    private mutating func remove(_ store: StoreID, at now: Instant) -> AdminAnswer {
        let state = ledger.draft
        guard let record = state.stores[store] else {
            let isGone = store.number > 0 && state.table.hasRemoved(store)
            return isGone ? .done : Admissions.notFound(store, in: state.table)
        }
        if record.intent != .leave {
            if let chart = cluster?.currentChart(at: now),
                let refusal = Admissions.refusal(removing: store, from: state, chart)
            {
                return refusal
            }
            ledger.change { $0.stores[store]?.intent = .leave }
        }
        let count = cluster?.map.tallies[store]?.regions ?? 0
        return .inProgress("Store \(store) still has \(count) of its replicas. See martlet moves.")
    }
}

extension AdminRequest {
    /// Gives a join without a nonce one, so that the repetitions of its store get one number.
    fileprivate func identified(as number: UInt64, of store: StoreID) -> AdminRequest {
        guard case .join(let address, nil) = self else { return self }
        return .join(address: address, nonce: "\(store)/\(number)/\(address)")
    }

    /// Whether the answer depends only on what is applied.
    fileprivate var onlyReads: Bool {
        switch self {
        case .overview, .regions, .region, .move, .merge: true
        case .configure(let change): change.isEmpty
        case .join, .remove, .setEmptying, .quotas: false
        }
    }
}
