/// A shard's part in the `ClusterHealth`: the copies of the regions that it leads, and its disk.
package import Base
internal import Messages
package import Placement
internal import Raft
internal import RegionPlanning
package import Replication
internal import Telemetry

extension Shard {
    /// Returns nil while the disk of the store hangs. It wakes no region.
    package func countCopies(_ question: CopyQuestion, at now: Instant) -> CopyCount? {
        guard !placement.isDiskHung, state.failure == nil else { return nil }
        var copies = CopyCount()
        copies.leaderZone = state.store.demands.leaderZone
        if let seat = placement.seat, let members = groupStatus?.membership.voters.ids.count {
            copies.protection.goal = seat.director.copyGoal(members: members)
        }
        for slot in table.regions.indices where table.regions[slot].status.isServing {
            guard let raft = table.regions[slot].replica?.raft else { continue }
            if state.store.demands.isOutsideLeaderZone { copies.leadersOutsideZone += 1 }
            var good = raft.followers.filter { raft.keepsUp($0, at: now) }.map(\.id)
            if !table.regions[slot].preference.hasNoRoom { good.append(raft.id) }
            copies.add(
                table.regions[slot].descriptor.range, raft.membership, ledBy: raft.id.store,
                without: question.brokenLinks, levels: question.levels
            ) {
                good.contains($0) && !question.absent.contains($0.store)
            }
        }
        return copies
    }

    /// Only the shard of core 0 knows it.
    package func health(by copies: CopyCount, planned: (spare: Int, lacking: Int)?) -> ClusterHealth
    {
        let system = clusterState?.system ?? groupStatus?.membership ?? Membership()
        var copies = copies
        copies.protection.exceededQuotas = placement.quotas.notice.exceeded.count
        return ClusterHealth(copies, system: system.voters, planned: planned)
    }

    /// Only the shard of core 0 knows it.
    package func linkReport(with roundTrips: [StoreID: Duration]) -> LinkReport {
        var report = LinkReport()
        (report.majorityRoundTrip, report.isSlow) = (links.mean, links.isMostlySlow)
        report.roundTrips = roundTrips
        return report
    }

    /// The setting, as the shard of core 0 has last read it.
    package var spreadBy: [String] { placement.followed.spreadBy }

    /// Whether all stores understand the messages of this release.
    package var hasFinishedUpgrade: Bool { placement.upgrade.isFinished }

    /// The other members of the local regions. Only the shard of core 0 knows them.
    package var neighbours: [StoreID] {
        let members =
            isPlaced ? directory.neighbours : groupStatus?.membership.everyone.map(\.store)
        return members?.filter { $0 != ownStore } ?? []
    }

    /// The store to which requests for region 1 go; nil if none is known to lead it.
    package var firstLeader: StoreID? {
        groupStatus?.leader?.store ?? (isPlaced ? placement.contact.leader : nil)
    }

    /// Whether that store leads a local region.
    package func follows(_ store: StoreID) -> Bool {
        state.isSplit ? directory.leaderCounts[store] ?? 0 > 0 : firstLeader == store
    }

    /// The leader of region 1 reports the metrics of the whole cluster.
    func measureCluster(into scrape: inout Scrape) {
        guard let copies = placement.seat?.copies else { return }
        measureQuotas(into: &scrape)
        state.catalog.measure(into: &scrape)
        let gauges = isPlaced ? placement.seat?.director.gauges : nil
        gauges?.measure(into: &scrape)
        let planned = gauges.map { ($0.toleratedFailures, $0.regionsLackingReplicas) }
        let health = health(by: copies, planned: planned)
        scrape.add(.regionsLackingReplicas, UInt64(health.regionsLackingReplicas))
        scrape.add(.toleratedFailures, health.toleratedFailures, over: 1)
        scrape.add(.brokenLinks, UInt64(copies.brokenLinks.count))
        scrape.add(.restartProblems, UInt64(copies.restartProblems.count))
        let survival = Survival(health)
        for domain in survival.otherDomains where domain.isMeantToFail {
            guard let mayFail = domain.mayFail else { continue }
            scrape.add(.domainMayFail, mayFail ? 1 : 0, [domain.label, domain.name])
        }
        for zone in survival.zones {
            if let mayFail = zone.mayFail { scrape.add(.zoneMayFail, mayFail ? 1 : 0, [zone.name]) }
        }
        if let archive = copies.protection.archive { Self.measure(archive, into: &scrape) }
    }

    private static func measure(_ archive: ArchiveReport, into scrape: inout Scrape) {
        for state in ArchiveReport.State.allCases {
            scrape.add(.archiveState, state == archive.state ? 1 : 0, [state.rawValue])
        }
        if let age = archive.restorable?.age {
            scrape.add(.archiveAge, UInt64(clamping: age.components.seconds))
        }
        if let isEncrypted = archive.writer.isEncrypted {
            scrape.add(.archiveEncrypted, isEncrypted ? 1 : 0)
        }
    }

    /// Makes a store with a hung disk look stopped, so that it gets no clients and is replaced.
    // Hot path: the end of every turn, as far as the guard.
    mutating func followDisk() {
        let isHung = state.syncPace.isHung || rounds.isDiskHung
        guard isHung != placement.isDiskHung else { return }
        placement.isDiskHung = isHung
        state.tellGateways(.hungDisk(isHung))
        let warning = "a sync of the log does not end, so this store counts as down; see dmesg"
        state.tellHost(
            .note(
                isHung
                    ? PlacementNote("disk_hung", warning, isWarning: true)
                    : PlacementNote("disk_answers", "the disk of the log answers again")))
    }
}
