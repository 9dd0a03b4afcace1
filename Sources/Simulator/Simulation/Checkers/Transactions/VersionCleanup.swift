/// The cleanup of old versions changes no read at the safe point or above, the safe point never
/// goes back, and a version that a client has read remains readable for the promised time.
internal import Base

package struct VersionCleanup {
    let history: VersionedHistory
    let historyKept: Duration

    package func violations() -> [Violation] { inLog() + refusedTooEarly() }

    private func violation(_ message: String) -> Violation {
        Violation(checker: .versionCleanup, message: message)
    }

    private func inLog() -> [Violation] {
        var all: [Key: [VersionedChange.Write]] = [:]
        var left: [Key: [VersionedChange.Write]] = [:]
        var safePoints: [UInt64: UInt64] = [:]
        var found: [Violation] = []
        for change in history.changes {
            var safePoint = safePoints[change.region] ?? 0
            defer { safePoints[change.region] = safePoint }
            for write in change.writes {
                if write.version <= safePoint {
                    found.append(violation("\(write.key.shown) was committed below the safe point"))
                }
                all[write.key, default: []].append(write)
                left[write.key, default: []].append(write)
            }
            if let next = change.safePoint {
                if next < safePoint {
                    found.append(violation("the safe point went back to \(next) from \(safePoint)"))
                }
                safePoint = next
            }
            for removal in change.removals {
                left[removal.key]?.removeAll { $0.version == removal.version }
            }
            for key in Set(change.removals.map(\.key)).sorted() {
                let versions = (all[key] ?? []).map(\.version).filter { $0 > safePoint }
                for version in [safePoint] + versions {
                    let before = Self.entry(all[key], at: version)
                    let after = Self.entry(left[key], at: version)
                    guard before != after else { continue }
                    found.append(
                        violation(
                            "cleanup has changed \(key.shown) at version \(version) from "
                                + "\(before?.value.shownValue ?? "nothing") to "
                                + "\(after?.value.shownValue ?? "nothing"); the safe point is "
                                + "\(safePoint)"))
                }
            }
        }
        return found
    }

    private static func entry(
        _ writes: [VersionedChange.Write]?, at version: UInt64
    ) -> VersionedEntry? {
        writes?.last { $0.version <= version }?.entry(at: version)
    }

    /// Monotonic clocks differ by a fifth at most.
    private static let share = (4, 5)
    /// Half a day: an older version is no longer held, and a group's time may jump when it begins.
    private static let heldMilliseconds: UInt64 = 43_200_000
    /// The inverse of the share of a hold that is left after the last page of its scan.
    private static let releasedShare = 20

    /// Whether the scan of this page may have ended, which shortens the holds of all its pages.
    private func isReleased(_ page: VersionedCall, at now: Instant, after rest: Duration) -> Bool {
        guard let owner = page.cursorOwner else { return false }
        return history.calls.contains { last in
            guard last.cursorOwner == owner, last.request.version == page.request.version,
                page.answeredAt <= last.askedAt, last.askedAt + rest <= now
            else { return false }
            if case .refused? = last.reply { return false }
            // A page whose response was lost may have been the last one.
            guard case .done(_, _, let results)? = last.reply else { return true }
            if case .page(_, goesOn: false)? = results.first { return true }
            return false
        }
    }

    private func refusedTooEarly() -> [Violation] {
        let kept = historyKept * Self.share.0 / Self.share.1
        let leaderWait = Limits.leaderWait * Self.share.0 / Self.share.1
        let newest = history.changes.compactMap(\.safePoint).max() ?? 0
        return history.calls.compactMap { call in
            guard let version = call.request.version,
                case .refused("snapshot_expired")? = call.reply,
                newest >> 18 < version >> 18 + Self.heldMilliseconds
            else { return nil }
            let isHeld = history.calls.contains { use in
                guard use.request.version == version, case .done(_, _, let results)? = use.reply
                else { return false }
                // The last page of a scan releases its version.
                if case .page(_, goesOn: false)? = results.first { return false }
                // Only a leader holds a version. A read that has found none is served by a replica.
                guard use.request.option == nil, use.answeredAt < use.askedAt + leaderWait else {
                    return false
                }
                return use.answeredAt <= call.askedAt && call.answeredAt < use.askedAt + kept
                    && !isReleased(use, at: call.answeredAt, after: kept / Self.releasedShare)
            }
            guard isHeld else { return nil }
            return violation(
                "\(call.request.shown) was refused, less than \(kept) after version \(version) was "
                    + "read")
        }
    }
}
