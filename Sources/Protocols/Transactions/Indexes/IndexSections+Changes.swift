/// How the sections of a region follow the definitions, splits, merges and recoveries.
///
/// A region has one section for each index whose prefix it meets. Entries are ordered by their
/// cells, so a split cannot divide them. It is prepared instead, by a second section from the
/// border upwards:
///
///     before     ├─────────────── serves ───────────────┤
///     prepared   ├─────────────── serves ───────────────┤
///                                   ├──── is built ─────┤
///     split      ├─ serves, swept ──┼───── serves ──────┤
///
/// A merge goes the other way. The first section grows over the others, which serve meanwhile:
///
///     merged     ├───── serves ─────┼──── is built ─────┤
///                                   ├───── serves ──────┤
///     joined     ├─────────────── serves ───────────────┤
package import Base

extension IndexSections {
    // MARK: Definitions

    /// Adds, changes and removes sections, so that the region has exactly these indexes.
    /// - Parameter wanted: a new section over the region's keys for each index of the cluster.
    package mutating func follow(_ wanted: [IndexSection]) {
        let wanted = wanted.filter { $0.stage != .removing && !$0.keys.isEmpty }
        let stages = Dictionary(wanted.map { ($0.definition.id, $0.stage) }) { first, _ in first }
        for place in all.indices where all[place].stage != .removing {
            if let stage = stages[all[place].definition.id] {
                all[place].stage = stage
            } else {
                all[place].remove()
            }
        }
        let known = Set(all.map(\.definition.id))
        let added = wanted.filter { !known.contains($0.definition.id) }
        all += added + upperHalves(of: added)
    }

    /// The progress, in thousandths, of each index that cannot serve yet or has entries to remove.
    package var unfinished: [Timestamp: UInt64] {
        // The section that serves precedes the upper half that is built for a split.
        let first = Dictionary(all.map { ($0.definition.id, $0) }) { first, _ in first }
        return first.filter { id, section in
            !section.isComplete && all.pieces(of: id, serving: section.keys) == nil
        }.mapValues(\.builtPermille)
    }

    /// A range with all keys whose writes the other sections treat differently; nil if none is.
    package func keys(differingFrom other: IndexSections) -> KeyRange? {
        (missing(in: other) + other.missing(in: self)).hull
    }

    private func missing(in other: IndexSections) -> [IndexSection] {
        let byID = Dictionary(grouping: other.all, by: \.definition.id)
        return all.filter { own in
            own.stage != .removing
                && !byID[own.definition.id, default: []].contains {
                    $0.keys == own.keys && $0.stage == own.stage
                }
        }
    }

    // MARK: Splits

    /// A range with all keys that a split at this key takes from a section; nil if it cuts none.
    package func keys(cutOffAt key: Key) -> KeyRange? {
        all.filter { $0.isCut(at: key) }.hull?.intersection(KeyRange(start: key))
    }

    package mutating func prepareSplit(at key: Key, isAutomatic: Bool) {
        invariant(border == nil, "a region prepares one split at a time")
        (border, isBorderAutomatic) = (key, isAutomatic)
        all += upperHalves(of: all)
    }

    private func upperHalves(of sections: [IndexSection]) -> [IndexSection] {
        guard let border else { return [] }
        return sections.filter { $0.isCut(at: border) }.map {
            let keys = KeyRange(start: border, end: $0.keys.end)
            return IndexSection($0.definition, keys: keys, stage: $0.stage)
        }
    }

    /// Whether a split at `border` leaves no index without a built section above it.
    package var isSplitPrepared: Bool {
        border != nil && !all.contains { $0.keys.start == border && $0.backlog != nil }
    }

    /// What the two regions of a split have. Entries stay with the first key of their section.
    /// - Parameter lower: the versioned keys below the border.
    /// - Returns: nil if the split needs a preparation, or is not the prepared one.
    package func divided(after lower: KeyRange) -> (lower: IndexSections, upper: IndexSections)? {
        // Region 1 may give all its keys away while it prepares a split of them.
        guard let end = lower.end else { return (self, IndexSections()) }
        guard border == nil ? keys(cutOffAt: end) == nil : border == end && isSplitPrepared else {
            return nil
        }
        var halves = (lower: IndexSections(), upper: IndexSections())
        (halves.lower.revision, halves.upper.revision) = (revision, revision)
        for var section in all {
            if section.isCut(at: end) { section.shorten(to: end) }
            if lower.contains(section.keys.start) {
                halves.lower.all.append(section)
            } else {
                halves.upper.all.append(section)
            }
        }
        return halves
    }

    // MARK: Merges and recoveries

