/// Leak detection for tests and the simulator: an idle shard must hold no resources.
internal import Base
internal import DequeModule
internal import Storage

extension Shard {
    /// Describes one resource that is still held; nil if there is none.
    package var heldResource: String? {
        if !state.requests.isEmpty { return "\(state.requests.count) requests" }
        if !state.writes.isEmpty { return "\(state.writes.count) writes" }
        // The leader starts searches for old and expired versions by itself; no client waits.
        let clientReads = state.reads.handles.count { handle in
            switch state.reads[handle] {
            case .collect?, .expire?, .locks?: false
            default: true
            }
        }
        if clientReads > 0 { return "\(clientReads) reads" }
        if rounds.removal != nil || !state.drains.isEmpty { return "a change of the stores" }
        for region in table.regions {
            if let held = heldResource(of: region) { return held }
        }
        return state.latches.areFree ? nil : "a latch"
    }

    private func heldResource(of region: Region) -> String? {
        if region.splitRequest != nil { return "a split" }
        if !region.proposals.isEmpty || region.hasNext { return "writes that are not applied" }
        if !region.indexReads.isEmpty {
            return "\(region.indexReads.count) reads that wait for an index"
        }
        if region.waitingForData.contains(where: { state.requests.contains($0.handle) }) {
            return "reads that wait for the data"
        }
        if region.changeUnderWay != nil { return "a change of the group" }
        if !region.ranges.isIdle { return "a closed range" }
        if !region.gate.isEmpty { return "a place in the gate of transactions" }
        if !region.locks.isEmpty { return "\(region.locks.count) locks" }
        return nil
    }

    /// Whether a region changes its members or its leader, perhaps by its own decision.
    package var isChanging: Bool { table.regions.contains { $0.changeUnderWay != nil } }

    /// Whether writes are decided and in no entry yet.
    package var hasUnproposed: Bool { table.regions.contains(where: \.hasNext) }
}
