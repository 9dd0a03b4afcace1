/// The rows that queries have counted in some ranges, as lower bounds for the cost of a scan there.
///
/// A scan becomes cheaper in only two ways: the cleanup removes records, or a `DeletedRun` covers
/// them. So this cache is a part of `DeletedRuns`, which learns of both.
internal import Base

package struct RowFloor: Hashable, Sendable {
    /// A large row counts once, because any write may make it small.
    package let rowCount: Int
    /// The version at which the rows had values.
    package let version: UInt64

    package init(rowCount: Int, version: UInt64) {
        self.rowCount = rowCount
        self.version = version
    }
}

struct RowFloors: Sendable {
    private var floors: [KeyRange: (floor: RowFloor, removedBefore: Int)] = [:]
    /// The removed versions in all ranges. Each of them lowers every floor.
    private var removedCount = 0

    /// The ranges that are remembered: about 10 MiB with the longest keys.
    private static let countMax = 1_024

    var isEmpty: Bool { floors.isEmpty }

    subscript(stored: KeyRange) -> RowFloor? {
        floors[stored].map { floor, removedBefore in
            let rowCount = floor.rowCount - (removedCount - removedBefore)
            return RowFloor(rowCount: max(0, rowCount), version: floor.version)
        }
    }

    mutating func set(_ floor: RowFloor, of stored: KeyRange) {
        if floors.count >= Self.countMax { floors.removeAll() }
        floors[stored] = (floor, removedCount)
    }

    /// - Parameter batch: nil for a write that may change any key.
    mutating func lower(by batch: WriteBatch?) {
        guard let batch else { return floors.removeAll() }
        for operation in batch.operations where operation.kind != .put && operation.family == .raw {
            guard operation.kind == .delete else { return floors.removeAll() }
            if batch.arena[operation.key].first == VersionGroup.prefix { removedCount += 1 }
        }
    }
}
