/// The visible versions of the rows that a step has read. They tell without another read that an
/// entry is replaced.
///
/// A scan leaves only a fingerprint of each row with its version. Equal fingerprints can make a
/// replaced entry look current, which loses a shortcut, but never a current entry look replaced.
internal import Base

final class SeenVersions {
    private let isReverse: Bool
    /// The keys of which every visible row has its fingerprint, in the direction of the scan.
    private(set) var spans: [KeyRange] = []
    /// Most steps never ask, so the fingerprints enter the set only then.
    private var recent: [UInt64] = []
    private var fingerprints: Set<UInt64> = []
    /// The rows whose point reads have found an entry replaced.
    private var versions: [Key: Timestamp] = [:]
    private var byteCount = 0
    private(set) var readCount = 0

    /// The fingerprints that may enter the set for each such read. So an index without replaced
    /// entries does not pay for those of a long scan.
    private static let fingerprintsPerRead = 4_096

    init(isReverse: Bool) { self.isReverse = isReverse }

    /// Takes a row of the next span.
    func add(_ row: UnsafeRawBufferPointer, at version: Timestamp) {
        recent.append(Self.fingerprint(row, version))
    }

    /// - Parameter unread: the key at which the scan of this span has ended early.
    func endSpan(_ span: KeyRange, before unread: Key?) {
        let keys = unread.map { span.rest(after: KeyRange(only: $0), reverse: !isReverse) } ?? span
        if !keys.isEmpty { spans.append(keys) }
    }

    /// Takes the result of a point read, and returns whether the candidate is replaced.
    @discardableResult
    func note(_ visible: Timestamp, of candidate: Candidate) -> Bool {
        guard !candidate.counts(at: visible) else { return false }
        readCount += 1
        guard byteCount < Limits.candidateBytes else { return true }
        byteCount += candidate.row.bytes.count + IndexedStep.bytesPerRow
        versions[candidate.row] = visible
        return true
    }

    /// Returns nil if only a point read can tell.
    func isReplaced(_ candidate: Candidate) -> Bool? {
        if let visible = versions[candidate.row] { return visible != candidate.version }
        let place = spans.partitionPoint {
            isReverse ? candidate.row < $0.start : !KeyRange(end: $0.end).contains(candidate.row)
        }
        guard place < spans.count, spans[place].contains(candidate.row),
            recent.count <= (readCount + 1) * Self.fingerprintsPerRead
        else { return nil }
        fingerprints.formUnion(recent)
        recent.removeAll(keepingCapacity: true)
        let own = candidate.row.bytes.withUnsafeBytes { Self.fingerprint($0, candidate.version) }
        return !fingerprints.contains(own)
    }

    /// FNV-1a, which takes a few nanoseconds for a short key.
    private static func fingerprint(_ row: UnsafeRawBufferPointer, _ version: Timestamp) -> UInt64 {
        let prime: UInt64 = 0x100_0000_01B3
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in row { hash = (hash ^ UInt64(byte)) &* prime }
        return (hash ^ version.rawValue) &* prime
    }
}
