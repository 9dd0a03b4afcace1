/// The checks of placement: while replicas move, and when the cluster has come to rest.
internal import API
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Raw
internal import RegionPlanning
internal import Replication
internal import Storage

extension World {
    /// The voters of region 1 in a cluster with enough stores.
    private static let systemVoters = 5
    /// The report pauses without a move that count as rest. A store that has returned becomes a
    /// target after 60. A scenario waits for that itself.
    private static let quietPauses = 70

    // MARK: While replicas move

    /// Checks a Raft message when it is created.
    func check(_ message: RaftMessage, of group: GroupID) {
        report(groups.create(message, of: group))
        // A request for a region id comes from the store, and not from one of its replicas.
        if case .wakeUp = message.body, message.term == 0 { return }
        report(members.check(message.from, of: group, does: "sends a message"))
    }

    /// Sees each committed entry without a command.
    func noteMembership(in record: Bytes, of group: GroupID) {
        guard shape.placement != nil else { return }
        do throws(DecodeError) {
            guard case .membership(let new) = try EntryRecord.decode(record).entry.content else {
                return
            }
            let old = members.membership(of: group)?.voters.ids ?? []
            if new.number > 0, !new.voters.ids.allSatisfy(old.contains) {
                tally.countChange("promoted")
            }
            note(-1, .named("regions"), "region \(group) has \(new)")
            report(members.commit(new, of: group, at: events.now))
        } catch {
            violate(.atomicity, "an entry cannot be read: \(error)")
        }
    }

    /// Runs after each sync of a log.
    func checkTombstones(of node: SimNode) {
        for step in node.disk.clearSteps(of: .log) {
            guard case .tombstone(let old) = step.action else { continue }
            report(members.noteTombstone(of: old.replica, in: old.group))
            for (group, membership) in members.regions { checkMajority(of: group, membership) }
        }
    }

    /// A majority of the voters has the last committed entry on disk, and so all earlier ones. The
    /// entry may have been committed under a membership that is not committed itself yet.
    private func checkMajority(of group: GroupID, _ committed: Membership) {
        guard let last = groups.lastCommitted(of: group) else { return }
        let pending = nodes.compactMap { $0[group].status?.membership }
            .filter { $0.number > committed.number }
        let found = ([committed] + pending).map { membership in
            Commitment().commits(last.index, as: membership) { replica in
                // The content of a lost disk is unknown.
                guard let holder = node(of: replica.store).map({ nodes[$0] }) else { return true }
                let log = holder.disk.log
                if log.wouldKeep(last.record, at: last.index, of: group) { return true }
                // A new region is still in the data or in the log of its parent.
                return last.group != group
                    && (storedRegions(of: holder).contains { $0.route.region == group }
                        || holder[last.group].entries[last.index] != nil
                            && log.wouldKeep(last.record, at: last.index, of: last.group))
            }
        }
        if !found.contains(nil) {
            report(Violation(.commitment, found[0].map { $0 + group.suffix }))
        }
    }

    /// The regions in the data of a node, whether their replicas run or not.
    private func storedRegions(of node: SimNode) -> [RegionDescriptor] {
        var found: [RegionDescriptor] = []
        do throws(StorageError) {
            let engine = node.disk.engine
            for group in try RecoveredReplica.storedGroups(in: engine) {
                guard try RecoveredReplica.applied(of: group, in: engine) != nil,
                    let region = try RegionDescriptor.stored(of: group, in: engine.view())
                else { continue }
                found.append(region)
            }
        } catch {
            violate(.durability, "the regions of node \(node.id) cannot be read: \(error)")
        }
        return found
    }

