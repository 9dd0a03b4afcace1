/// The rows of a sorted query. The best rows of all steps are merged, in any order and with the
/// same result.
package import Base
internal import QuerySyntax

/// Frozen: stores exchange both properties.
package struct SortedRow: Hashable, Sendable {
    /// The sorting columns (`GroupKey`) and then the key. The rows of a result ascend by it.
    package var order: Bytes
    /// A JSON object. Arrow has no form for a single row, so there each cell is a `CellTag` and 16
    /// bytes, little-endian: the number, the bits of the float, or the count of following bytes.
    package var content: Bytes

    private enum CellTag: UInt8 {
        case null, number, float, bytes
    }

    private static let cellBytes = 17
    private static let overheadBytes = 64

    package init(order: Bytes = [], content: Bytes = []) {
        self.order = order
        self.content = content
    }

    /// The memory of a row, which is also more than its size in a message or a response.
    package var byteCount: Int { order.count + content.count + Self.overheadBytes }

    mutating func append(_ cell: Cell) {
        let (tag, number): (CellTag, Int128) =
            switch cell {
            case .null: (.null, 0)
            case .number(let number): (.number, number)
            case .float(let number): (.float, Int128(number.bitPattern))
            case .bytes(let bytes): (.bytes, Int128(bytes.count))
            }
        content.append(tag.rawValue)
        withUnsafeBytes(of: number.littleEndian) { content += $0 }
        if case .bytes(let bytes) = cell { content += bytes }
    }

    /// Removes the first cell of a content. It reads nothing beyond a content that is too short.
    fileprivate static func takeCell(from rest: inout Slice<UnsafeRawBufferPointer>) -> Cell {
        guard rest.count >= cellBytes else { return .null }
        let tag = CellTag(rawValue: rest[rest.startIndex])
        let number = rest.loadUnaligned(fromByteOffset: 1, as: Int128.self).littleEndian
        rest.removeFirst(cellBytes)
        switch tag {
        case .null, nil: return .null
        case .number: return .number(number)
        case .float: return .float(Double(bitPattern: UInt64(truncatingIfNeeded: number)))
        case .bytes:
            let bytes = rest.prefix(Int(clamping: number.magnitude))
            rest.removeFirst(bytes.count)
            return .bytes(UnsafeRawBufferPointer(rebasing: bytes))
        }
    }
}

package struct SortedRows: Sendable {
    private let outputs: [Query.Output]
    private let limit: Int
    package private(set) var all: [SortedRow] = []

    package init(_ query: Query, limit: Int?) {
        outputs = query.outputs
        self.limit = limit ?? Limits.sortedRowsPerQuery
    }

    package mutating func merge(_ step: QueryResult) throws(QueryFailure) {
        var (own, others) = (all[...], step.sortedRows[...])
        var merged: [SortedRow] = []
        while merged.count < limit, let row = own.first, let other = others.first {
            let isOwn = compareBytes(row.order, other.order) < 0
            merged.append(isOwn ? own.removeFirst() : others.removeFirst())
        }
        let rest = (own.isEmpty ? others : own).prefix(limit - merged.count)
        all = merged.isEmpty ? Array(rest) : merged + rest
        guard all.reduce(0, { $0 + $1.byteCount }) <= Limits.groupBytesPerQuery else {
            throw .sortedRowsTooLarge
        }
    }

    /// The rows, and the order of the last one if there may be more.
    package func page(as format: RowFormat) -> (rows: RowPage, lastOrder: Bytes?) {
        (rows(as: format), all.count == limit ? all.last?.order : nil)
    }

    package func rows(as format: RowFormat) -> RowPage {
        var writer = RowWriter(outputs, as: format)
        if format != .arrow {
            writer.reserve(byteCount: all.reduce(0) { $0 + $1.content.count + 1 })
        }
        for row in all {
            guard format == .arrow else {
                writer.append(object: row.content)
                continue
            }
            row.content.withUnsafeBytes { content in
                var rest = content[...]
                for index in outputs.indices {
                    writer.append(SortedRow.takeCell(from: &rest), at: index)
                }
            }
            writer.endRow()
        }
        return writer.page
    }
}
