/// Turns conditions on the elements of a path into keys and ranges of keys.
///
/// The segments of an *ordered* element sort like its values, with NULL last. Those of a text do
/// not, because an escaped byte sorts after the letters. So a bound on a text is a set of ranges:
/// about two for each position at which another text can first differ from it.
internal import Base

package struct KeyCondition: Sendable {
    package enum Test: Equatable, Sendable {
        case equal, null, notNull, prefix
        /// An equality whose nth alternative belongs to the nth one of the previous condition.
        case paired
        /// Two inclusive bounds of one element.
        case between
        /// With several values, `below` and `above` compare rows that span the following elements.
        case below(isInclusive: Bool)
        case above(isInclusive: Bool)
    }

    let element: Int
    let test: Test
    /// A row is selected if it passes the test with any of these.
    let alternatives: [[SQLCell]]

    package init(_ element: Int, _ test: Test, _ alternatives: [[SQLCell]]) {
        (self.element, self.test, self.alternatives) = (element, test, alternatives)
    }
}

struct KeySelection {
    private(set) var keys: [Key] = []
    /// The selected ranges, disjoint and ascending.
    private(set) var ranges: [KeyRange] = []
    /// The prefix of the path, and the segments that all selected keys share.
    private(set) var stem: Bytes
    private let table: Table
    private let path: Table.Path
    private let unordered: UInt32
    /// How many bytes of a text count in a bound.
    private var depth = Limits.sqlBoundBytes

    /// - Parameter conditions: an equality or `null` for each of the first elements, and then any
    ///   others that begin at one of these or at the next.
    /// - Parameter unordered: a bit for each element that is not ordered.
    init(_ conditions: [KeyCondition], on path: Table.Path, of table: Table, unordered: UInt32) {
        (self.table, self.path, self.unordered) = (table, path, unordered)
        stem = path.prefix.bytes
        let equalities = conditions.prefix { [.equal, .paired, .null].contains($0.test) }
        var choices = [(stem: stem, number: 0)]
        for condition in equalities {
            func segment(_ value: SQLCell) -> Bytes {
                table.segment(value, of: condition.element, in: path)
            }
            let segments: [Bytes?] =
                condition.test == .null
                ? [segment(.null)]
                : condition.alternatives.map { $0[0] == .null ? nil : segment($0[0]) }
            choices = choices.flatMap { stem, own in
                (condition.test == .paired ? own..<own + 1 : segments.indices).compactMap {
                    number in segments[number].map { (stem + $0 + [ascii("/")], number) }
                }
            }
            if choices.count == 1 { stem = choices[0].stem }
        }
        let stems = choices.map(\.stem)
        if equalities.count == path.width, stems.allSatisfy({ path.isUnique(at: Key($0)) }) {
            keys = stems.map { Key($0.dropLast()) }.filter { $0.bytes.count <= Limits.keyBytes }
            return
        }
        let limits = conditions.dropFirst(equalities.count)
        let bounds = stems.count * limits.reduce(0) { $0 + $1.alternatives.count }
        depth = max(1, min(depth, Limits.sqlBoundBytesPerScan / max(bounds, 1)))
        ranges =
            stems.flatMap { stem in
                limits.reduce([Self.range(prefix: stem)]) { ranges, limit in
                    let start = Self.shorten(stem, by: equalities.count - limit.element)
                    let allowed = limit.alternatives.flatMap { select($0, by: limit, after: start) }
                    return ranges.intersection(allowed.merged)
                }
            }.merged
    }

    /// Removes the last segments of a stem.
    private static func shorten(_ stem: Bytes, by count: Int) -> Bytes {
        (0..<count).reduce(stem) { stem, _ in
            Bytes(stem[...(stem.dropLast().lastIndex(of: ascii("/")) ?? 0)])
        }
    }

    private func select(_ values: [SQLCell], by limit: KeyCondition, after stem: Bytes)
        -> [KeyRange]
    {
        let element = limit.element
        func compare(_ row: ArraySlice<SQLCell>, isAbove: Bool, _ isInclusive: Bool) -> [KeyRange] {
            beyond(row, from: element, after: stem, isAbove: isAbove, isInclusive: isInclusive)
        }
        switch limit.test {
        case .equal, .paired, .null: return [Self.range(prefix: stem)]
        case .notNull: return notNull(element, after: stem)
        case .prefix:
            guard values[0] != .null else { return [] }
            let encoding = table.encoding(of: element, in: path)
            let start = stem + encoding.segment(values[0])
            guard encoding == .padded else { return [Self.range(prefix: start)] }
            // The spaces at the end of a prefix may be padding, which is not stored.
            return [
                ending(start, in: element),
                Self.range(prefix: stem + Encoding.text.segment(values[0])),
            ]
        case .between:
            return compare(values[..<1], isAbove: true, true).merged
                .intersection(compare(values[1...], isAbove: false, true).merged)
        case .below(let isInclusive): return compare(values[...], isAbove: false, isInclusive)
        case .above(let isInclusive): return compare(values[...], isAbove: true, isInclusive)
        }
    }

