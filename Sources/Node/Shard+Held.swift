/// Leak detection for tests and the simulator: an idle shard must hold no resources.
internal import Base
internal import DequeModule
internal import Storage

extension Shard {
    /// Describes one resource that is still held; nil if there is none.
    package var heldResource: String? {
        if !state.requests.isEmpty { return "\(state.requests.count) requests" }
        if !state.writes.isEmpty { return "\(state.writes.count) writes" }
        // The leader starts a search for old versions by itself; no client waits for it.
        let clientReads = state.reads.handles.count { handle in
            if case .collect? = state.reads[handle] { false } else { true }
        }
        if clientReads > 0 { return "\(clientReads) reads" }
        if !region.proposals.isEmpty || region.hasNext { return "writes that are not applied" }
        if !region.indexReads.isEmpty {
            return "\(region.indexReads.count) reads that wait for an index"
        }
        if region.waitingForData.contains(where: { state.requests.contains($0.handle) }) {
            return "reads that wait for the data"
        }
        if region.changeUnderWay != nil { return "a change of the group" }
        if !region.ranges.isIdle { return "a closed range" }
        if !state.latches.areFree { return "a latch" }
        if !region.locks.isEmpty { return "\(region.locks.count) locks" }
        return nil
    }

    /// Whether writes are decided and in no entry yet.
    package var hasUnproposed: Bool { region.hasNext }
}
