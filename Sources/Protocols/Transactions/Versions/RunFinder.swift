/// Accompanies a scan of stored versions: it reports long runs of deleted keys to the engine, and
/// lets the scan skip those that are known (`DeletedRuns`).
///
/// It rests while the scan passes values, and wakes at the first deletion. That record may not be
/// the newest of its key, so a run begins with the next key. It asks for a known run at the start
/// of the scan, and then only within a run that is worth a seek.
internal import Base
internal import Storage

struct RunFinder {
    /// The run that the scan is passing.
    private struct Run {
        /// Where it begins in the direction of the scan; nil until the key that woke the finder has
        /// passed.
        var origin: Key?
        var version: UInt64 = 0
        /// The records that were stepped over; a seek counts as `recordsPerSeek`.
        var cost = 0
        /// The cost when the engine was last asked.
        var askedAt = 0
    }

    private let runs: RunsOfView?
    private let reverse: Bool
    private let version: Timestamp
    private var recordsPerRun = Int.max
    private var recordsPerSeek: Int { max(recordsPerRun / 8, 1) }

    private var run: Run?
    /// The group of the last record; empty at the start and after a skip.
    private var group: Bytes = []
    /// The version of its newest record so far; nil unless that is a deletion or an expiry record.
    private var deletedAt: UInt64?
    /// Where the scan has to continue, after `step` has stopped it.
    private var target: Key?

    /// - Parameter version: only keys that were deleted up to this version are skipped.
    init(in view: any EngineView, reverse: Bool, upTo version: Timestamp) {
        runs = view.deletedRuns
        self.reverse = reverse
        self.version = version
    }

    /// Removes a known run from the beginning of the stored keys that the scan will read.
    mutating func begin(_ range: inout KeyRange) {
        guard let runs, let origin = reverse ? range.end : range.start else { return }
        recordsPerRun = runs.shared.use { $0.recordsPerRun }
        run = Run(origin: origin)
        if findKnownRun(from: origin) { _ = skip(&range) }
    }

    /// Takes each record before the scan does.
    /// - Returns: false if the scan has to stop without this record, and call `skip`.
    // Hot path: every record of every scan, as far as the first condition.
    @inline(__always)
    mutating func step(_ stored: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer) -> Bool {
        let isDeletion = VersionRecord.hasNoValue(record)
        guard isDeletion || run != nil, runs != nil else { return true }
        return step(stored, isDeletion: isDeletion)
    }

    private mutating func step(_ stored: UnsafeRawBufferPointer, isDeletion: Bool) -> Bool {
        let shared = VersionGroup.shared(by: stored)
        // The scan reports the damage.
        guard shared.count < stored.count else { return true }
        let isFirst = run == nil || group.withUnsafeBytes { compareBytes($0, shared) != 0 }
        if isFirst {
            endGroup()
            if run == nil {
                guard isDeletion else { return true }
                run = Run()
            }
            group.removeAll(keepingCapacity: true)
            group.append(contentsOf: shared)
            if let run, run.origin != nil, run.cost - run.askedAt >= recordsPerSeek,
                findKnownRun(from: nearBorder)
            {
                return false
            }
        }
        run?.cost += 1
        if isFirst || reverse {
            let order = UnsafeRawBufferPointer(rebasing: stored[shared.count...])
            deletedAt = isDeletion ? VersionedSpace.version(order).rawValue : nil
        }
        return true
    }

    /// Removes the run at which `step` has stopped the scan; returns false if it has not.
    mutating func skip(_ range: inout KeyRange) -> Bool {
        guard let target = target.take() else { return false }
        if reverse { range.end = target } else { range.start = target }
        return true
    }

    /// The scan has read all of these stored keys.
    mutating func complete(_ range: KeyRange) {
        endGroup()
        if let border = reverse ? range.start : range.end { endRun(at: border) }
    }

    /// The scan ends, or goes on without the newest record of the last key.
    mutating func interrupt() {
        if run != nil, !group.isEmpty { endRun() }
        run = nil
    }

    /// The borders of the last group, in the direction of the scan.
    private var nearBorder: Key { reverse ? groupEnd : Key(group) }
    private var farBorder: Key { reverse ? Key(group) : groupEnd }
    private var groupEnd: Key { Key(group).prefixSuccessor ?? Key(group) }

    /// All records of the last group have passed.
    private mutating func endGroup() {
        guard let present = run, !group.isEmpty else { return }
        guard let deletedAt else { return endRun() }
        if present.origin == nil {
            run = Run(origin: farBorder)
        } else {
            run?.version = max(present.version, deletedAt)
        }
    }

    /// - Parameter end: nil if the run ends before the last group.
    private mutating func endRun(at end: Key? = nil) {
        guard let ended = run.take(), ended.cost >= recordsPerRun, let origin = ended.origin,
            let runs
        else { return }
        let border = end ?? nearBorder
        let found = DeletedRun(
            start: reverse ? border : origin, end: reverse ? origin : border, version: ended.version
        )
        runs.shared.use { $0.report(found, in: runs.state) }
    }

    private mutating func findKnownRun(from border: Key) -> Bool {
        guard let runs, var present = run else { return false }
        let (reverse, version) = (reverse, version.rawValue)
        let known = runs.shared.use {
            $0.run(from: border, reverse: reverse, at: version, in: runs.state)
        }
        if let known {
            present.version = max(present.version, known.version)
            present.cost += recordsPerSeek
            target = reverse ? known.start : known.end
            group.removeAll(keepingCapacity: true)
        }
        present.askedAt = present.cost
        run = present
        return known != nil
    }
}
