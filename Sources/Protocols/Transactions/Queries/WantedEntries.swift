/// The entries of a section that a walk has to visit, and the way to the next of them.
///
/// Each column has its allowed cells, and the row's key is a last column. An entry that fails in
/// one column tells where the next one can stand. That one rule serves `in`, `ne`, conditions
/// behind a column without any, and rows that can no longer enter a sorted page.
internal import Base
internal import QueryEngine

struct WantedEntries {
    let choice: IndexChoice
    let isReverse: Bool
    /// Whether these are all odd entries of the section, of which there is usually none.
    var areAllOdd = false
    private var columns: [CellRanges]
    /// A further limit of the bytes from one column on.
    private var window: KeyRange
    private let windowPlace: Int
    /// Whether every entry within the `span` is wanted.
    private var isContiguous: Bool

    /// Room for the cells and the row of a border, so that it seldom has to grow.
    private static let usualBorderBytes = 64

    /// - Parameter place: that of the window; nil for the column of the row.
    init(
        _ cells: [CellRanges], of rows: KeyRange, in choice: IndexChoice, isReverse: Bool = false,
        window: KeyRange = .all, at place: Int? = nil
    ) {
        let own = rows.intersection(choice.rows)
        (self.choice, self.isReverse) = (choice, isReverse)
        self.window = own.isEmpty ? .empty : window
        windowPlace = place ?? cells.count
        columns = []
        columns.reserveCapacity(cells.count + 1)
        columns += cells
        columns.append(CellRanges(last: Self.encoded(own)))
        guard let open = cells.firstIndex(where: { !$0.isFixed }) else {
            isContiguous = true
            return
        }
        // Until its sweep, a section also has entries of rows beyond its keys.
        isContiguous =
            cells[open].ranges.count == 1 && cells[(open + 1)...].allSatisfy(\.allowsAll)
            && (windowPlace <= open || window == .all) && own == choice.section.keys
            && choice.section.sweep == nil
    }

    /// The window for these rows.
    static func encoded(_ rows: KeyRange) -> KeyRange {
        func encoded(_ row: Key) -> Key {
            var bytes = Bytes(capacity: VersionedSpace.storedCount(of: row.bytes))
            VersionedSpace.append(row.bytes, to: &bytes)
            return Key(bytes)
        }
        return KeyRange(start: encoded(rows.start), end: rows.end.map(encoded))
    }

    mutating func narrow(to new: KeyRange) {
        (window, isContiguous) = (window.intersection(new), false)
    }

    /// The stored keys from the first to the last of the entries.
    var span: KeyRange {
        guard !window.isEmpty, columns.indices.allSatisfy({ !columns[$0].ranges.isEmpty }) else {
            return KeyRange(end: .least)
        }
        return KeyRange(
            start: border(after: choice.section.prefix, 0, 0, isEnd: false),
            end: border(after: choice.section.prefix, 0, columns[0].ranges.count - 1, isEnd: true))
    }

    // Hot path: every entry that a query passes.
    func contains(_ entry: UnsafeRawBufferPointer) -> Bool {
        guard !isContiguous else { return true }
        var rest = UnsafeRawBufferPointer(rebasing: entry.dropFirst(choice.section.prefix.count))
        for place in columns.indices {
            guard place != windowPlace || side(of: rest, to: window) == 0,
                let index = range(for: rest, at: place), side(of: rest, place, index) == 0
            else { return false }
            guard place < columns.count - 1 else { break }
            rest = .init(rebasing: rest.dropFirst(columns[place].count(ofFirst: rest, in: index)))
        }
        return true
    }

    /// Where the walk continues after an entry that it does not want; nil if it is complete. For a
    /// reverse walk that is an exclusive end.
    func goal(after entry: UnsafeRawBufferPointer) -> Key? {
        window.isEmpty ? nil : goal(after: entry, 0, at: choice.section.prefix.count)
    }

    /// The same among the entries that share the bytes before `offset`.
    private func goal(after entry: UnsafeRawBufferPointer, _ place: Int, at offset: Int) -> Key? {
        let rest = UnsafeRawBufferPointer(rebasing: entry.dropFirst(offset))
        var stem: Bytes { Bytes(entry.prefix(offset)) }
        let sideOfWindow = place == windowPlace ? side(of: rest, to: window) : 0
        guard sideOfWindow <= 0, var index = range(for: rest, at: place) else { return nil }
        if sideOfWindow == 0, side(of: rest, place, index) == 0, place < columns.count - 1 {
            let end = offset + columns[place].count(ofFirst: rest, in: index)
            if let deeper = goal(after: entry, place + 1, at: end) { return deeper }
            guard columns[place].isListed else {
                let passed = KeyRange(prefix: Key(Bytes(entry.prefix(end))))
                return isReverse ? passed.start : passed.end
            }
            index += isReverse ? -1 : 1
            guard columns[place].ranges.indices.contains(index) else { return nil }
        }
        return border(after: stem, place, index, isEnd: isReverse)
    }

    /// The start or the end of the entries that follow a stem with one range of a column.
    private func border(after stem: Bytes, _ place: Int, _ index: Int, isEnd: Bool) -> Key {
        func edge(of range: KeyRange, after stem: consuming Bytes) -> Key {
            guard let bound = isEnd ? range.end : range.start else {
                let whole = Key(stem)
                return whole.prefixSuccessor ?? whole
            }
            stem += bound.bytes
            return Key(stem)
        }
        var bytes = Bytes(capacity: stem.count + Self.usualBorderBytes)
        bytes += stem
        var (place, index, limit) = (place, index, Key?.none)
        // The last column is not listed.
        while true {
            if place == windowPlace, window != .all { limit = edge(of: window, after: bytes) }
            guard columns[place].isListed else { break }
            bytes += columns[place].ranges[index].start.bytes
            place += 1
            index = isEnd ? columns[place].ranges.count - 1 : 0
        }
        let own = edge(of: columns[place].ranges[index], after: consume bytes)
        return limit.map { isEnd ? min(own, $0) : max(own, $0) } ?? own
    }

    /// The first range, in the direction of the walk, that these bytes have not passed.
    private func range(for bytes: UnsafeRawBufferPointer, at place: Int) -> Int? {
        let ranges = columns[place].ranges
        guard isReverse else {
            let index = ranges.partitionPoint { side(of: bytes, to: $0) > 0 }
            return index < ranges.count ? index : nil
        }
        let count = ranges.partitionPoint { side(of: bytes, to: $0) <= 0 }
        return count > 0 ? count - 1 : nil
    }

    private func side(of bytes: UnsafeRawBufferPointer, _ place: Int, _ index: Int) -> Int {
        side(of: bytes, to: columns[place].ranges[index])
    }

    /// Negative before a range, zero within it, and positive once the walk has passed it.
    private func side(of bytes: UnsafeRawBufferPointer, to range: KeyRange) -> Int {
        func isBelow(_ key: Key) -> Bool {
            key.bytes.withUnsafeBytes { compareBytes(bytes, $0) < 0 }
        }
        let side = isBelow(range.start) ? -1 : range.end.map(isBelow) == false ? 1 : 0
        return isReverse ? -side : side
    }
}
