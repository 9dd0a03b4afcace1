/// Which keys a transaction needs, for finding its regions and for cutting it at their borders.
package import Base

extension Transaction {
    /// The smallest range with all keys of the transaction and its outcome; nil if it has none.
    package var extent: KeyRange? { hull.range }

    /// The start of `extent`.
    package var leastKey: Key? { hull.least }

    /// Visits everything in `extent`. An empty range belongs to the region of its start.
    @inline(__always)
    private func visit(key visitKey: (Key) -> Void, range visitRange: (KeyRange) -> Void) {
        func visit(_ range: KeyRange?) {
            guard let range else { return }
            if range.isEmpty { visitKey(range.start) } else { visitRange(range) }
        }
        func visit(_ operation: Operation) {
            if let key = operation.key { visitKey(key) } else { visit(operation.extent) }
        }
        if let anchor = identity?.anchor {
            visitKey(anchor)
            // The alias is at the least key, and has to be the same for each repetition.
            forEachInsert { visitKey($0.prefix) }
        }
        for comparison in comparisons {
            if let rows = comparison.rows { visit(rows.range) } else { visitKey(comparison.key) }
        }
        for operation in then { visit(operation) }
        for operation in otherwise { visit(operation) }
        if let hold { for lock in hold.keys { visitKey(lock.key) } }
        guard let readSet else { return }
        for key in readSet.keys { visitKey(key) }
        for range in readSet.ranges { visit(range) }
    }

    /// The ranges whose hull is `extent`, by their starts. None is empty.
    package var extents: [KeyRange] {
        let (keys, ranges) = keysAndRanges
        let points = keys.map { KeyRange(only: $0) }
        return ranges.isEmpty ? points : (points + ranges).sorted { $0.start < $1.start }
    }

    /// Everything in `extent`. The keys are ascending and distinct.
    package var keysAndRanges: (keys: [Key], ranges: [KeyRange]) {
        var (keys, ranges): ([Key], [KeyRange]) = ([], [])
        keys.reserveCapacity(1 + comparisons.count + then.count)
        visit(key: { keys.append($0) }, range: { ranges.append($0) })
        return (keys.ascending, ranges)
    }

    package var hull: KeyHull {
        var hull = KeyHull()
        visit(key: { hull.add($0) }, range: { hull.ofRanges = $0.hull(with: hull.ofRanges) })
        return hull
    }
}

extension CommitStep {
    /// nil for a step that asks for timestamps.
    package var extent: KeyRange? {
        guard case .prewrite(let prewrite) = self else { return KeyRange(only: anchor) }
        return prewrite.hull.range
    }
}

extension Prewrite {
    package var hull: KeyHull {
        var hull = work.hull
        hull.add(id.anchor)
        // A lock cannot end at the border of its region, as an undo in one phase does.
        if work.rangeBeyondRegion != nil { hull.ofRanges = work.footprint.ranges.first }
        return hull
    }
}

/// The extent of some keys and ranges. It keeps the two apart, because the end of a key's range is
/// an allocation.
package struct KeyHull {
    fileprivate var ofKeys: (least: Key, greatest: Key)?
    fileprivate var ofRanges: KeyRange?

    /// The outermost keys; nil if there are none, or if there are ranges too.
    package var keys: (least: Key, greatest: Key)? {
        if case .none = ofRanges { ofKeys } else { nil }
    }

    mutating func add(_ key: Key) {
        guard let known = ofKeys else { return ofKeys = (key, key) }
        if known.greatest < key {
            ofKeys?.greatest = key
        } else if key < known.least {
            ofKeys?.least = key
        }
    }

    var least: Key? { ofRanges == nil ? ofKeys?.least : range?.start }

    package var range: KeyRange? {
        guard let ofKeys else { return ofRanges }
        return KeyRange(start: ofKeys.least, end: ofKeys.greatest.successor).hull(with: ofRanges)
    }
}
