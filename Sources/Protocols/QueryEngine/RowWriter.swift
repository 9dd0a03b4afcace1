/// Writes the rows of a result in the format of the response. A reader thread does this, so that
/// the event loops only pass bytes on.
package import Base
internal import JSONBytes

/// Frozen: the raw values are sent between stores.
package enum RowFormat: UInt64, Hashable, Sendable {
    /// JSON objects with commas between them.
    case elements
    /// JSON objects with a newline after each.
    case lines
    /// One record batch of Arrow IPC, or nothing if there are no rows.
    case arrow
}

package struct RowPage: Hashable, Sendable {
    package var rowCount: Int
    package var bytes: Bytes

    package init(rowCount: Int = 0, bytes: Bytes = []) {
        self.rowCount = rowCount
        self.bytes = bytes
    }
}

struct RowWriter {
    private let format: RowFormat
    private let types: [ColumnType]
    private let isQuoted: [Bool]
    /// What precedes each value in JSON, such as `,"name":`.
    private var labels: [Bytes] = []
    private var json = Bytes()
    private var columns: [ArrowColumn] = []
    private var columnBytes = 0
    private(set) var rowCount = 0

    init(_ outputs: [Query.Output], as format: RowFormat) {
        self.format = format
        types = outputs.map(\.type)
        isQuoted = outputs.map(\.isQuoted)
        guard format != .arrow else {
            columns = types.map(ArrowColumn.init)
            return
        }
        for output in outputs {
            var label = [UInt8(ascii: labels.isEmpty ? "{" : ",")]
            output.name.withUnsafeBytes { JSONStrings.append($0, to: &label) }
            labels.append(label + [UInt8(ascii: ":")])
        }
    }

    var byteCount: Int { json.count + columnBytes }

    var page: RowPage {
        guard rowCount > 0 else { return RowPage() }
        let bytes =
            switch format {
            case .elements: Bytes(json.dropLast())
            case .lines: json
            case .arrow: ArrowStream.batch(of: columns, rowCount: rowCount)
            }
        return RowPage(rowCount: rowCount, bytes: bytes)
    }

    /// Takes the cells of a row in their order.
    // Hot path: once per row and selected column.
    mutating func append(_ cell: Cell, at index: Int) {
        if format == .arrow, case .nanoTimestamp = types[index], case .number(let time) = cell {
            TimeCell.text(ofNanoseconds: time).withUnsafeBytes { append(.bytes($0), at: index) }
        } else if format == .arrow {
            columnBytes += columns[index].append(cell, row: rowCount)
        } else {
            json.append(contentsOf: labels[index])
            if isQuoted[index], case .number(let number) = cell {
                return quoted { ExactNumber.append(number, scale: 0, to: &$0) }
            }
            write(cell, as: types[index])
        }
    }

    /// Takes a whole row that another writer of JSON has written.
    mutating func append(object: Bytes) {
        rowCount += 1
        json += object
        json.append(UInt8(ascii: format == .lines ? "\n" : ","))
    }

    mutating func endRow() {
        rowCount += 1
        guard format != .arrow else { return }
        if labels.isEmpty { json.append(UInt8(ascii: "{")) }
        json.append(UInt8(ascii: "}"))
        json.append(UInt8(ascii: format == .lines ? "\n" : ","))
    }

    /// Ends the only row of JSON and removes it, so that the next one reuses its memory.
    mutating func takeObject() -> Bytes {
        endRow()
        let object = Bytes(json.dropLast())
        json.removeAll(keepingCapacity: true)
        rowCount = 0
        return object
    }

    /// Writes a value in a form that a column of its type accepts.
    private mutating func write(_ cell: Cell, as type: ColumnType) {
        switch (cell, type) {
        case (.null, _): json += "null".utf8
        case (.number(let number), .bool): json += (number == 0 ? "false" : "true").utf8
        case (.number(let days), .date):
            quoted { CivilDate(days: Int(clamping: days)).append(to: &$0) }
        case (.number(let time), .timestamp), (.number(let time), .localTimestamp):
            quoted {
                CivilTime(microseconds: Int(clamping: time)).append(to: &$0)
                if type == .timestamp { $0.append(UInt8(ascii: "Z")) }
            }
        case (.number(let time), .nanoTimestamp):
            quoted { $0 += TimeCell.text(ofNanoseconds: time) }
        case (.number(let number), _): ExactNumber.append(number, scale: type.scale ?? 0, to: &json)
        case (.float(let number), _) where number.isFinite: json += number.description.utf8
        case (.float(let number), _):
            quoted { $0 += (number.isNaN ? "NaN" : number < 0 ? "-Infinity" : "Infinity").utf8 }
        case (.bytes(let bytes), .bytes):
            // `Base64.append` reserves an exact size, which would copy the page for every value.
            quoted { $0 += Base64.encode(Bytes(bytes)) }
        case (.bytes(let text), .json): json.append(contentsOf: text)
        case (.bytes(let text), .digits) where Double(notFinite: text) == nil:
            json.append(contentsOf: text)
        case (.bytes(let text), _): JSONStrings.append(text, to: &json)
        }
    }

    private mutating func quoted(_ write: (inout Bytes) -> Void) {
        json.append(UInt8(ascii: "\""))
        write(&json)
        json.append(UInt8(ascii: "\""))
    }
}
