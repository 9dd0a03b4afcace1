/// Ranges that contain all inserted groups of versions (`VersionGroup`), in bounded memory.
///
/// A few groups are kept exactly. Beyond the capacity, the nearest ranges are joined, so the cover
/// then also contains groups between them. Ascending keys and clusters of hot keys remain precise.
/// All bytes are in one arena, because every versioned write is inserted into a cover.
/// Each range has the sum of the credits that were inserted into it.
package import Base

package struct GroupCover: Hashable, Sendable {
    package struct Capacity: Hashable, Sendable {
        package var rangeCount: Int
        /// One range is kept whatever its size.
        package var byteCount: Int

        package static let unbounded = Capacity(byteCount: .max)

        package init(rangeCount: Int = .max, byteCount: Int) {
            self.rangeCount = rangeCount
            self.byteCount = byteCount
        }
    }

    /// The bytes that a search may read in a range.
    package struct Credit: Hashable, Sendable {
        package var bytes: Int
        /// The part of `bytes` with which a search has already failed to reach the end of the
        /// range.
        package var triedBytes: Int

        package init(bytes: Int = 0, triedBytes: Int = 0) {
            self.bytes = bytes
            self.triedBytes = triedBytes
        }

        fileprivate static func + (a: Credit, b: Credit) -> Credit {
            Credit(bytes: a.bytes + b.bytes, triedBytes: a.triedBytes + b.triedBytes)
        }
    }

    /// The places of its first and its last group in the arena, which are equal for one group.
    private struct Span: Hashable, Sendable {
        var first: Range<UInt32>
        var last: Range<UInt32>
        var credit: Credit
    }

    private let capacity: Capacity
    private var arena: Bytes = []
    /// Sorted and disjoint.
    private var spans: [Span] = []
    /// The sum for all ranges.
    package private(set) var creditBytes = 0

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

    package func credit(ofRange index: Int) -> Credit { spans[index].credit }

    /// Inserts two groups and all between them.
    // Hot path: every versioned write.
    package mutating func insert(
        _ first: UnsafeRawBufferPointer, through last: UnsafeRawBufferPointer,
        credit: Credit = Credit()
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
        creditBytes += credit.bytes
        var sum = credit
        for index in touched { sum = sum + spans[index].credit }
        if touched.count == 1, keepsFirst, keepsLast {
            spans[touched.lowerBound].credit = sum
            return
        }
        let low = keepsFirst ? spans[touched.lowerBound].first : store(first)
        let isOne = touched.isEmpty && compareBytes(first, last) == 0
        let high = keepsLast ? spans[touched.upperBound - 1].last : isOne ? low : store(last)
        let span = Span(first: low, last: high, credit: sum)
        spans.replaceSubrange(touched, with: CollectionOfOne(span))
        if spans.count > capacity.rangeCount || byteCount > capacity.byteCount { shrink() }
    }

    package mutating func insert(contentsOf other: GroupCover) {
        for span in other.spans { insert(span, of: other, credit: span.credit) }
    }

    /// Inserts a range of another cover from one of its groups on, with all its credit.
    package mutating func insert(restOfRange index: Int, of other: GroupCover, from group: Bytes) {
        let span = other.spans[index]
        other.arena.withUnsafeBytes { arena in
            group.withUnsafeBytes {
                insert($0, through: arena.part(span.last), credit: span.credit)
            }
        }
    }

    /// Moves the ranges for which `select` returns a credit into a new cover, with that credit.
    package mutating func extract(_ select: (Credit) -> Credit?) -> GroupCover {
        var (kept, taken) = (GroupCover(capacity: capacity), GroupCover(capacity: capacity))
        for span in spans {
            if let credit = select(span.credit) {
                taken.insert(span, of: self, credit: credit)
            } else {
                kept.insert(span, of: self, credit: span.credit)
            }
        }
        self = kept
        return taken
    }

    private mutating func insert(_ span: Span, of other: GroupCover, credit: Credit) {
        other.arena.withUnsafeBytes {
            insert($0.part(span.first), through: $0.part(span.last), credit: credit)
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
                let high = first == last ? low : store(old.part(last))
                let credit = oldSpans[start...end].reduce(Credit()) { $0 + $1.credit }
                spans.append(Span(first: low, last: high, credit: credit))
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
