/// The messages of an Arrow IPC stream: a schema, record batches without compression, and its end.
///
/// The numbers and the places of the fields are those of Arrow's `Schema.fbs` and `Message.fbs`.
package import Base

package enum ArrowStream {
    /// The format needs 8 bytes. With 16, readers can use decimals without a copy.
    private static let alignment = 16
    private static let continuation: Bytes = [0xFF, 0xFF, 0xFF, 0xFF]
    private static let metadataVersion5: Int16 = 4

    private enum Header: UInt8 {
        case schema = 1
        case recordBatch = 3
    }

    /// A complete stream with the rows of a page in the format `arrow`.
    package static func stream(of page: RowPage, _ outputs: [Query.Output]) -> Bytes {
        let fields = outputs.map { output in
            let (kind, type) = type(output.type)
            // name, nullable, type, dictionary, children
            return FlatValue.table([
                .text(output.name), .byte(1), .byte(kind), type, nil, .list([]),
            ])
        }
        let littleEndian = FlatValue.short(0)
        var stream = message(.schema, .table([littleEndian, .list(fields)]), bodyCount: 0)
        let end = continuation + [0, 0, 0, 0]
        stream.reserveCapacity(stream.count + page.bytes.count + end.count)
        stream += page.bytes
        stream += end
        return stream
    }

    /// The member of the union `Type`, and its table.
    private static func type(_ type: ColumnType) -> (UInt8, FlatValue) {
        switch type {
        // Int: bit width, signed.
        case .int64: (2, .table([.int(64), .byte(1)]))
        // FloatingPoint: double precision.
        case .float64: (3, .table([.short(2)]))
        case .bytes: (4, .table([]))
        case .text, .lowerText, .digits, .json: (5, .table([]))
        // The nanoseconds of Arrow reach only from 1677 to 2262, so these times are text.
        case .nanoTimestamp: (5, .table([]))
        case .bool: (6, .table([]))
        // Decimal: precision, scale, bit width.
        case .decimal(let precision, let scale):
            (7, .table([.int(Int32(precision)), .int(Int32(scale)), .int(128)]))
        // Date: days.
        case .date: (8, .table([.short(0)]))
        // Timestamp: microseconds, zone.
        case .timestamp: (10, .table([.short(2), .text(Bytes("UTC".utf8))]))
        case .localTimestamp: (10, .table([.short(2)]))
        }
    }

    static func batch(of columns: [ArrowColumn], rowCount: Int) -> Bytes {
        var buffers: [(Int, Int)] = []
        var bodyCount = 0
        for column in columns {
            column.forEachBuffer { buffer in
                buffers.append((bodyCount, buffer.count))
                bodyCount += (buffer.count + alignment - 1) / alignment * alignment
            }
        }
        let nodes = columns.map { (rowCount, $0.nullCount) }
        let header = FlatValue.table([.long(rowCount), .pairs(nodes), .pairs(buffers)])
        var batch = message(.recordBatch, header, bodyCount: bodyCount)
        batch.reserveCapacity(batch.count + bodyCount)
        for column in columns {
            column.forEachBuffer { buffer in
                batch.append(contentsOf: buffer)
                batch.pad(toMultipleOf: alignment)
            }
        }
        return batch
    }

    private static func message(_ kind: Header, _ header: FlatValue, bodyCount: Int) -> Bytes {
        let root = FlatValue.table([
            .short(metadataVersion5), .byte(kind.rawValue), header, .long(bodyCount),
        ])
        var message = continuation + [0, 0, 0, 0] + root.buffer
        message.pad(toMultipleOf: alignment)
        message.store(Int32(message.count - 8), at: continuation.count)
        return message
    }
}
