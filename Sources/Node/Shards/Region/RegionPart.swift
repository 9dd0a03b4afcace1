/// The moments at which a region turns to its parts, and the one list of those parts.
///
/// A part implements the moments that it needs, beside its extension of `Region`.
internal import Base

protocol RegionPart {
    /// When the part wants `wake`, or at least the end of a turn.
    static func deadline(in region: inout Region) -> Instant?
    /// Called at the deadline of any part.
    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState)
    /// Called before the writes of the turn are proposed.
    static func endTurn(in region: inout Region, at now: Now, on shard: inout ShardState)
    /// Called after the writes of an entry have their answers.
    static func settle(
        _ entry: UInt64, isApplied: Bool, in region: inout Region, at now: Now,
        on shard: inout ShardState)
}

extension Region {
    /// - Parameter leads: false leaves out the parts of the `Leadership`.
    // Hot path: every turn and every entry. With calls in place of an array, the compiler knows
    // each part.
    @inline(__always)
    static func forEachPart(leads: Bool = true, _ visit: (any RegionPart.Type) -> Void) {
        visit(WaitingReads.self)
        if leads { visit(RecordedTime.self) }
        visit(Succession.self)
        if leads { visit(OracleClient.self) }
        if leads { visit(FeedPolls.self) }
        visit(Proposals.self)
        if leads { visit(WaitingFinishes.self) }
        if leads { visit(ExpiryRounds.self) }
        if leads { visit(VersionReads.self) }
        if leads { visit(Cleanup.self) }
        if leads { visit(SectionBuilder.self) }
        if leads { visit(PostponedWrites.self) }
        visit(Admission.self)
        visit(KeyLocks.self)
        visit(LockInheritance.self)
        if leads { visit(HandoverDraft.self) }
        if leads { visit(HandoverState.self) }
        if leads { visit(RangeIntent.self) }
        if leads { visit(SplitRequest.self) }
        if leads { visit(SplitPreparation.self) }
    }
}

extension RegionPart {
    static func deadline(in region: inout Region) -> Instant? { nil }
    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState) {}
    static func endTurn(in region: inout Region, at now: Now, on shard: inout ShardState) {}
    static func settle(
        _ entry: UInt64, isApplied: Bool, in region: inout Region, at now: Now,
        on shard: inout ShardState
    ) {}
}