    func checkDeletion(_ step: ClearStep, on node: SimNode) {
        if case .plant(let seed, _) = step.job { return checkPlanted(step, of: seed, on: node) }
        let running = node.replicas.compactMap(\.status).filter { $0.applied > 0 }.map(\.region)
        // The metadata of a replica outlives its tombstone.
        let stored = storedRegions(of: node).filter { region in
            members.membership(of: region.route.region)?.member(on: node.store) != nil
                && node[region.route.region].status != nil
        }
        let others = (running + stored).filter { $0.isInitialized && $0.route.region != step.group }
        let found = Claims.check(deletion: step.batch, beside: others)
        report(Violation(.claims, found.map { "node \(node.id) \($0)" }))
    }

    /// A compaction drops only values that have expired by the record of their own region.
    func checkCompaction(upTo wall: WallTime, on node: SimNode) throws(StorageError) {
        let view = node.disk.engine.view()
        for region in storedRegions(of: node) where node[region.route.region].status != nil {
            let key = TimeRecord.key(of: region.route.region)
            guard let recorded = try TimeRecord(view.get(.raw, key, tier: .disk))?.expired else {
                continue
            }
            let keys = RawSpace.range(region.rawRange)
            let outcome = try view.scan(.raw, keys, reverse: false, tier: .disk) { _, value in
                RawRecord.isExpired(value, at: wall) && !RawRecord.isExpired(value, at: recorded)
                    ? .stop : .more
            }
            guard outcome == .stopped else { continue }
            violate(.expiry, "node \(node.id) drops a value that \(region.shown) still has")
        }
    }

    /// No request to a node that is ready fails because a region moves.
    func checkIsServed(_ exchange: ExchangeID, _ response: Response, by node: SimNode) {
        guard let placement = shape.placement, placement.isCalm, node.hasCaughtUp,
            response.status >= 500
        else { return }
        let body = String(decoding: response.body, as: UTF8.self)
        // A restore closes its keys on purpose.
        if body.split(separator: "\"").contains("restoring") { return }
        // A region with one replica has no follower to ask.
        if min(shape.nodes, placement.replicas) == 1,
            body.split(separator: "\"").contains("no_follower")
        {
            return
        }
        // A versioned read that insists on a follower is refused if the follower lacks the version.
        // A raw read is refused while the first follower awaits its data.
        let awaitsFollower =
            clients.followerReads.contains(exchange) && nodes.count(where: \.hasCaughtUp) == 1
        if versioned.needsFollower(exchange) || awaitsFollower,
            body.split(separator: "\"").contains("replica_too_stale")
        {
            return
        }
        violate(.availability, "without a fault, \(exchange.shown) got \(body)")
    }

    // MARK: At rest

    /// Describes a region that does not have its replicas yet; nil if all have, and are idle.
    var misplacement: String? {
        guard let state = clusterState else {
            // Up to `replicas` stores, a cluster has no reason to become active.
            let count = nodes.count(where: \.hasStore)
            guard count <= shape.placement?.replicas ?? 0 else { return "no leader is active" }
            return members.regions.lazy.compactMap { self.lag(of: $0.group, $0.membership) }.first
        }
        let serving = state.stores.filter { $0.value.intent == .serve }.keys
            .filter { node(of: $0).map { nodes[$0].isUp } == true }
        let replicas = state.settings.replicas
        let zones = state.stores.values.filter { $0.hasReported && $0.intent != .leave }
            .map { $0.labels["zone"] }
        for (group, membership) in members.regions {
            if let lag = lag(of: group, membership) { return lag }
            let voters = membership.voters.ids
            let most = group == .first ? max(replicas, Self.systemVoters) : replicas
            let limit = min(serving.count >= most ? most : replicas, serving.count)
            let wanted = ZoneSpread.voters(among: zones, upTo: limit, by: state.settings)
            let placed = voters.count { serving.contains($0.store) }
            guard membership.number > 0, placed >= wanted, voters.count <= most,
                placed == voters.count || serving.count < replicas
            else { return "region \(group) has \(membership), and needs \(wanted) voters" }
        }
        return regions.current.last?.isSystem == true ? nil : "region 1 has keys of users"
    }

