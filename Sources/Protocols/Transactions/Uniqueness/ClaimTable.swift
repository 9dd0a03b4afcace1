/// What a leader remembers of the claims of its locks, so that rivals cost each other little.
///
/// A part that would give way to an older claim of its own region is *hidden*: it stores no entries
/// for its intents, so no probe reads it or waits for it, and it never commits. History otherwise:
/// (1) 1,000 clients store one claim, (2) each probe reads all of them, (3) the oldest waits for
/// 999 rollbacks.
///
/// Uniqueness does not depend on this table, so a new leader begins with an empty one.
internal import Base
internal import Storage

package struct ClaimTable: Sendable {
    private struct Claimant {
        var digests: [UInt64] = []
        var isProbing = false
    }

    /// The oldest claimant for each digest of claimed cells. A collision only costs an attempt.
    private var oldest: [UInt64: Timestamp] = [:]
    private var claimants: [Timestamp: Claimant] = [:]

    package init() {}

    package var isEmpty: Bool { claimants.isEmpty }

    /// Notes the claims of a first prewrite, or hides them.
    package mutating func admit(_ decision: inout StepDecision, of start: Timestamp) {
        guard case .prepared(let part) = decision.outcome, !part.claims.isEmpty else { return }
        let digests = part.claims.flatMap { claims in
            claims.all.map {
                $0.cells.withUnsafeBytes { Fingerprint(of: $0).low } ^ claims.index.rawValue
            }
        }
        guard digests.allSatisfy({ oldest[$0] ?? start >= start }) else {
            return decision.hideClaims(of: part)
        }
        for digest in digests { oldest[digest] = start }
        claimants[start, default: Claimant()].digests += digests
    }

    package mutating func noteProbe(of start: Timestamp) { claimants[start]?.isProbing = true }

    /// Whether the transaction is known to have all its locks.
    package func isProbing(_ start: Timestamp) -> Bool { claimants[start]?.isProbing == true }

    /// Forgets a transaction's claims when one of its locks ends, because the others soon follow.
    package mutating func remove(_ start: Timestamp) {
        guard let ended = claimants.removeValue(forKey: start) else { return }
        for digest in ended.digests where oldest[digest] == start { oldest[digest] = nil }
        if isEmpty { self = ClaimTable() }
    }
}

extension StepDecision {
    fileprivate mutating func hideClaims(of part: PreparedPart) {
        var part = part
        for place in part.claims.indices { part.claims[place].isHidden = true }
        outcome = .prepared(part)
        let all = exchange(&batch, with: WriteBatch())
        for (place, put) in all.operations.enumerated() where !intentEntries.contains(place) {
            batch.put(put.family, Key(Bytes(all.arena[put.key])), Bytes(all.arena[put.value]))
        }
        // The finish of a hidden part deletes no entries, because probes would have to skip the
        // tombstones.
        guard let kept = intents, let sections = kept.writes.entries?.sections else { return }
        var writes = kept.writes
        writes.entries = PendingEntries(noneIn: sections)
        intents = KeptIntents(writes: writes, areInLock: false, name: kept.name)
    }
}

extension PendingEntries {
    fileprivate init(noneIn sections: IndexSections) { self.sections = sections }
}
