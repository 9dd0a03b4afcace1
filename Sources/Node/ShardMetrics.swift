/// The metrics of a shard.
internal import Base
internal import Raft
internal import Regions
internal import Storage
package import Telemetry

extension Shard {
    package func measure(into scrape: inout Scrape) {
        for operation in ShardCounters.Operation.allCases {
            for result in ShardCounters.Result.allCases {
                scrape.add(
                    .operationsDone, state.counters[operation, result],
                    ["raw", operation.rawValue, result.rawValue])
            }
        }
        measureReplica(into: &scrape)
        scrape.add(.unsyncedBytes, UInt64(region.unappliedBytes + region.nextBatch.byteCount))
        scrape.add(.coldReads, state.counters.readsCold)
        scrape.add(.readsWaiting, UInt64(state.reads.count))
        scrape.add(.latchWaits, state.counters.latchWaits)
        scrape.add(.lockWaits, state.counters.lockWaits)
        scrape.add(.locks, UInt64(region.locks.count))
        scrape.add(.versionsCollected, state.counters.versionsCollected)
        scrape.add(.versionsExpired, state.counters.versionsExpired)
        scrape.add(.transactionConflicts, state.counters.conflicts)
        scrape.add(.transactionReplays, state.counters.replays)
        scrape.add(.writesWaiting, UInt64(state.latches.queuedCount + region.ranges.queuedCount))
        scrape.add(.readErrors, state.counters.readErrors)
        for resource in Refusal.Resource.allCases {
            scrape.add(.overloaded, state.counters.overloads[resource] ?? 0, [resource.label])
        }
    }

    private func measureReplica(into scrape: inout Scrape) {
        for role in Role.allCases {
            scrape.add(.groups, region.replica?.raft.role == role ? 1 : 0, [role.rawValue])
        }
        scrape.add(.leaderChanges, state.counters.leaderChanges)
        scrape.add(.leadsOffered, state.counters.leadsOffered)
        scrape.add(.diskSlow, region.preference.isSlow ? 1 : 0)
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
        guard let replica = region.replica else { return }
        let trail = replica.raft.trail
        scrape.add(.raftTerm, replica.raft.term)
        if replica.raft.role == .leader {
            let own = trail.lastIndex - min(replica.raft.durable, trail.lastIndex)
            scrape.add(.logLag, own, ["\(replica.raft.id.store)"])
        }
        for follower in replica.raft.followers {
            let lag = trail.lastIndex - min(follower.match, trail.lastIndex)
            scrape.add(.logLag, lag, ["\(follower.id.store)"])
        }
        scrape.add(.logEntries, trail.lastIndex - trail.base.index)
        scrape.add(.unappliedEntries, trail.lastIndex - replica.applied)
    }
}
