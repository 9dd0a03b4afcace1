/// No version under a ready unique index has a duplicate or an odd row. Every listed violation and
/// every refusal as a duplicate has a reason, and a refused write changes nothing.
internal import Base

struct UniqueRows {
    let rows: RowReplay
    let history: IndexHistory

    func violations() -> [Violation] {
        let unique = history.indexes.filter(\.index.isUnique)
        let faults =
            unique.map(duplicate) + unique.map(needlessViolation)
            + history.writes.map(needlessRefusal)
        return faults.compactMap { Violation(.uniqueness, $0) } + wrongOutcomes()
    }

    private func offenders(of index: SimIndex, at version: UInt64) -> [String] {
        index.offenders(among: rows.rows(in: index.keys, at: version))
    }

    private func duplicate(under life: IndexLife) -> String? {
        guard let first = life.readyFrom else { return nil }
        for version in rows.versions(from: first, through: life.removedAfter ?? .max) {
            let keys = offenders(of: life.index, at: version)
            if keys.isEmpty { continue }
            return "\(life.index.name) is ready at \(first), and \(keys) violate it at \(version)"
        }
        return nil
    }

    private func needlessViolation(of life: IndexLife) -> String? {
        var accused = life.accused
        for version in rows.versions(from: life.declaredAfter, through: .max)
        where !accused.isEmpty {
            accused.subtract(offenders(of: life.index, at: version))
        }
        return accused.min().map { "\($0) is listed, and has never violated \(life.index.name)" }
    }

    /// The write has a `mail` twice, or one that a row held while the request ran. A row that the
    /// write replaces does not count. The values of an undo are unknown.
    private func needlessRefusal(of write: RowWrite) -> String? {
        guard case .duplicate(let name) = write.outcome else { return nil }
        guard let index = history.indexes.last(where: { $0.index.name == name })?.index,
            index.isUnique
        else { return "a duplicate names \(name), which is no unique index" }
        let replaced = write.changes.filter {
            $0.kind == .put || $0.kind == .delete || $0.mail != nil
        }
        let present = rows.spans.filter {
            $0.versions.overlaps(write.versions) && index.keys.contains($0.key)
        }
        let holders = present.map(\.row).filter { row in
            index.selects(row) && !replaced.contains { $0.key == row.key }
        }
        let claims = write.changes.flatMap { Self.claims(of: $0, in: index, over: present) }
        let all = claims + holders.map { ($0.key, $0[.mail] ?? .null) }
        let isHeld = claims.contains { key, mail in
            all.contains {
                $0.key != key && $0.mail == mail
                    && index.folder(of: $0.key) == index.folder(of: key)
            }
        }
        guard !isHeld, !write.changes.isEmpty else { return nil }
        return "\(name) has refused \(write.shown), whose values were free in \(write.versions)"
    }

    /// The values that a change may claim. A patch can make a row meet the conditions of the index,
    /// and then claims the `mail` that it had.
    private static func claims(
        of change: RowChange, in index: SimIndex, over rows: [RowReplay.Span]
    )
        -> [(key: String, mail: SimCell)]
    {
        guard change.key.hasPrefix(index.prefix), let value = change.value else { return [] }
        let written = SimRow(Key(utf8: change.key), version: 0, Bytes(value.written.utf8))
        var sources = change.kind == .merge || index.selects(written) ? [written] : []
        if change.kind == .merge, change.mail == nil, !index.conditions.isEmpty {
            sources = rows.map(\.row).filter { $0.key == change.key }
        }
        return sources.compactMap { $0[.mail] }.filter { $0 != .null }.map { (change.key, $0) }
    }

    private func wrongOutcomes() -> [Violation] {
        // A touch or an undo writes a mark again, so only the first version of each mark counts.
        let marks = rows.spans.map { ($0.row.members["mark"] ?? .null, $0.row.version) }
        let firstVersions = Dictionary(marks, uniquingKeysWith: min)
        return history.writes.compactMap { write in
            let found = write.changes.compactMap(\.mark).map {
                firstVersions[.number(tenths: $0 * 10)]
            }
            let wanted: UInt64? =
                switch write.outcome {
                case .committed(let version): version
                case .duplicate, .refused: nil
                case .unknown: found.first ?? nil
                }
            guard found.contains(where: { $0 != wanted }) else { return nil }
            return Violation(
                .atomicity, "\(write.shown) is \(write.outcome), and wrote at \(found)")
        }
    }
}

extension RowWrite {
    fileprivate var shown: Substring { SimJSON.objects(changes.map(\.fields)).written.prefix(600) }
}