    /// The sections of a merged region. Each index has the latest stage that a source has reached.
    ///
    /// That includes a completed removal. History otherwise: (1) the removal passes a region that
    /// is done with it, (2) that merges with the next and splits again, (3) it has the index.
    /// - Parameter hasEntries: whether the region has the entries of its sources, whose sections
    ///   are then complete and swept. Otherwise each index is built again.
    package init(
        merging sources: [(sections: IndexSections, keys: KeyRange)], keys: KeyRange,
        hasEntries: Bool
    ) {
        self.init()
        revision = sources.map(\.sections.revision).reduce(.zero, max)
        let old = sources.flatMap(\.sections.all)
        var seen: Set<Timestamp> = []
        for index in old.map(\.definition) where seen.insert(index.id).inserted {
            let own = old.filter { $0.definition.id == index.id }
            let isRemoved = sources.contains { sections, keys in
                sections.revision >= index.id && !keys.intersection(index.keys).isEmpty
                    && !sections.all.contains { $0.definition.id == index.id }
            }
            let stage = isRemoved ? .removing : own.map(\.stage).reduce(.maintained, max)
            var kept = hasEntries ? own : []
            for place in kept.indices {
                if stage == .removing { kept[place].remove() } else { kept[place].stage = stage }
            }
            if stage != .removing { all.append(Self.whole(index, keys, stage, over: &kept)) }
            all += kept
        }
    }

    /// A section for all keys. It takes over the entries of the kept one with the same first key.
    private static func whole(
        _ index: IndexDefinition, _ keys: KeyRange, _ stage: IndexStage,
        over kept: inout [IndexSection]
    ) -> IndexSection {
        var whole = IndexSection(index, keys: keys, stage: stage)
        guard kept.first?.prefix == whole.prefix else { return whole }
        let end = kept.removeFirst().keys.end
        whole.backlog = end.flatMap {
            whole.keys.contains($0) ? Key(VersionedSpace.prefix(of: $0)) : nil
        }
        return whole
    }

    /// Whether a merge has left an index with several sections. No split cuts them until then,
    /// because its new section could get the first key, and so the entries, of one that is swept.
    package var isJoining: Bool {
        border == nil && Set(all.map(\.definition.id)).count < all.count
    }

    /// Whether the region may take part in a merge. A section that grew before the end of its sweep
    /// would keep outdated entries.
    package var isSettled: Bool { border == nil && !isJoining && !all.contains(where: \.hasWork) }

    /// A range with the keys of all sections that are no longer needed since a merge.
    package var surplusKeys: KeyRange? { all.filter(isSurplus).hull }

    package mutating func removeSurplus(in keys: KeyRange) {
        for place in all.indices where isSurplus(all[place]) && keys.covers(all[place].keys) {
            all[place].remove()
        }
    }

    private func isSurplus(_ section: IndexSection) -> Bool {
        border == nil && section.stage != .removing
            && all.contains {
                $0.definition.id == section.definition.id && $0.keys.start < section.keys.start
                    && $0.serves(section.keys)
            }
    }

    /// What a region with these keys keeps after a recovery: entries to remove, and no revision.
    /// History otherwise: (1) the surviving copy of region 1 lacks a unique index that this region
    /// enforces, (2) no request can remove it, (3) it refuses writes for ever.
    package func abandoned(in keys: KeyRange) -> IndexSections {
        var rest = IndexSections()
        rest.all = all.filter { keys.contains($0.keys.start) }
        rest.follow([])
        return rest
    }
}

extension IndexSection {
    fileprivate func isCut(at key: Key) -> Bool { covers(key) && keys.start < key }
}

extension [IndexSection] {
    fileprivate var hull: KeyRange? { reduce(nil) { $1.keys.hull(with: $0) } }

    /// The section that has all entries of an index from a key on, and the keys for which it has.
    /// These end with the section, or where another one begins.
    func piece(of index: Timestamp, from key: Key) -> (place: Int, rows: KeyRange)? {
        let own = indices.filter { self[$0].definition.id == index && self[$0].stage != .removing }
        let next = own.map { self[$0].keys.start }.filter { $0 > key }.min()
        for place in own where self[place].keys.contains(key) {
            for end in [self[place].keys.end] + (next.map { [$0] } ?? []) {
                let rows = KeyRange(start: key, end: end)
                if self[place].serves(rows) { return (place, rows) }
            }
        }
        return nil
    }

    /// The pieces that have all entries of these keys together; nil if an entry may be missing.
    func pieces(of index: Timestamp, serving keys: KeyRange) -> [(place: Int, rows: KeyRange)]? {
        var (pieces, rest) = ([(place: Int, rows: KeyRange)](), keys)
        while !rest.isEmpty {
            guard let found = piece(of: index, from: rest.start) else { return nil }
            pieces.append(found)
            rest = rest.rest(after: found.rows)
        }
        return pieces
    }
}
