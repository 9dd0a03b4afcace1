/// The safe point of each region passes every commit, and every old version, deletion, outcome and
/// verdict is removed, all within a fixed time. So a steady load stores a bounded number of bytes.
package import Base

package struct CleanupDeadlines {
    private enum Awaited: Hashable {
        case safePoint(region: UInt64, version: UInt64)
        case version(Key, UInt64)
        case outcome(OutcomeRecord)
    }

    private let versionLifetime: Duration
    private let outcomeLifetime: Duration
    /// In the order of their appearance, so that each run reports the same one.
    private var deadlines: [(awaited: Awaited, at: Instant)] = []
    /// The versions and outcomes among them that are still stored.
    private var stored: Set<Awaited> = []
    private var safePoints: [UInt64: UInt64] = [:]
    /// The version of the current value of each key.
    private var current: [Key: UInt64] = [:]

    package init(versionLifetime: Duration, outcomeLifetime: Duration) {
        self.versionLifetime = versionLifetime
        self.outcomeLifetime = outcomeLifetime
    }

    /// Whether nothing is left to be removed.
    package var isDone: Bool { !deadlines.contains { isOpen($0.awaited) } }

    package mutating func apply(_ change: VersionedChange, at now: Instant) {
        let deadline = now + versionLifetime
        for write in change.writes {
            if let old = current[write.key] { expect(.version(write.key, old), until: deadline) }
            current[write.key] = write.value == nil ? nil : write.version
            if write.value == nil { expect(.version(write.key, write.version), until: deadline) }
        }
        if let version = change.writes.map(\.version).max() {
            deadlines.append((.safePoint(region: change.region, version: version), deadline))
        }
        for removal in change.removals {
            stored.remove(.version(removal.key, removal.version))
            // An expired value may be removed before its expiry is recorded.
            if current[removal.key] == removal.version { current[removal.key] = nil }
        }
        if let safePoint = change.safePoint { safePoints[change.region] = safePoint }
    }

    package mutating func store(_ record: OutcomeRecord, at now: Instant) {
        expect(.outcome(record), until: now + outcomeLifetime)
    }

    package mutating func delete(_ record: OutcomeRecord) {
        stored.remove(.outcome(record))
        // A late step may store a verdict again.
        if case .verdict = record { deadlines.removeAll { $0.awaited == .outcome(record) } }
    }

    package mutating func overdue(at now: Instant) -> Violation? {
        deadlines = deadlines.filter { isOpen($0.awaited) }
        guard let (awaited, _) = deadlines.first(where: { $0.at < now }) else { return nil }
        let message =
            switch awaited {
            case .safePoint(let region, let version):
                "the safe point of region \(region) is \(safePoints[region] ?? 0), "
                    + "\(versionLifetime.text) after the commit of version \(version)"
            case .version(let key, let version):
                "version \(version) of \(key.shown) has been garbage for \(versionLifetime.text)"
            case .outcome(let record): "\(record) is still stored after \(outcomeLifetime.text)"
            }
        return Violation(checker: .cleanupProgress, message: message)
    }

    private mutating func expect(_ awaited: Awaited, until deadline: Instant) {
        if stored.insert(awaited).inserted { deadlines.append((awaited, deadline)) }
    }

    private func isOpen(_ awaited: Awaited) -> Bool {
        guard case .safePoint(let region, let version) = awaited else {
            return stored.contains(awaited)
        }
        return safePoints[region] ?? 0 < version
    }
}