    /// `(a, b) > (x, y)` means `a > x OR a = x AND b > y`, also with NULLs.
    private func beyond(
        _ row: ArraySlice<SQLCell>, from element: Int, after stem: Bytes, isAbove: Bool,
        isInclusive: Bool
    ) -> [KeyRange] {
        guard let value = row.first, value != .null else { return [] }
        let encoding = table.encoding(of: element, in: path)
        let key = stem + table.segment(value, of: element, in: path)
        var (ranges, equal) = ([KeyRange](), Self.range(key, key + [ascii("0")]))
        if !isOrdered(element), case .bytes(var text) = value {
            while encoding == .padded, text.last == ascii(" ") { text.removeLast() }
            var start = stem
            for byte in text.prefix(depth) {
                let others = isAbove ? Int(byte) + 1..<256 : 0..<Int(byte)
                ranges += continuing(start, with: others, in: element)
                if !isAbove { ranges.append(ending(start, in: element)) }
                start += (encoding == .padded ? .text : encoding).segment(.bytes([byte]))
            }
            if text.count > depth { return ranges + [Self.range(prefix: start)] }
            if isAbove { ranges += continuing(key, with: 0..<256, in: element) }
            equal = ending(key, in: element)
        } else {
            let side =
                isAbove ? KeyRange(start: equal.end ?? equal.start) : KeyRange(end: equal.start)
            ranges = notNull(element, after: stem).intersection([side])
        }
        guard row.count > 1 else { return isInclusive ? ranges + [equal] : ranges }
        let inner = beyond(
            row.dropFirst(), from: element + 1, after: key + [ascii("/")], isAbove: isAbove,
            isInclusive: isInclusive)
        // No key lies between an ordered segment and its slash, so the two parts can be one range.
        let bridge = isOrdered(element) && !isAbove ? [Self.range(key, key + [ascii("/")])] : []
        return ranges + bridge + inner
    }

    private func isOrdered(_ element: Int) -> Bool { unordered & (1 << element) == 0 }

    /// Whether a key with this beginning ends with the segment of this element.
    private func isLast(_ element: Int, after start: Bytes) -> Bool {
        element == path.width - 1 && path.isUnique(at: Key(start))
    }

    private func notNull(_ element: Int, after stem: Bytes) -> [KeyRange] {
        let all = Self.range(prefix: stem)
        let isNotNull =
            !path.clauses.isComputed && table.description.columns[path.columns[element]].isNotNull
        if isNotNull || path.omitsNulls { return [all] }
        let before = Self.range(stem, stem + "~".utf8)
        let after = KeyRange(start: Key(bound: stem + "~0".utf8), end: all.end)
        return isOrdered(element) ? [before] : [before, after]
    }

    /// The keys whose text ends here.
    private func ending(_ start: Bytes, in element: Int) -> KeyRange {
        isLast(element, after: start)
            ? Self.range(start, start + "-".utf8) : Self.range(start + "/".utf8, start + "0".utf8)
    }

    /// The keys whose text continues with one of these bytes, whether plain or escaped.
    private func continuing(_ start: Bytes, with bytes: Range<Int>, in element: Int) -> [KeyRange] {
        func plain(_ byte: Int) -> Key? {
            byte < 256 ? Key(bound: start + [UInt8(byte)]) : Self.range(prefix: start).end
        }
        func escaped(_ byte: Int) -> Bytes {
            start + (byte < 256 ? Encoding.escaped(UInt8(byte)) : [0x7F])
        }
        let runs = isLast(element, after: start) ? [0x2D..<0x7E] : [0x2D..<0x2F, 0x30..<0x7E]
        return (runs + [0x7F..<256]).map(bytes.clamped).filter { !$0.isEmpty }.map {
            KeyRange(start: Key(bound: start + [UInt8($0.lowerBound)]), end: plain($0.upperBound))
        } + [Self.range(escaped(bytes.lowerBound), escaped(bytes.upperBound))]
    }

    static func range(_ start: Bytes, _ end: Bytes) -> KeyRange {
        KeyRange(start: Key(bound: start), end: Key(bound: end))
    }

    static func range(prefix: Bytes) -> KeyRange {
        range(prefix, Key(prefix).prefixSuccessor?.bytes ?? prefix)
    }
}

extension [KeyRange] {
    /// The same keys as disjoint, ascending ranges that are not empty.
    var merged: [KeyRange] {
        var result: [KeyRange] = []
        for range in sorted(by: { $0.start < $1.start }) where !range.isEmpty {
            guard let last = result.last, last.end.map({ range.start <= $0 }) ?? true else {
                result.append(range)
                continue
            }
            result[result.count - 1].end = last.end.flatMap { end in
                range.end.map { Swift.max($0, end) }
            }
        }
        return result
    }

    /// Both lists have to be disjoint and ascending.
    func intersection(_ other: [KeyRange]) -> [KeyRange] {
        var (left, right, result) = (self[...], other[...], [KeyRange]())
        while let one = left.first, let two = right.first {
            let common = one.intersection(two)
            if !common.isEmpty { result.append(common) }
            if common.end == one.end { left.removeFirst() } else { right.removeFirst() }
        }
        return result
    }
}
