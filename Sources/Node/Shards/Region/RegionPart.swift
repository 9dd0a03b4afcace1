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
    // Hot path: every turn and every entry. With calls in place of an array, the compiler knows
    // each part.
    @inline(__always)
    static func forEachPart(_ visit: (any RegionPart.Type) -> Void) {
        visit(WaitingReads.self)
        visit(RecordedTime.self)
        visit(Succession.self)
        visit(OracleClient.self)
        visit(FeedPolls.self)
        visit(Proposals.self)
        visit(WaitingFinishes.self)
        visit(ExpiryRounds.self)
        visit(VersionReads.self)
        visit(Cleanup.self)
        visit(Admission.self)
        visit(KeyLocks.self)
        visit(HandoverState.self)
        visit(RangeIntent.self)
        visit(SplitRequest.self)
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
