/// A range delete takes effect at one instant in all regions, even if its outcome is unknown.
///
/// A missing key that only this delete can have removed proves that it has taken effect. No later
/// read may return a value in its range that is older than the delete. Stale reads are exempt.
/// One page or count includes all keys that only the delete changes, or none of them.
internal import Base
internal import Raw

struct AtomicRangeDeletes {
    let history: History
    let presence: Presence

    func violations() -> [Violation] {
        guard !history.borders.isEmpty else { return [] }
        return orderViolations() + history.calls.filter(\.mayHaveWritten).compactMap(tornRead)
    }

    private func tornRead(of delete: Call) -> Violation? {
        guard case .deleteRange(let range, _) = delete.command else { return nil }
        var keys = SimKeys.sorted.filter(range.contains)
        for call in history.calls[delete.id...] {
            guard call.invokedAt < delete.effectBefore, keys.count > 1 else { break }
            guard !call.command.isWrite, call.isAcknowledged, let read = call.command.extent
            else { continue }
            keys.removeAll {
                !presence.isUnchanged(
                    $0, from: delete.invokedAt, to: call.effectBefore, without: delete.id)
            }
            guard call.showsSome(of: keys.filter(read.contains), in: read, presence) else {
                continue
            }
            return Violation(
                checker: .rangeDeletes,
                message: "call \(call.id) \(call.command.shown) saw a part of call \(delete.id) "
                    + delete.command.shown)
        }
        return nil
    }

    private func orderViolations() -> [Violation] {
        var writtenAt: [Bytes: Instant] = [:]
        for call in history.calls {
            if let stored = call.command.storedValue { writtenAt[stored.value] = call.effectBefore }
        }
        var absences: [(call: Call, key: Key)] = []
        var values: [(call: Call, key: Key, writtenAt: Instant)] = []
        for call in history.calls where call.ask?.staleMilliseconds == nil {
            for (key, seen) in call.seenValues {
                switch seen {
                case .absent: absences.append((call, key))
                case .value(let value, _):
                    values.append((call, key, writtenAt[value] ?? .distantFuture))
                }
            }
        }
        return history.calls.filter(\.mayHaveWritten).compactMap { delete in
            guard case .deleteRange(let range, _) = delete.command,
                let old = values.last(where: {
                    $0.writtenAt < delete.invokedAt && range.contains($0.key)
                }),
                old.call.effectBefore > delete.invokedAt
            else { return nil }
            let gone = absences.first { call, key in
                call.effectBefore > delete.invokedAt && range.contains(key)
                    && call.precedes(old.call)
                    && presence.isCertain(
                        key, from: call.invokedAt, to: call.effectBefore, without: delete.id)
            }
            guard let gone else { return nil }
            return Violation(
                checker: .rangeDeletes,
                message: "call \(delete.id) \(delete.command.shown) had deleted \(gone.key.shown) "
                    + "for call \(gone.call.id), but not \(old.key.shown) for the later call "
                    + "\(old.call.id)")
        }
    }
}

extension Call {
    /// Whether its page or count certainly includes some of the keys, but not all.
    fileprivate func showsSome(of keys: [Key], in range: KeyRange, _ presence: Presence) -> Bool {
        if case .page(let entries, cursor: nil)? = answer {
            let shown = entries.count { keys.contains($0.key) }
            return 0 < shown && shown < keys.count
        }
        guard case .counted(let count)? = answer else { return false }
        let others = SimKeys.sorted.count {
            range.contains($0) && !keys.contains($0)
                && !presence.isExcluded($0, from: invokedAt, to: effectBefore, without: id)
        }
        return others < count && count < keys.count
    }

    fileprivate func precedes(_ other: Call) -> Bool {
        guard request == other.request else { return effectBefore < other.invokedAt }
        return id < other.id && !(command.isWrite && other.command.isWrite)
    }
}
