/// Decides which keys a pass over versions reads, and whether it has a `ReadAllowance`.
///
///     writes ─▶ UncleanedWrites ─▶ pass ─▶ rest of a range ─▶ PostponedRanges ─┐
///                                   ▲──────── its credit has doubled ──────────┘
///
/// A pass has no limit if the region is small, if space is short, or if garbage has waited for
/// `postponedMax`.
///
/// The keys of the backlog are not stored. A new leader therefore reads the whole region, unless
/// its predecessor has left no garbage, or has recorded too little for that
/// (`CleanupProgress.Debt`).
internal import Base
internal import Storage
internal import Transactions

struct CleanupBacklog: Sendable {
    /// The garbage that earlier leaders have left, under keys that this leader does not know.
    enum Inheritance: Hashable, Sendable {
        case unknown, nothing
        case debt(CleanupProgress.Debt)
    }

    private enum Pass: Sendable {
        case allKeys
        case unlimited(GroupCover)
        /// The covers are read one after the other, so that the wide ranges of one do not absorb
        /// the narrow ones of another. `owed` is their share of the debt.
        case limited([GroupCover], ReadAllowance, owed: Int)
    }

    private let settings: CleanupSettings
    private var inherited = Inheritance.unknown
    private var writes: UncleanedWrites
    private var postponed: PostponedRanges
    /// The running pass; nil if there is none, or if another leader has begun it.
    private var pass: Pass?
    var regionBytes: Int

    init(settings: CleanupSettings) {
        self.settings = settings
        writes = UncleanedWrites(settings: settings)
        postponed = PostponedRanges(capacity: settings.writtenKeys)
        regionBytes = settings.unmeasuredRegionBytes
    }

    var isEmpty: Bool { writes.isEmpty && postponed.since == nil && inherited == .nothing }

    mutating func inherit(_ left: Inheritance) {
        inherited = left
        if case .debt(let debt) = left { regionBytes = debt.regionBytes }
    }

    mutating func note(_ batch: WriteBatch, entry: UInt64) { writes.note(batch, entry: entry) }

    /// The debt that this leader would leave now; nil if the next leader should read all keys.
    // Hot path: every log entry.
    func debt(of term: UInt64, at time: WallTime) -> CleanupProgress.Debt? {
        guard !isSmall else { return nil }
        var bytes = writes.owedBytes + postponed.keys.creditBytes
        switch inherited {
        case .unknown: return nil
        case .debt(let debt): bytes += debt.bytes
        case .nothing: break
        }
        switch pass {
        case .allKeys, .unlimited: return nil
        case .limited(_, _, let owed): bytes += owed
        case nil: break
        }
        guard bytes < regionBytes else { return nil }
        return CleanupProgress.Debt(
            term: term, bytes: bytes, regionBytes: regionBytes, since: waitingSince ?? time)
    }

    // MARK: Passes

    /// Whether a pass has work although the safe point has not moved.
    func isOverdue(at time: WallTime, needsSpace: Bool) -> Bool {
        guard let since = waitingSince else { return inherited == .unknown }
        return needsSpace || time.elapsed(since: since) >= settings.postponedMax
    }

    /// - Parameter settled: the data contains every entry up to this one, unless it was refused.
    mutating func beginPass(
        at time: WallTime, safePoint: Timestamp, settledThrough settled: UInt64, needsSpace: Bool
    ) {
        let isLimited = !isSmall && !needsSpace && !isOverdue(at: time, needsSpace: needsSpace)
        let due = writes.takeDue(at: safePoint, settledThrough: settled, isThrifty: isLimited)
        if isLimited {
            let retried = postponed.takeDue()
            let covers = [due.deleted, due.stored, retried].filter { !$0.isEmpty }
            pass = .limited(covers, ReadAllowance(), owed: due.owedBytes + retried.creditBytes)
            return
        }
        var keys = due.stored
        keys.insert(contentsOf: due.deleted)
        keys.insert(contentsOf: postponed.takeAll())
        pass = inherited == .nothing ? .unlimited(keys) : .allKeys
        inherited = .nothing
    }

    /// Limits the next step to the keys of the pass.
    func narrow(_ scope: inout GarbageSearch.Scope) {
        switch pass {
        case .allKeys, nil: break
        case .unlimited(let keys): scope.written = keys
        case .limited(let covers, let allowance, _):
            scope.written = covers.first ?? GroupCover(capacity: .unbounded)
            scope.allowance = allowance
        }
    }

    /// A step whose entry is refused is taken twice, which only gives its ranges more credit.
    mutating func take(_ finding: GarbageSearch.Finding, at time: WallTime) {
        writes.note(found: finding.later)
        postponed.add(finding.postponed, at: time)
        if case .limited(let covers, _, let owed) = pass, let rest = finding.allowance {
            pass = .limited(covers, rest, owed: owed)
        }
    }

    /// The steps have reached the last key. Returns whether the pass has another cover.
    mutating func endCover() -> Bool {
        if case .limited(let covers, _, let owed) = pass, covers.count > 1 {
            pass = .limited(Array(covers.dropFirst()), ReadAllowance(), owed: owed)
            return true
        }
        pass = nil
        postponed.endPass()
        return false
    }

    private var isSmall: Bool { regionBytes < Limits.regionBytesReadFreely }

    private var waitingSince: WallTime? {
        if case .debt(let debt) = inherited { debt.since } else { postponed.since }
    }
}

extension Limits {
    /// The size below which a region postpones nothing. A few steps read all of it, which costs
    /// less than a day of rounds.
    package static let regionBytesReadFreely = 8 << 20
}
