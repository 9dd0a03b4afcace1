/// Ranges in which an open transaction has written every key of its snapshot, so that its scans
/// need not read them. History without them: (1) a client scans 100 keys and deletes them, again
/// and again, (2) each scan reads all keys that it has deleted so far.
internal import Base

struct OverwrittenRanges: Sendable {
    /// The least number of keys for which a range is kept. It bounds the number of ranges.
    static let keysMin = 8

    /// They ascend, and do not touch.
    private var ranges: [KeyRange] = []

    mutating func insert(_ new: KeyRange) {
        let first = ranges.partitionPoint { $0.end.map { $0 < new.start } ?? false }
        let end = ranges.partitionPoint { old in new.end.map { old.start <= $0 } ?? true }
        ranges.replaceSubrange(
            first..<end, with: [ranges[first..<end].reduce(new) { $0.hull(with: $1) }])
    }

    /// What is left of a range without the overwritten keys at which its scan would begin.
    func trimming(_ range: KeyRange, reverse: Bool) -> KeyRange {
        let none = KeyRange(start: range.start, end: range.start)
        var rest = range
        if reverse {
            let after = ranges.partitionPoint { old in range.end.map { old.start < $0 } ?? true }
            guard after > 0, range.intersection(ranges[after - 1]).end == range.end else {
                return range
            }
            rest.end = ranges[after - 1].start
        } else {
            let after = ranges.partitionPoint { $0.start <= range.start }
            guard after > 0, ranges[after - 1].contains(range.start) else { return range }
            guard let end = ranges[after - 1].end else { return none }
            rest.start = end
        }
        return rest.isEmpty ? none : rest
    }
}
