/// The log entries that freeze a region for a merge, and thaw it if the merge is cancelled.
///
/// Each writes only a descriptor with the next epoch. So a freeze travels with snapshots, survives
/// restarts and reaches the map like a split, and an epoch names one freeze. No entry changes the
/// data of a frozen region.
internal import Base
package import Storage

extension RegionDescriptor {
    package var isFrozen: Bool { frozenIn > 0 }

    /// The descriptor after a freeze by the director of that term.
    package func frozen(in term: UInt64) -> RegionDescriptor {
        var next = self
        (next.route.epoch, next.frozenIn) = (route.epoch + 1, term)
        return next
    }

    package var thawed: RegionDescriptor { frozen(in: 0) }

    /// What the data has of a source from the write that gives its keys to the merged region until
    /// its destruction. No log has this descriptor.
    package var dissolved: RegionDescriptor { frozen(in: .max) }
    package var isDissolved: Bool { frozenIn == .max }

    /// The command that gives the region this descriptor.
    package var command: WriteBatch {
        var batch = WriteBatch()
        batch.put(.meta, Self.key(of: route.region), encoded)
        return batch
    }

    /// Follows a command of this region, if it is a freeze or a thaw.
    // Hot path: every entry. An ordinary command fails the test of the family.
    mutating func followFreeze(in command: WriteBatch) throws(DecodeError) {
        guard command.operations.first?.family == .meta, command.count == 1,
            let next = try Self.written(by: command)
        else { return }
        guard next.route == thawed.route, next.range == range, next.isFrozen != isFrozen else {
            throw DecodeError(expected: "a freeze or a thaw of \(route)", offset: 0)
        }
        self = next
    }
}
