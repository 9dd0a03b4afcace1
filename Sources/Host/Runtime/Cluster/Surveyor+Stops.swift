/// Decides whether a store may stop, also while others ask the same about other stores.
///
/// History of a mere check: (1) two operators each ask about another store, (2) both stops are safe
/// alone, (3) both stores stop, and a region has no majority.
///
/// So the store is first told that it may be about to stop, which it reports in every survey, and
/// only a later survey decides. Of two such checks, at least one sees the store of the other. The
/// notice is in the memory of the store itself, because it is needless once that store is silent or
/// has restarted.
internal import API
internal import Base
internal import Placement
internal import Replication

extension Surveyor {
    func approveStop(
        of store: StoreID, with report: StoresReport, _ reply: @escaping ClusterReader.Reply
    ) {
        // This first check keeps a stop that has to wait anyway from delaying others.
        check(store, report, examiningFiles: true, reply) { [self] report in
            guard isUpgraded, report.health?.copies.hasAnswered(store) == true else {
                return reply(.success(.stores(report)))
            }
            let deadline = Clocks.monotonic() + StopNotice.proposed.lifetime
            tell(store, .proposed, by: deadline, reply) { [self] in
                check(store, report, examiningFiles: false, reply) { [self] report in
                    tell(store, .approved, by: deadline, reply) { reply(.success(.stores(report))) }
                }
            }
        }
    }

    /// Lets the surveys find that this store is about to stop. No notice shortens an earlier one.
    func note(_ notice: StopNotice) {
        stopsUntil = max(stopsUntil, Clocks.monotonic() + notice.lifetime)
    }

    func callOffStop() { stopsUntil = .origin }

    /// Replies with the objection, or else continues.
    private func check(
        _ store: StoreID, _ report: StoresReport, examiningFiles: Bool,
        _ reply: @escaping ClusterReader.Reply,
        then next: @escaping @Sendable (StoresReport) -> Void
    ) {
        addHealth(to: report, examiningFiles: examiningFiles) { report in
            guard let objection = report.health?.objection(toStopping: store) else {
                return next(report)
            }
            reply(.failure(Problem(.storeNeeded, objection)))
        }
    }

    /// Continues if the store has confirmed the notice in time, and else replies with a refusal.
    private func tell(
        _ store: StoreID, _ notice: StopNotice, by deadline: Instant,
        _ reply: @escaping ClusterReader.Reply, then next: @escaping @Sendable () -> Void
    ) {
        do throws(Problem) {
            try checkRoom()
        } catch {
            return reply(.failure(error))
        }
        let isOwn = store == reader.own
        begin(.stop(notice), among: [store], includingOwn: isOwn, wait: Limits.healthSurveyWait) {
            if $0.isComplete, Clocks.monotonic() < deadline { return next() }
            let text = "Store \(store) has not confirmed in time that it will stop. Ask again."
            reply(.failure(Problem(.storeNeeded, text)))
        }
    }
}
