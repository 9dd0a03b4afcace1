/// What a write claims in a unique index: cells without a NULL that its row did not have before.
/// A row has no cells while it does not meet the conditions of the index.
///
/// A claim commits only in two phases, after its probes (docs/dev/unique-indexes.md). A write that
/// keeps the cells of its row needs neither, because no other row can have got them meanwhile.
package import Base
internal import QueryEngine
internal import Storage

package struct Claim: Hashable, Sendable {
    package let cells: Bytes
    package let row: Key

    package init(_ cells: Bytes, by row: Key) { (self.cells, self.row) = (cells, row) }

    package var byteCount: Int { cells.count + row.bytes.count }
}

/// The claims in one index, with all that a gateway has to know of that index.
package struct IndexClaims: Hashable, Sendable {
    package let index: Timestamp
    package let name: String
    /// The rows among which the claims must be unique: the prefix, or the folders of the claims.
    package var keys: KeyRange
    package var all: [Claim]
    /// Whether no probe can find these claims, so that their attempt must not commit
    /// (`ClaimTable`).
    package var isHidden = false

    package init(_ all: [Claim], index: Timestamp, name: String, keys: KeyRange) {
        (self.all, self.index, self.name, self.keys) = (all, index, name, keys)
    }

    package var byteCount: Int { all.reduce(keys.byteCount) { $0 + $1.byteCount } }
}

extension IndexDefinition {
    /// The cells that no other row may have; nil with a NULL, and `oddCells` for an odd value.
    package func uniqueCells(of value: Bytes, at row: Key) -> Bytes? {
        let found = value.withUnsafeBytes { self.cells(of: $0, at: row) }
        guard let cells = found else { return IndexSection.oddCells }
        return cells.hasNull ? nil : cells.keys.first
    }

    /// The keys that may have the claimed cells. The rows of the claims are in one region, so each
    /// region of this range overlaps one of their folders.
    fileprivate func keys(of claims: [Claim]) -> KeyRange {
        guard columns.isPerFolder else { return keys }
        return claims.reduce(nil) { scope(of: $1.row).hull(with: $0) } ?? keys
    }
}

extension IndexSections {
    func hasUniqueIndex(of keys: [Key]) -> Bool {
        all.contains { $0.definition.isUnique && keys.contains(where: $0.covers) }
    }

    /// One section of each index that refuses duplicates. A prepared split and a merge have further
    /// ones, whose keys are among those of the first.
    package var enforcing: [IndexSection] {
        let found = all.filter { $0.stage == .enforced && $0.definition.isUnique }
        return found.filter { one in
            !found.contains {
                $0.definition.id == one.definition.id && $0.keys.start < one.keys.start
            }
        }
    }
}

extension PendingWrites {
    package var claims: [IndexClaims] { entries?.claims ?? [] }
}

extension Evaluation {
    /// Collects the claims after the last write, because only the final value of each key counts.
    mutating func claimCells(in sections: IndexSections) throws(Interruption) {
        guard writes.entries?.unique.isEmpty == false else { return }
        for section in sections.enforcing {
            let index = section.definition
            var claims: [Claim] = []
            for case (let key, .put(let value, _)) in zip(writes.order, writes.values) {
                // A row may stay odd, so that a wrong definition does not freeze the stored rows.
                guard section.covers(key), let cells = index.uniqueCells(of: value, at: key),
                    try !keeps(cells, at: key, in: index)
                else { continue }
                guard cells != IndexSection.oddCells else {
                    throw .ruling(.failed(.notIndexable(index: index.name, key: key)))
                }
                claims.append(Claim(cells, by: key))
            }
            guard !claims.isEmpty else { continue }
            writes.entries?.claims.append(
                IndexClaims(claims, index: index.id, name: index.name, keys: index.keys(of: claims))
            )
        }
    }

    /// Whether the stored value has these cells. If so, the decision holds only until that value
    /// expires.
    private mutating func keeps(
        _ cells: Bytes, at key: Key, in index: IndexDefinition
    ) throws(Interruption) -> Bool {
        guard reader.isWanted() else { throw .ruling(.unwanted) }
        let lookup: VersionLookup
        do throws(StorageError) {
            lookup = try reader.get(key)
        } catch {
            throw .storage(error)
        }
        let previous: VersionedValue
        switch lookup {
        case .found(let value): previous = value
        case .missing: return false
        case .locked: throw .ruling(.unwanted)
        case .notCached: throw .ruling(.notCached)
        }
        guard
            reader.tier == .disk || previous.value.count <= Limits.indexedBytesInline / writes.count
        else { throw .ruling(.notCached) }
        noteDiscarded(byteCount: previous.value.count, reader.isWanted)
        guard index.uniqueCells(of: previous.value, at: key) == cells else { return false }
        guard let end = previous.expiresAt else { return true }
        // A large transaction claims the cells of values that expire soon. History otherwise: (1)
        // an undo rewrites 100,000 sessions, (2) one expires before each commit timestamp, and
        // becomes a new claim, (3) the undo begins again until its timeout.
        let isLarge = writes.count > Limits.keysDecidedInline && reader.version == .newest
        if isLarge, end < reader.wall.adding(seconds: Limits.earlyClaimSeconds) { return false }
        validUntil = min(validUntil ?? end, end)
        return true
    }
}
