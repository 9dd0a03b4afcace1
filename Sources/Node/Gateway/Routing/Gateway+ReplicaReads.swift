/// Where a read of versioned keys goes if it may be served by any replica.
///
///     with an option ─▶ nearest replica ─▶ leader ─▶ last resort: the replicas again
///     with only `at` ────────────────────▶ leader ─▶ last resort
///
/// A replica that cannot prove the requested state refuses the read, and the leader gets it without
/// its option. So no option ever reaches an earlier program. If no leader is found, the replicas
/// search their locks too, and their refusal names a version that they could serve.
///
/// A read with only `at` prefers the leader, which keeps the version readable for the next page.
internal import API
internal import Base
internal import Commands
internal import Replication
internal import Transactions

extension Gateway {
    /// Sends reads that a replica has refused to the leader; false if they go on like raw reads.
    mutating func triesLeader(
        after reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?,
        at now: Now, into effects: inout Effects
    ) -> Bool {
        guard let exchange = requests[handle], let rule = exchange.reads.rule,
            exchange.run.first?.kind == .transaction, let target = exchange.target,
            target.store == store, !exchange.isExpired,
            let refusal = reply.outcomes.lazy.compactMap(\.refusalOfReplica).first
        else { return false }
        if case .notFollower(let other?) = refusal, routing.levels[other] ?? .current < .services {
            let outcomes = exchange.run.map { _ in Outcome.refused(.notUnderstood(.outdated(other)))
            }
            proceed(handle, with: outcomes, at: now, into: &effects)
            return true
        }
        // In an active cluster other stores may have replicas that the search has not tried.
        guard rule.replica == .any,
            !(routing.isActive && (rule.isLastResort || refusal == .noLeader))
        else { return false }
        if sendsToLeader(handle, at: now, into: &effects) { return true }
        note(reply, handle, from: store)
        proceed(handle, with: reply.outcomes, at: now, into: &effects)
        return true
    }

    /// Sends the reads without their option; false if that excludes the leader, or there is none.
    mutating func sendsToLeader(
        _ handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) -> Bool {
        guard let exchange = requests[handle], let rule = exchange.reads.rule,
            rule.replica == .any, !rule.isLastResort
        else { return false }
        requests[handle]?.reads.requireLeader()
        requests[handle]?.retries.endRound()
        send(exchange.run.map(\.withTimestamp), of: handle, at: now, into: &effects)
        return true
    }

    /// Prepares a run that spans regions. Their closed versions differ, so only the leaders know a
    /// version that is recent in all of them.
    mutating func chooseReplicas(across run: [Command], of handle: CommandExchange.Handle) {
        guard case .transaction(let read) = run[0], read.suitsReplica else { return }
        requests[handle]?.run = run
        guard read.asOf == .latest, let rule = requests[handle]?.reads.rule, rule.replica == .any,
            !rule.isLastResort
        else { return }
        requests[handle]?.reads.requireLeader()
    }

    /// Sends reads that have found no leader to the replicas; false if that is not allowed.
    mutating func triesLastResort(
        _ handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) -> Bool {
        guard let exchange = requests[handle], exchange.parent == nil, exchange.job == nil,
            exchange.reads.rule == nil, !exchange.isExpired, !exchange.isCancelled,
            watches[exchange.context.exchange] == nil, !exchange.run.isEmpty,
            let rule = exchange.request.ruleOfLastResort
        else { return false }
        requests[handle]?.reads = ReadProgress(rule)
        requests[handle]?.beginRun(at: now.instant)
        send(exchange.run, of: handle, at: now, into: &effects)
        return true
    }
}

extension Outcome {
    /// The refusal of a replica that lacks the data or the role for a read.
    fileprivate var refusalOfReplica: Refusal? {
        guard case .refused(let refusal) = self else { return nil }
        switch refusal {
        case .replicaTooStale, .noLeader, .notFollower: return refusal
        default: return nil
        }
    }

    var isRefusedByReplica: Bool { refusalOfReplica != nil }
    var isLeaderless: Bool { if case .refused(.noLeader) = self { true } else { false } }
}
