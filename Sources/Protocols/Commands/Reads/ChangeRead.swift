/// The read of a page of changes, as a reader thread or an event loop carries it out.
internal import Base
internal import Storage
package import Transactions

package struct ChangeRead: Hashable, Sendable {
    private let query: ChangeQuery
    private let limits: FeedLimits
    private let checks: ChangeSearch.Checks
    private let known: ScannedChanges?

    package init(
        _ query: ChangeQuery, after known: ScannedChanges?, limits: FeedLimits,
        checks: ChangeSearch.Checks
    ) {
        self.known = known
        self.query = query
        self.limits = limits
        self.checks = checks
    }

    /// - Returns: nil if memory does not have the page.
    func run(
        on view: any EngineView, of records: RegionRecords, tier: ReadTier, _ isWanted: () -> Bool
    ) throws(StorageError) -> Outcome? {
        let finding = withoutActuallyEscaping(isWanted) { isWanted in
            Result { () throws(StorageError) in
                let reader = VersionReader(
                    view, at: query.through, wall: query.through.wall, tier: tier, records: records,
                    isWanted: isWanted)
                return try ChangeSearch(query, with: reader, limits: limits, checks: checks)
                    .run(after: known)
            }
        }
        switch try finding.get() {
        case .page(let page): return .feed(.page(page))
        case .lost(let oldest): return .refused(.versionExpired(oldest: oldest.rawValue))
        case .notCached: return nil
        case .unwanted: return .refused(.deadlineExceeded)
        }
    }
}
