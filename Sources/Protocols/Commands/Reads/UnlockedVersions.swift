/// Proves from the data of one store that no region has locks of old transactions.
///
/// A region's safe point stays below its locks, and every lock exists before its transaction gets
/// a version. So a safe point above that version shows that the region has finished its part. That
/// remains true however far this store lags in the region, unlike the absence of a lock.
package import Base
internal import Replication
package import Storage
package import Transactions

extension GarbageSearch {
    /// One step over the versions or the outcomes of the scope.
    func run(
        from start: Cursor, over view: any EngineView, _ isWanted: () -> Bool
    ) throws(StorageError) -> Finding {
        guard let ages = scope.outcomes else {
            let index = try stepOverChanges(from: start, over: view)
            guard index.next == nil else { return index }
            var finding = try step(from: start, over: view, isWanted: isWanted)
            finding.keys += index.keys
            finding.latest = max(finding.latest, index.latest)
            return finding
        }
        let search = OutcomeSearch(
            safePoint: safePoint, ages: ages, scope: scope, hasSettings: records == .first)
        return try search.step(from: start, over: view, isWanted: isWanted) {
            () throws(StorageError) in
            max(scope.unlockedBelow, try UnlockedVersions.limit(besides: scope.keys, in: view))
        }
    }
}

package enum UnlockedVersions {
    /// No lock is left of a transaction with a lower version, outside of the region that asks.
    /// - Returns: zero if the store lacks a region, or the proof of one.
    package static func limit(
        besides own: KeyRange, in view: any EngineView
    ) throws(StorageError) -> Timestamp {
        guard own != .all else { return .newest }
        var proofs = [(keys: own, version: Timestamp.newest)]
        for region in try RegionDescriptor.all(in: view) {
            let keys = region.versionedRange
            guard !keys.isEmpty, keys != own else { continue }
            let found = try view.get(.raw, region.route.region.records.safePoint, tier: .disk)
            // A snapshot replaces the data first, and then the descriptor.
            guard let version = try SafePoint.read(found, ofKeysFrom: keys.start) else {
                return .zero
            }
            proofs.append((keys, version))
        }
        var next: Key? = .least
        for proof in proofs.sorted(by: { $0.keys.start < $1.keys.start }) {
            guard proof.keys.start == next else { return .zero }
            next = proof.keys.end
        }
        return next == nil ? proofs.map(\.version).min() ?? .zero : .zero
    }
}
