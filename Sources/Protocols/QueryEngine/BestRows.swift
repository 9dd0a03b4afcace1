/// The best rows of one step of a sorted query.
///
/// A heap has the worst of them on top, so one comparison of integers rejects most rows. If they
/// arrive from worst to best, as for "the ten newest", every row displaces another. So a row enters
/// as a copy of its value in reused memory, and only those that remain are converted. Rows that
/// arrive in the order of an index mostly remain, and are converted at once.
internal import Base
internal import JSONBytes
internal import QuerySyntax

struct BestRows {
    private struct Candidate {
        /// Sorts like the first sorting column, but is equal for texts that begin alike.
        let head: Int128
        let slot: Int
    }

    private struct Slot {
        /// The sorting columns and the key, followed by the value unless there is an `output`.
        var content = GroupKey()
        var output: Bytes?
        var key = 0..<0
        var version: UInt64 = 0
    }

    /// The bytes of a text that its head has. The head of NULL is above them all.
    private static let headBytes = 15
    /// The rows of a usual page.
    private static let reservedRows = 100
    /// Unused memory that a slot may keep after a larger row.
    private static let spareBytes = 4 << 10

    private let order: [Query.Order]
    private var writer: RowWriter
    private let selection: [Int]
    private let format: RowFormat
    private var limit: Int
    /// The bytes of rows that may still be converted as they enter.
    private var earlyBytes = 0
    /// If `_key` is the first sorting column, the number of keys so far. It serves as their head,
    /// because they arrive in their order and usually begin alike.
    private var keyCount: Int128?
    /// What each key adds to `keyCount`: 1, or -1 if the keys arrive backwards.
    private let keyStep: Int128
    /// The `SortedRow.order` at which the previous page has ended.
    private let after: Bytes?
    /// The rows that have ever entered the heap, unless their first sorting column is NULL.
    private(set) var enteredCount = 0
    /// While the rows have come from best to worst, it has them in that order and is no heap yet.
    private var heap: [Candidate] = []
    private var isInOrder = true
    private var worst: Candidate { heap[isInOrder ? heap.count - 1 : 0] }
    /// One for each candidate, and a free one for the current row.
    private var slots = [Slot()]
    private var free = 0
    /// The size of the candidates' sorting columns and keys. The input of a step bounds the values.
    private var orderBytes = 0

    init(_ query: Query, as format: RowFormat, limit: Int, isReverse: Bool) {
        (order, selection) = (query.order, query.selection)
        writer = RowWriter(query.outputs, as: .elements)
        self.format = format
        self.limit = limit
        (keyStep, after) = (isReverse ? -1 : 1, query.scope.after)
        if query.columns[order[0].column].source == .key { keyCount = 0 }
    }

    /// Must precede the rows.
    mutating func expectOrder(limit: Int) {
        (self.limit, earlyBytes) = (min(limit, self.limit), Limits.groupBytesPerQuery)
        heap.reserveCapacity(min(limit, Self.reservedRows))
        slots.reserveCapacity(min(limit, Self.reservedRows) + 1)
    }

    /// The `SortedRow.order` that a further row has to precede; nil while there is room.
    var cutoff: Bytes? {
        guard heap.count == limit, !heap.isEmpty else { return nil }
        return Bytes(slots[worst.slot].content.bytes[..<slots[worst.slot].key.upperBound])
    }

    // Hot path: every row that passes the conditions.
    mutating func add(_ row: borrowing RowReader) throws(QueryFailure) {
        let first = try row.cell(order[0].column)
        keyCount? += keyStep
        let head = head(of: first)
        guard heap.count < limit || head <= worst.head else { return }
        try Self.fill(&slots[free], with: row, first: first, by: order)
        if let after, compareBytes(slots[free].content.bytes, after) <= 0 { return }
        let candidate = Candidate(head: head, slot: free)
        guard heap.count < limit || precedes(candidate, worst) else { return }
        if isInOrder, !heap.isEmpty, precedes(candidate, worst) {
            heap.reverse()
            isInOrder = false
        }
        if head != .max { enteredCount += 1 }
        if earlyBytes <= 0 || !convertEarly(row) { slots[free].content.bytes += row.value }
        orderBytes += slots[free].key.upperBound
        if heap.count < limit {
            insert(candidate)
            free = slots.count
            slots.append(Slot())
        } else {
            free = heap[0].slot
            orderBytes -= slots[free].key.upperBound
            replaceWorst(with: candidate)
        }
        guard orderBytes <= Limits.groupBytesPerQuery else { throw .sortedRowsTooLarge }
    }

    /// The `SortedRow.order` of any row.
    func order(of row: borrowing RowReader) throws(QueryFailure) -> Bytes {
        var slot = Slot()
        try Self.fill(&slot, with: row, first: try row.cell(order[0].column), by: order)
        return slot.content.bytes
    }

