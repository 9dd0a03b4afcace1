/// Makes the ranges few and short that a request for timestamps names (`RecentWrites`).
///
/// Every step only adds keys. A range that is too wide costs a read which finds nothing.
package import Base

package enum NamedRanges {
    /// At most `limit` ascending and disjoint ranges with short bounds, which contain all those.
    package static func covering(_ ranges: [KeyRange], limit: Int) -> [KeyRange] {
        let short = ranges.map { $0.rounded(to: Limits.namedBoundBytes) }
        if short.count == 1, !short[0].isEmpty { return short }
        let merged = KeySet(Transaction.Footprint(ranges: short)).ranges
        guard merged.count > limit else { return merged }
        let size = (merged.count + limit - 1) / limit
        return stride(from: 0, to: merged.count, by: size).map { first in
            KeyRange(
                start: merged[first].start, end: merged[min(first + size, merged.count) - 1].end)
        }
    }
}

extension KeyRange {
    /// The smallest range that contains both.
    package func hull(with other: KeyRange?) -> KeyRange {
        guard let other else { return self }
        let last = end.flatMap { end in other.end.map { max(end, $0) } }
        return KeyRange(start: min(start, other.start), end: last)
    }

    /// The smallest range that contains this one, and has no longer bounds.
    func rounded(to byteCount: Int) -> KeyRange {
        var range = self
        if start.bytes.count > byteCount { range.start = Key(Bytes(start.bytes[..<byteCount])) }
        if let end, end.bytes.count > byteCount {
            range.end = Key(Bytes(end.bytes[..<byteCount])).prefixSuccessor
        }
        return range
    }
}
