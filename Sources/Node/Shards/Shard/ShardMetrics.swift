/// The metrics of a shard.
internal import Base
internal import Commands
internal import Messages
internal import Placement
internal import Raft
internal import Replication
internal import Storage
package import Telemetry

extension Shard {
    /// By how much the cleanup is behind, in the slowest region that this shard leads.
    package var cleanupLag: Duration { table.regions.lazy.map(\.cleanupLag).max() ?? .zero }

    package func measure(into scrape: inout Scrape) {
        for operation in ShardCounters.Operation.allCases {
            for result in ShardCounters.Result.allCases {
                for space in KeySpace.allCases {
                    scrape.add(
                        .operationsDone, state.counters[operation, result, in: space],
                        [space.rawValue, operation.rawValue, result.rawValue])
                }
            }
        }
        if isCoordinator { access.measure(into: &scrape) }
        measureReplica(into: &scrape)
        measureRegions(into: &scrape)
        scrape.add(.coldReads, state.counters.readsCold)
        scrape.add(.readsWaiting, UInt64(state.reads.count))
        scrape.add(.latchWaits, state.counters.latchWaits)
        scrape.add(.lockWaits, state.counters.lockWaits)
        scrape.add(.locks, UInt64(table.regions.reduce(0) { $0 + $1.admission.locks.count }))
        scrape.add(.versionsCollected, state.counters.versionsCollected)
        scrape.add(.cleanupLag, UInt64(cleanupLag.components.seconds), ["\(state.address.core)"])
        scrape.add(.versionsExpired, state.counters.versionsExpired)
        scrape.add(.watchReads, state.counters.changePages.fromIndex, ["index"])
        scrape.add(.watchReads, state.counters.changePages.fromScan, ["scan"])
        scrape.add(.transactionConflicts, state.counters.conflicts)
        scrape.add(.transactionReplays, state.counters.replays)
        scrape.add(.writesWaiting, UInt64(state.work.latches.queuedCount))
        scrape.add(.readErrors, state.counters.readErrors)
        for resource in Refusal.Resource.allCases {
            // Resources with the same label add up.
            scrape.add(.overloaded, state.counters.overloads[resource] ?? 0, [resource.label])
        }
    }

    private func measureReplica(into scrape: inout Scrape) {
        scrape.add(.regionSplits, state.counters.splits)
        scrape.add(.replicasDestroyed, state.counters.replicasDestroyed)
        scrape.add(.regionLookups, state.counters.regionLookups)
        measureCluster(into: &scrape)
        scrape.add(.leadersBalanced, state.counters.leadersBalanced)
        scrape.add(.leaderChanges, state.counters.leaderChanges)
        scrape.add(.leadsOffered, state.counters.leadsOffered)
        scrape.add(.linksSlow, placement.followed.hasSlowLinks ? 1 : 0)
        scrape.add(.diskSlow, isCoordinator && first.preference.isSlow ? 1 : 0)
        scrape.add(.appendsWithoutRoom, state.counters.appendsWithoutRoom)
        scrape.add(.raftReads, state.counters.leaseReads, ["lease"])
        scrape.add(.raftReads, state.counters.indexReads, ["index"])
        scrape.add(.raftReads, state.counters.staleReads, ["stale"])
        scrape.add(.staleReadsRefused, state.counters.staleRefusals)
        scrape.add(.readsExpired, state.counters.expiredReads)
        scrape.add(.batchWait, state.counters.batchWait)
        scrape.add(.proposalDuration, state.counters.proposalDuration)
        scrape.add(.commitDuration, state.counters.commitDuration)
        scrape.add(.proposalWrites, state.counters.proposalWrites)
    }

    /// Reports the highest term and the sums of all other values, without a label per region.
    private func measureRegions(into scrape: inout Scrape) {
        var roles: [Role: UInt64] = [:]
        var lags: [StoreID: UInt64] = [:]
        var (term, entries, unapplied): (Term, UInt64, UInt64) = (0, 0, 0)
        var (unsyncedBytes, waiting, leaderless) = (0, 0, 0)
        for region in table.regions where region.descriptor.isInitialized {
            guard let replica = region.replica else { continue }
            let (raft, last) = (replica.raft, replica.raft.trail.lastIndex)
            roles[raft.role, default: 0] += 1
            if raft.leader == nil { leaderless += 1 }
            term = max(term, raft.term)
            entries += last - raft.trail.base.index
            unapplied += last - replica.applied
            unsyncedBytes += region.proposals.bytesInFlight + region.proposals.nextByteCount
            waiting += region.admission.queuedCount
            guard raft.role == .leader else { continue }
            lags[raft.id.store, default: 0] += last - min(raft.durable, last)
            for follower in raft.followers {
                lags[follower.id.store, default: 0] += last - min(follower.match, last)
            }
        }
        for role in Role.allCases { scrape.add(.groups, roles[role] ?? 0, [role.rawValue]) }
        scrape.add(.coreLeaders, roles[.leader] ?? 0, ["\(state.address.core)"])
        scrape.add(.leaderlessRegions, UInt64(leaderless))
        scrape.add(.regionVisits, state.counters.regionVisits)
        scrape.add(.unsyncedBytes, UInt64(unsyncedBytes))
        scrape.add(.writesWaiting, UInt64(waiting))
        guard emptyReplica != nil else { return }
        // A scrape adds up the cores, so one of them reports the highest term.
        if isCoordinator { scrape.add(.raftTerm, max(term, rounds.term)) }
        for (store, lag) in lags.sorted(by: { $0.key < $1.key }) {
            scrape.add(.logLag, lag, ["\(store)"])
        }
        scrape.add(.logEntries, entries)
        scrape.add(.unappliedEntries, unapplied)
    }
}