    /// Exactly the voters have a replica, and each has applied everything under one leader.
    private func lag(of group: GroupID, _ membership: Membership) -> String? {
        let all = nodes.compactMap { $0[group].status }
        guard all.map(\.replica).sorted() == membership.voters.ids.sorted(),
            membership.everyone.count == all.count
        else { return "region \(group) has \(membership), and runs on \(all.map(\.replica))" }
        guard let leader = all.first(where: \.isServing),
            all.allSatisfy({
                $0.last == leader.last && $0.applied == leader.last && $0.term == leader.term
                    && $0.leader == leader.replica
            })
        else { return "region \(group) has not converged" }
        return nil
    }

    /// The copies of each region are equal and have every write.
    func checkCopies() {
        do throws(StorageError) {
            for region in regions.current {
                let group = region.route.region
                let holders = nodes.filter { $0[group].status != nil }
                let found = try ReplicasEqual.difference(
                    holders.map(\.disk.engine), in: region.spans)
                let among = " among the nodes \(holders.map(\.id))" + group.suffix
                report(Violation(.replicasEqual, found.map { $0 + among }))
            }
        } catch {
            violate(.replicasEqual, "the data cannot be read: \(error)")
        }
        checkStored(crashedAt: nil) { leader(of: regions.owner(ofStored: $0)) ?? nodes[0] }
        checkTimesAgree(of: nodes)
    }

    private func checkClaims(of node: SimNode) {
        do throws(StorageError) {
            let own = node.replicas.compactMap(\.status?.region)
            let key = try Claims.unclaimedKey(in: node.disk.engine, beside: own)
            let message = key.map { "node \(node.id) keeps \($0.shown) without its region" }
            report(Violation(.claims, message))
        } catch {
            violate(.claims, "the data cannot be read: \(error)")
        }
    }

    /// After the faults, the moves end. Then the map equals the regions, and no store has keys
    /// without their region.
    func checkPlacementRests() {
        guard let placement = shape.placement, violations.isEmpty, clusterState != nil else {
            return
        }
        let pauses = options.script == nil ? Self.quietPauses : Self.quietPauses / 7
        let (begin, quiet) = (events.now, placement.reportPause * pauses)
        while events.now < max(members.changedAt, begin) + quiet, violations.isEmpty {
            guard events.now < begin + placement.settlingTime else {
                return violate(.placement, "replicas move without end")
            }
            advance(placement.reportPause.wholeNanoseconds)
        }
        // No region splits at rest, so the planner has to give up one that it has announced.
        for _ in 0..<8 where hasLargeRegions {
            guard case .overview(let seen)? = ask(.overview),
                seen.moves.contains(where: { $0.from == nil && $0.to == nil })
            else { break }
            advance(5 * placement.reportPause.wholeNanoseconds)
        }
        for node in nodes where node.isUp { checkClaims(of: node) }
        guard case .regions(let listed)? = ask(.regions(from: .least, limit: 100)),
            case .overview(let overview)? = ask(.overview)
        else {
            return violate(.liveness, "the operator got \(admin.lastAnswer?.shown ?? "nothing")")
        }
        let real = regions.current.map {
            MapRecord($0, membership: members.membership(of: $0.route.region) ?? Membership()).shown
        }
        if listed.map(\.record.shown) != real {
            let map = AdminAnswer.regions(listed).shown
            violate(.placement, "the map has \(map), and the regions are \(real)")
        }
        if !overview.moves.isEmpty {
            violate(.placement, "at rest, the planner has \(AdminAnswer.overview(overview).shown)")
        }
    }

    /// Waits for the final answer to a request.
    private func ask(_ request: AdminRequest) -> AdminAnswer? {
        admin.add(request)
        waitFor("answer") { admin.isIdle }
        // The callers report a refusal like a missing answer.
        return admin.isIdle ? try? admin.lastAnswer?.get() : nil
    }
}
