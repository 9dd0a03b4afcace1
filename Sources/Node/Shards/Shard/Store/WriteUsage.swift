/// The memory and the disk space that writes in progress use. All cores of a store share one limit
/// of each, so a shard tells the others when its usage has changed noticeably.
///
/// Equal shares for the cores would refuse writes of a busy region while the store has room. The
/// price is that each core can exceed a limit by one turn of its loop.
internal import Base

struct WriteUsage: Equatable, Sendable {
    /// The bytes that are not applied yet.
    var backlogBytes = 0
    /// The part of the backlog that is committed and waits only for the local disk.
    var applyingBytes = 0
    /// The bytes that the commits of locked transactions will write, as of the last disk check.
    var reservedBytes = 0
    /// `CoreWork.heldBytes`, which belongs to no region.
    var heldBytes = 0

    static func + (a: Self, b: Self) -> Self {
        Self(
            backlogBytes: a.backlogBytes + b.backlogBytes,
            applyingBytes: a.applyingBytes + b.applyingBytes,
            reservedBytes: a.reservedBytes + b.reservedBytes, heldBytes: a.heldBytes + b.heldBytes)
    }

    static func - (a: Self, b: Self) -> Self {
        Self(
            backlogBytes: a.backlogBytes - b.backlogBytes,
            applyingBytes: a.applyingBytes - b.applyingBytes,
            reservedBytes: a.reservedBytes - b.reservedBytes, heldBytes: a.heldBytes - b.heldBytes)
    }
}

/// What a shard has told the other cores, and what it has heard from them.
struct SharedUsage: Sendable {
    /// The sum of the other cores.
    var others = WriteUsage()
    private var told = WriteUsage()
    /// `DiskGuard.admittedBytes` at the last message.
    private var admittedTold = 0
    private var reservedBytes = 0

    /// A new measurement of the disk includes everything that was admitted before.
    mutating func diskWasMeasured(reservedBytes: Int) {
        admittedTold = 0
        self.reservedBytes = reservedBytes
    }

    /// Returns the message for the other cores, if the change has reached `step` bytes.
    mutating func message(
        of usage: WriteUsage, heldBytes: Int, admittedBytes: Int, step: Int
    ) -> ShardMessage.Content? {
        // Whole steps only, so that a few small writes cause no message.
        let held = heldBytes - heldBytes % Limits.usageStepBytes
        let usage = usage + WriteUsage(reservedBytes: reservedBytes, heldBytes: held)
        let (change, admitted) = (usage - told, admittedBytes - admittedTold)
        let largest = max(
            abs(change.backlogBytes), abs(change.applyingBytes), abs(change.reservedBytes),
            abs(change.heldBytes), admitted)
        guard largest >= step || usage != told && usage == WriteUsage() else { return nil }
        (told, admittedTold) = (usage, admittedBytes)
        return .usage(change: change, admittedBytes: admitted)
    }
}
