/// The scenario commands for placement. `set replicas 3` before `cluster` switches it on; `set
/// zones 2`, `set replace-after 20` (reports), `set outcomes-kept 300` and `set balance 1` may
/// follow. Stores and nodes have the same numbers if the spares join in their order.
///
///     await placed          until the operator has all answers and every region has its replicas
///     await admin           until the operator has all answers
///     join 4                the empty machine 4 joins
///     move a from 1 to 4    moves a replica of the region with a; `system` names region 1
///     await members of a    until that region commits its next membership
///     merge m               merges the regions at m. With `set merge-after 5` (reports) and `set
///                           balance 1`, splits count as automatic, and regions merge by themselves
///     await frozen a        until the region with a has committed its freeze
///     await regions 2       until so many regions are left, region 1 included
///     empty 2 / leave 2     the operator empties or removes store 2
///     lose 2                machine 2 stops, and its disk is gone
///     recover all           stops the machines that have a disk, and applies one plan to them
///     await step tombstone 2    until node 2 has done a `flush`, `tombstone`, `deletion` or
///                           `metadata` step of a destruction or erasure
///     await step snapshot 2     until node 2 has installed a snapshot
///     slow-host 300         each such step, and the state file, waits so long; 0: as before
///     compact 2             its engine drops the values that have expired
///     abandon               the operator repeats none of its requests
///     members / members a   a line for each region, or for that one
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Replication

extension World {
    /// Returns false for any other command.
    func playPlacement(_ verb: String, _ words: [String]) -> Bool {
        guard shape.placement != nil else { return false }
        let numbers = words.compactMap { UInt32($0) }
        let node = nodes.first { words.first == "\($0.id + 1)" }
        switch (verb, node) {
        case ("await", _) where words == ["placed"]:
            waitFor("placement") { admin.isIdle && misplacement == nil }
            if let misplacement { violate(.liveness, misplacement) }
        case ("await", _) where words == ["admin"]: waitFor("answer") { admin.isIdle }
        case ("await", _) where words.count == 3 && words[0] == "members":
            let group = region(named: words[2])
            let before = members.membership(of: group)
            waitFor("change") { members.membership(of: group) != before }
        case ("await", _) where words.count == 2 && words[0] == "frozen":
            let group = region(named: words[1])
            waitFor("freeze") {
                regions.current.contains { $0.route.region == group && $0.isFrozen }
            }
        case ("await", _) where words.first == "regions" && numbers.count == 1:
            waitFor("regions") { regions.current.count == numbers[0] }
        case ("merge", _) where words.count == 1: admin.add(.merge(border: border(words[0])))
        case ("join", let node?) where !node.hasStore: admin.join(node.id)
        case ("move", _) where numbers.count == 2:
            let (from, to) = (StoreID(numbers[0]), StoreID(numbers[1]))
            admin.add(.move(region(named: words[0]), from: from, to: to))
        case ("empty", _?): admin.add(.setEmptying(StoreID(numbers[0]), true))
        case ("leave", _?): admin.add(.remove(StoreID(numbers[0])))
        case ("lose", let node?): retire(node)
        case ("recover", _) where words == ["all"]: recoverSurvivors()
        case ("slow-host", _) where numbers.count == 1:
            recorder.hostDelay = numbers[0] == 0 ? nil : UInt64(numbers[0]) * 1_000_000
        case ("compact", let node?): compact(node)
        case ("abandon", _): admin.abandon()
        case ("members", _) where words.count == 1:
            let group = region(named: words[0])
            for region in regions.current where region.route.region == group {
                record(shownMembers(of: region))
            }
        case ("members", _): for region in regions.current { record(shownMembers(of: region)) }
        default: return false
        }
        return true
    }

    private func shownMembers(of region: RegionDescriptor) -> String {
        let membership = members.membership(of: region.route.region) ?? Membership()
        let stores = membership.everyone.sorted { $0.store < $1.store }.map {
            "\($0.store)" + (membership.isVoter($0) ? "" : " (learner)")
        }
        let keys = region.isSystem ? "(system)" : region.rawRange.shown
        return "region \(region.route.region) \(keys) is on " + stores.joined(separator: " ")
    }

    /// Waits until every region has its replicas, and runs the checkers.
    func finishPlacementScenario() {
        func hasSettled() -> Bool {
            clients.areDone && versioned.isIdle && admin.isIdle && locks.count == 0
                && regions.closedRangeCount == 0 && operation.askedInRegions.isEmpty
                && nodes.allSatisfy(\.isIdle) && hasConverged
        }
        waitFor("rest", hasSettled)
        checkCleanup()
        checkPlacementRests()
        waitFor("rest", hasSettled)
        if hasSettled() {
            checkCopies()
        } else {
            violate(.liveness, "the regions do not converge: \(unfinishedWork)")
        }
        report(checkHistory() + checkVersions())
    }
}
