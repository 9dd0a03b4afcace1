/// Finds the keys under which encoded writes store a value, for quotas.
package import Base
package import Storage

extension StepDecision {
    /// Examines the values of a prewrite, which may be in its lock.
    package func firstOfStoredKeys<Found>(_ examine: (Key, _ valueBytes: Int) -> Found?) -> Found? {
        guard let intents, intents.areInLock else { return batch.firstOfStoredKeys(examine) }
        return intents.writes.firstOfStoredKeys(examine)
    }
}

extension WriteBatch {
    /// The first result for a versioned key that gets a value, as a version or as an intent.
    package func firstOfStoredKeys<Found>(_ examine: (Key, _ valueBytes: Int) -> Found?) -> Found? {
        var user = Key.least
        for operation in operations where operation.kind == .put {
            guard arena[operation.key].first == VersionedSpace.prefix,
                Self.hasValue(arena[operation.value])
            else { continue }
            let group = arena[operation.key].dropLast(VersionGroup.orderCount)
            do {
                try group.withUnsafeBytes { try VersionedSpace.decode($0, into: &user.bytes) }
            } catch {
                invariant(false, "a decision has only keys that it has encoded: \(error)")
            }
            if let found = examine(user, operation.value.count) { return found }
        }
        return nil
    }

    private static let deletions = [
        VersionRecord.deletion, VersionRecord.expiry, Intent.encode(.delete),
    ]

    private static func hasValue(_ record: ArraySlice<UInt8>) -> Bool {
        !deletions.contains { $0[...] == record }
    }
}
