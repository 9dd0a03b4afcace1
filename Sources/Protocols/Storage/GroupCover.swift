/// Ranges that contain all inserted groups of versions (`VersionGroup`), in bounded memory.
///
/// A few groups are kept exactly. Beyond the capacity, the nearest ranges are joined, so the cover
/// then also contains groups between them. Ascending keys and clusters of hot keys remain precise.
/// All bytes are in one arena, because every versioned write is inserted into a cover.
package import Base

package struct GroupCover: Hashable, Sendable {
    package struct Capacity: Hashable, Sendable {
        package var rangeCount: Int
        /// One range is kept whatever its size.
        package var byteCount: Int

        package init(rangeCount: Int = .max, byteCount: Int) {
            self.rangeCount = rangeCount
            self.byteCount = byteCount
        }
    }

    /// The places of its first and its last group in the arena, which are equal for one group.
    private struct Span: Hashable, Sendable {
        var first: Range<UInt32>
        var last: Range<UInt32>
    }

    private let capacity: Capacity
    private var arena: Bytes = []
    /// Sorted and disjoint.
    private var spans: [Span] = []

    package init(capacity: Capacity) { self.capacity = capacity }

    package var isEmpty: Bool { spans.isEmpty }
    package var byteCount: Int { arena.count + spans.count * MemoryLayout<Span>.stride }

    /// Sorted and disjoint ranges of stored keys.
    package var ranges: [KeyRange] {
        arena.withUnsafeBytes { arena in
            spans.map {
                KeyRange(
                    start: Key(Bytes(arena.part($0.first))),
                    end: Key(Bytes(arena.part($0.last))).prefixSuccessor)
            }
        }
    }

    /// Inserts two groups and all between them.
    // Hot path: every versioned write.
    package mutating func insert(
        _ first: UnsafeRawBufferPointer, through last: UnsafeRawBufferPointer
    ) {
        let (touched, keepsFirst, keepsLast) = arena.withUnsafeBytes { arena in
            func precedes(_ span: Span) -> Bool { compareBytes(arena.part(span.last), first) < 0 }
            // Ascending keys need no search.
            let start =
                spans.last.map(precedes) == true
                ? spans.count : spans.partitionPoint { precedes($0) }
            var end = start
            while end < spans.count, compareBytes(arena.part(spans[end].first), last) <= 0 {
                end += 1
            }
            guard start < end else { return (start..<end, false, false) }
            return (
                start..<end, compareBytes(arena.part(spans[start].first), first) <= 0,
                compareBytes(arena.part(spans[end - 1].last), last) >= 0
            )
        }
        if touched.count == 1, keepsFirst, keepsLast { return }
        let low = keepsFirst ? spans[touched.lowerBound].first : store(first)
        let isOne = touched.isEmpty && compareBytes(first, last) == 0
        let high = keepsLast ? spans[touched.upperBound - 1].last : isOne ? low : store(last)
        spans.replaceSubrange(touched, with: CollectionOfOne(Span(first: low, last: high)))
        if spans.count > capacity.rangeCount || byteCount > capacity.byteCount { shrink() }
    }

    package mutating func insert(contentsOf other: GroupCover) {
        other.arena.withUnsafeBytes { arena in
            for span in other.spans {
                insert(arena.part(span.first), through: arena.part(span.last))
            }
        }
    }

    private mutating func store(_ group: UnsafeRawBufferPointer) -> Range<UInt32> {
        let start = UInt32(arena.count)
        arena.append(contentsOf: group)
        return start..<UInt32(arena.count)
    }

    /// Frees about half of the capacity, so that the cost is spread over many insertions.
    private mutating func shrink() {
        let groupBytes = spans.reduce(0) { $0 + $1.first.count + $1.last.count }
        let spanBytes = groupBytes / spans.count + MemoryLayout<Span>.stride
        var count = min(spans.count, capacity.rangeCount / 2, capacity.byteCount / 2 / spanBytes)
        repeat {
            join(into: max(count, 1))
            count /= 2
        } while byteCount > capacity.byteCount && spans.count > 1
    }

    /// Keeps the widest gaps, and drops the unused bytes of the arena.
    private mutating func join(into count: Int) {
        let (old, oldSpans) = (arena, spans)
        (arena, spans) = ([], [])
        old.withUnsafeBytes { old in
            let gaps = oldSpans.indices.dropLast().map { index in
                let (last, next) = (oldSpans[index].last, oldSpans[index + 1].first)
                return (nearness: Self.nearness(old.part(last), old.part(next)), index: index)
            }
            let widest = gaps.sorted { $0 < $1 }.prefix(count - 1).map(\.index)
            var start = 0
            for end in widest.sorted() + [oldSpans.count - 1] {
                let (first, last) = (oldSpans[start].first, oldSpans[end].last)
                let low = store(old.part(first))
                spans.append(Span(first: low, last: first == last ? low : store(old.part(last))))
                start = end + 1
            }
        }
    }

    /// Grows with the common prefix, and shrinks with the difference of the next bytes.
    private static func nearness(_ low: UnsafeRawBufferPointer, _ high: UnsafeRawBufferPointer)
        -> Int
    {
        let count = min(low.count, high.count)
        var index = 0
        while index < count, low[index] == high[index] { index += 1 }
        return index << 8 - (index < count ? Int(high[index]) - Int(low[index]) : 0)
    }
}

extension UnsafeRawBufferPointer {
    fileprivate func part(_ place: Range<UInt32>) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: self[Int(place.lowerBound)..<Int(place.upperBound)])
    }
}
