/// Reads the rows that a unique section proposes, without waiting for any lock.
internal import Base
internal import Storage

struct SectionRows {
    let section: IndexSection
    /// The keys for which the section answers.
    let keys: KeyRange
    private let view: any EngineView

    /// nil unless a complete section enforces the index for this key. History otherwise: (1) a
    /// region answers a probe, (2) it does not enforce yet, and stores the same cells, (3) the
    /// search for duplicates ends, (4) the claim commits.
    init?(
        of index: Timestamp, at key: Key, in view: any EngineView, _ records: RegionRecords
    ) throws(StorageError) {
        let all = try IndexSections.stored(of: records, in: view).all
        guard let (place, keys) = all.piece(of: index, from: key), all[place].stage == .enforced,
            all[place].definition.isUnique
        else { return nil }
        (section, self.keys, self.view) = (all[place], keys, view)
    }

    /// Those of the keys that belong to later sections.
    func rest(of asked: KeyRange) -> KeyRange? {
        guard let end = keys.end, asked.contains(end) else { return nil }
        return KeyRange(start: end, end: asked.end)
    }

    /// Returns the first entry of `stored`, and advances that range past all versions of the entry.
    func take(from stored: inout KeyRange) throws(StorageError) -> Claim? {
        guard !stored.isEmpty else { return nil }
        var found: Result<Claim, DecodeError>?
        _ = try view.scan(.raw, stored, reverse: false, tier: .disk) { key, record in
            found = Result { () throws(DecodeError) in
                let entry = try section.entry(key, record)
                return Claim(Bytes(entry.cells), by: entry.row)
            }
            return .stop
        }
        switch found {
        case nil: return nil
        case .failure(let error): throw .corrupt("the index \(section.definition.name): \(error)")
        case .success(let entry):
            stored.start = position(after: entry)
            return entry
        }
    }

    /// Those of these claims with distinct cells for which another row may have an entry; nil if
    /// the search is unwanted. It walks through claims and entries together, because each region is
    /// asked for all claims, and may have far fewer entries.
    func contested(_ claims: [Claim], _ isWanted: () -> Bool) throws(StorageError) -> [Claim]? {
        guard claims.count >= Limits.claimsWalked else { return claims }
        var rest = claims.sorted { Key($0.cells) < Key($1.cells) }[...]
        let end = Key(section.prefix + rest[rest.count - 1].cells).prefixSuccessor
        var found: Set<Bytes> = []
        var failure: DecodeError?
        while let first = rest.first {
            guard isWanted() else { return nil }
            let stored = KeyRange(start: Key(section.prefix + first.cells), end: end)
            var passed = 0
            let ending = try view.scan(.raw, stored, reverse: false, tier: .disk) { key, record in
                do throws(DecodeError) {
                    let entry = try section.entry(key, record)
                    func order(of claim: Claim) -> Int {
                        claim.cells.withUnsafeBytes { compareBytes($0, entry.cells) }
                    }
                    while let next = rest.first, order(of: next) < 0 {
                        (rest, passed) = (rest.dropFirst(), 0)
                    }
                    guard let next = rest.first else { return .stop }
                    passed += 1
                    let isLast = passed >= Limits.entriesBeforeSeek
                    if order(of: next) == 0, entry.row != next.row || isLast {
                        found.insert(rest.removeFirst().cells)
                    }
                    return isLast ? .stop : .more
                } catch {
                    failure = error
                    return .stop
                }
            }
            if let failure { throw .corrupt("the index \(section.definition.name): \(failure)") }
            if ending == .complete { break }
        }
        return found.isEmpty ? [] : claims.filter { found.contains($0.cells) }
    }

    func position(after entry: Claim) -> Key {
        section.key(cells: entry.cells, row: entry.row, at: .zero).successor
    }

    /// The newest committed value of the row if it has these cells, even after its expiry.
    func value(with entry: Claim, _ isWanted: () -> Bool) throws(StorageError) -> VersionedValue? {
        let belowIntents = Timestamp(rawValue: Timestamp.newest.rawValue - 1)
        let reader = VersionReader(view, at: belowIntents, wall: Timestamp.zero.wall, tier: .disk)
        guard case .found(let found) = try reader.get(entry.row) else { return nil }
        noteDiscarded(byteCount: found.value.count, isWanted)
        let cells = section.definition.uniqueCells(of: found.value, at: entry.row)
        return cells == entry.cells ? found : nil
    }

    /// Whether the intent of the row has these cells; nil if it has no intent.
    func intentHas(_ entry: Claim) throws(StorageError) -> Bool? {
        guard try view.get(.raw, Intent.key(of: entry.row), tier: .disk) != .missing else {
            return nil
        }
        let key = section.key(cells: entry.cells, row: entry.row, at: .newest)
        return try view.get(.raw, key, tier: .disk) != .missing
    }
}
