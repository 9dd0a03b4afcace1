/// Derives from a history whether a key was certainly present or certainly absent during an
/// interval. Overlapping calls give no certainty, so the result is sound but incomplete.
///
/// A key is present if a write was acknowledged and every possible delete ended before this write
/// began. Absence is symmetric.
internal import Base
internal import Raw

struct Presence {
    private struct Write {
        var id: Int
        var invoked: Instant
        var effectBefore: Instant
        var isAcknowledged: Bool
        var stores: Bool
        var removes: Bool
        var expires: Bool
    }

    /// The writes of each key, sorted by start.
    private var writes: [Key: [Write]] = [:]
    /// For each write, the latest end of all writes up to it. It bounds the backward search.
    private var latestEnds: [Key: [Instant]] = [:]

    init(_ history: History) {
        for call in history.calls where call.mayHaveWritten {
            let effect = call.command.effectOnPresence
            let write = Write(
                id: call.id, invoked: call.invokedAt, effectBefore: call.effectBefore,
                isAcknowledged: call.isAcknowledged, stores: effect == .stores,
                removes: effect == .removes,
                expires: call.command.storedValue?.timeToLive != nil)
            if case .deleteRange(let range, _) = call.command {
                for key in SimKeys.sorted where range.contains(key) { add(write, key) }
            } else if let key = call.command.writtenKey {
                add(write, key)
            }
        }
    }

    private mutating func add(_ write: Write, _ key: Key) {
        let latest = latestEnds[key]?.last ?? .origin
        writes[key, default: []].append(write)
        latestEnds[key, default: []].append(max(latest, write.effectBefore))
    }

    /// Whether the key was there, for certain, all the time from `start` to `end`.
    func isCertain(_ key: Key, from start: Instant, to end: Instant, without id: Int) -> Bool {
        holds(
            key, from: start, to: end, without: id, isGood: { $0.stores && !$0.expires },
            initially: false)
    }

    /// Whether the key was there, and certainly not written, from `start` to `end`.
    func isUnchanged(_ key: Key, from start: Instant, to end: Instant, without id: Int) -> Bool {
        holds(
            key, from: start, to: end, without: id,
            isGood: { $0.stores && !$0.expires && $0.effectBefore < start }, initially: false)
    }

    /// Whether the key was absent, for certain, all the time from `start` to `end`.
    func isExcluded(_ key: Key, from start: Instant, to end: Instant, without id: Int) -> Bool {
        holds(key, from: start, to: end, without: id, isGood: \.removes, initially: true)
    }

    /// Whether some acknowledged good write ended before `start`, and every bad write that may have
    /// happened up to `end` was over before it was asked for.
    private func holds(
        _ key: Key, from start: Instant, to end: Instant, without id: Int,
        isGood: (Write) -> Bool, initially: Bool
    ) -> Bool {
        guard let writes = writes[key], let latestEnds = latestEnds[key] else { return initially }
        var latestBad = Instant.origin
        var hasBad = false
        var index = firstIndex(after: end, in: writes) - 1
        // Searches backwards for a good write that began after every bad write had ended.
        var best = Instant.origin
        var hasGood = false
        while index >= 0 {
            let write = writes[index]
            if write.id != id {
                if isGood(write) {
                    if write.isAcknowledged, write.effectBefore < start {
                        best = max(best, write.invoked)
                        hasGood = true
                    }
                } else {
                    latestBad = max(latestBad, write.effectBefore)
                    hasBad = true
                }
            }
            if hasGood, latestBad >= best { return false }
            index -= 1
            // Nothing further back ended late enough to matter.
            if hasGood, index >= 0, latestEnds[index] < best { return true }
        }
        if hasGood { return true }
        return initially && !hasBad
    }

    private func firstIndex(after end: Instant, in writes: [Write]) -> Int {
        var low = 0
        var high = writes.count
        while low < high {
            let middle = (low + high) / 2
            if writes[middle].invoked > end { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

extension RawCommand {
    fileprivate enum EffectOnPresence {
        case stores, removes
        /// The command may remove the value or keep it.
        case mayEither
    }

    fileprivate var effectOnPresence: EffectOnPresence {
        switch self {
        case .put, .increment: .stores
        case .delete, .deleteRange: .removes
        case .compareAndSwap(let swap): swap.replacement == .delete ? .removes : .stores
        case .touch, .get, .scan, .count: .mayEither
        }
    }
}
