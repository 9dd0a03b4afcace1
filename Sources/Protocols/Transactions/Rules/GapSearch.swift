/// Finds with one seek that many keys have no record: all those before the next stored key.
///
/// Any record ends a gap, also a deletion or an intent. History otherwise: (1) a client reads a key
/// at 10, (2) another one deletes it at 11, (3) the seek skips the deletion, and the commit of the
/// first client sees no conflict.
///
/// A seek costs several lookups, so the search rests while its gaps contain few of the keys.
internal import Base
internal import Storage

struct GapSearch {
    /// What a seek costs, and what a key in a known gap and any other key earn. At worst one key in
    /// 128 has a seek, after eight at the start.
    private static let (seekCost, savedKeyCredit, otherKeyCredit) = (128, 32, 1)
    private static let firstCredit = 8 * seekCost
    /// The engine's tombstones in a row at which a seek gives up. Collected versions leave them.
    private static let tombstonesMax = 256

    private let view: any EngineView
    /// No seek looks beyond the greatest key, and so none into another region.
    private let end: Key
    private var gap: KeyRange?
    private var credit = firstCredit

    /// Returns nil for few keys, and on an event loop.
    init?(among keys: some Collection<Key>, with reader: borrowing VersionReader) {
        guard keys.count >= reader.limits.keysForGapSearch, reader.tier == .disk,
            let greatest = keys.max()
        else { return nil }
        (view, end) = (reader.view, greatest.successor)
    }

    /// False if the key has a record, or may have one. The keys should ascend.
    mutating func hasNoRecord(_ key: Key) throws(StorageError) -> Bool {
        if gap?.contains(key) == true {
            credit += Self.savedKeyCredit
            return true
        }
        credit += Self.otherKeyCredit
        guard credit >= Self.seekCost else { return false }
        credit -= Self.seekCost
        var rest = KeyRange(start: key, end: end)
        var damage: DecodeError?
        let outcome = try view.scan(
            VersionedSpace.range(rest), reverse: false, deletionsMax: Self.tombstonesMax
        ) { stored, _ in
            do throws(DecodeError) {
                var next = Bytes()
                try VersionedSpace.decode(VersionedSpace.parts(of: stored).prefix, into: &next)
                rest.end = Key(next)
            } catch {
                damage = error
            }
            return .stop
        }
        if let damage { throw .corrupt("a version: \(damage)") }
        guard outcome != .notCached else { return false }
        gap = rest
        return !rest.isEmpty
    }
}