    /// Returns false if the row fails, which counts only if it remains.
    @inline(never)
    private mutating func convertEarly(_ row: borrowing RowReader) -> Bool {
        do throws(QueryFailure) {
            let output = try Self.convert(
                selection, of: row, as: format, by: &writer, within: earlyBytes)
            earlyBytes -= output.count
            slots[free].output = output
            return true
        } catch {
            _ = writer.takeObject()
            earlyBytes = 0
            return false
        }
    }

    /// Returns the `SortedRow.content` of a row.
    private static func convert(
        _ selection: [Int], of reader: borrowing RowReader, as format: RowFormat,
        by writer: inout RowWriter, within room: Int
    ) throws(QueryFailure) -> Bytes {
        var row = SortedRow()
        for index in selection.indices {
            let cell = try reader.cell(selection[index])
            if format == .arrow { row.append(cell) } else { writer.append(cell, at: index) }
            guard row.content.count + writer.byteCount <= room else { throw .sortedRowsTooLarge }
        }
        return format == .arrow ? row.content : writer.takeObject()
    }

    private func head(of cell: Cell) -> Int128 {
        var head: Int128 = 0
        switch (cell, keyCount) {
        case (.null, _): return .max
        case (_, let number?), (.number(let number), _): head = number
        case (.float(let number), _): head = number.rank
        case (.bytes(let text), _):
            for byte in text.prefix(Self.headBytes) { head = head &<< 8 | Int128(byte) }
            head <<= 8 * max(Self.headBytes - text.count, 0)
        }
        return order[0].isDescending ? -head : head
    }

    private static func fill(
        _ slot: inout Slot, with row: borrowing RowReader, first: Cell, by order: [Query.Order]
    ) throws(QueryFailure) {
        let isSnug = slot.content.bytes.capacity <= 2 * row.value.count + spareBytes
        slot.content.bytes.removeAll(keepingCapacity: isSnug)
        slot.content.bytes.reserveCapacity(order.count * GroupKey.numberCellCount + row.key.count)
        slot.output = nil
        for index in order.indices {
            let cell = index == 0 ? first : try row.cell(order[index].column)
            slot.content.append(cell, isDescending: order[index].isDescending)
        }
        let start = slot.content.bytes.count
        slot.content.bytes += row.key
        (slot.key, slot.version) = (start..<start + row.key.count, row.version)
    }

    @inline(__always)
    private func precedes(_ left: Candidate, _ right: Candidate) -> Bool {
        guard left.head == right.head else { return left.head < right.head }
        return slots[left.slot].content.bytes.withUnsafeBytes { own in
            slots[right.slot].content.bytes.withUnsafeBytes { other in
                compareBytes(
                    own.part(0..<slots[left.slot].key.upperBound),
                    other.part(0..<slots[right.slot].key.upperBound)) < 0
            }
        }
    }

    private mutating func insert(_ candidate: Candidate) {
        var place = heap.count
        heap.append(candidate)
        while !isInOrder, place > 0, case let parent = (place - 1) / 2,
            precedes(heap[parent], candidate)
        {
            heap.swapAt(place, parent)
            place = parent
        }
    }

    private mutating func replaceWorst(with candidate: Candidate) {
        var place = 0
        while case var child = 2 * place + 1, child < heap.count {
            if child + 1 < heap.count, precedes(heap[child], heap[child + 1]) { child += 1 }
            guard precedes(candidate, heap[child]) else { break }
            heap[place] = heap[child]
            place = child
        }
        heap[place] = candidate
    }

    /// Converts the selected columns of the remaining rows, from the best to the worst.
    func rows(readBy reader: RowReader) throws(QueryFailure) -> [SortedRow] {
        var (reader, writer) = (reader, writer)
        var rows: [SortedRow] = []
        rows.reserveCapacity(heap.count)
        var room = Limits.groupBytesPerQuery
        for candidate in isInOrder ? heap : heap.sorted(by: precedes) {
            let slot = slots[candidate.slot]
            var row = SortedRow(order: slot.content.bytes, content: slot.output ?? [])
            if slot.output == nil {
                row.order = Bytes(slot.content.bytes[..<slot.key.upperBound])
                try slot.content.bytes.lend { (content) throws(QueryFailure) in
                    let value = content.part(slot.key.upperBound..<content.count)
                    try reader.begin(
                        key: content.part(slot.key), value: value, version: slot.version)
                    row.content = try Self.convert(
                        selection, of: reader, as: format, by: &writer, within: room)
                }
            }
            room -= row.byteCount
            guard room >= 0 else { throw .sortedRowsTooLarge }
            rows.append(row)
        }
        return rows
    }
}
