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
    /// Each row as a `MatchedRow`, without and with its value. These two never leave their store.
    case keys, entries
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
    private let outputs: [Query.Output]
    private var json = Bytes()
    private var columns: [ArrowColumn] = []
    private var columnBytes = 0
    private(set) var rowCount = 0

    /// The room for a first row of a few columns, so that its buffer does not grow in small steps.
    private static let firstRowBytes = 96
    private static let reservedBytesMax = 32 << 10

    init(_ outputs: [Query.Output], as format: RowFormat) {
        self.format = format
        self.outputs = outputs
        if format == .arrow { columns = outputs.map { ArrowColumn($0.type) } }
    }

    var byteCount: Int { json.count + columnBytes }

    var page: RowPage {
        guard rowCount > 0 else { return RowPage() }
        let bytes = format == .arrow ? ArrowStream.batch(of: columns, rowCount: rowCount) : json
        return RowPage(rowCount: rowCount, bytes: bytes)
    }

    mutating func reserve(byteCount: Int) { json.reserveCapacity(byteCount) }

    /// Makes room for this many rows like the first, as far as a usual page.
    mutating func reserve(rowCount: Int) {
        let rows = min(rowCount, Self.reservedBytesMax)
        reserve(byteCount: min(rows * (json.count + json.count / 8), Self.reservedBytesMax))
    }

    private mutating func beginRow() {
        if json.capacity == 0 { reserve(byteCount: Self.firstRowBytes) }
        if format == .elements, rowCount > 0 { json.append(UInt8(ascii: ",")) }
    }

    /// Takes the cells of a row in their order.
    // Hot path: once per row and selected column.
    mutating func append(_ cell: Cell, at index: Int) {
        if format == .arrow, case .nanoTimestamp = outputs[index].type,
            case .number(let time) = cell
        {
            TimeCell.text(ofNanoseconds: time).withUnsafeBytes { append(.bytes($0), at: index) }
        } else if format == .arrow {
            columnBytes += columns[index].append(cell, row: rowCount)
        } else {
            if index == 0 { beginRow() }
            json.append(UInt8(ascii: index == 0 ? "{" : ","))
            json.append(contentsOf: outputs[index].label)
            if outputs[index].isQuoted, case .number(let number) = cell {
                return quoted { ExactNumber.append(number, scale: 0, to: &$0) }
            }
            write(cell, as: outputs[index].type)
        }
    }

    /// Takes a whole row that another writer of JSON has written.
    mutating func append(object: Bytes) {
        beginRow()
        rowCount += 1
        json += object
        if format == .lines { json.append(UInt8(ascii: "\n")) }
    }

    var listsMatches: Bool { format == .keys || format == .entries }

    mutating func append(
        match key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, version: UInt64,
        expiresAt: WallTime?
    ) {
        let kept = format == .entries ? value : UnsafeRawBufferPointer(start: nil, count: 0)
        MatchedRow.append(key, kept, version: version, expiresAt: expiresAt, to: &json)
        rowCount += 1
    }

    mutating func endRow() {
        if format != .arrow {
            if outputs.isEmpty {
                beginRow()
                json.append(UInt8(ascii: "{"))
            }
            json.append(UInt8(ascii: "}"))
            if format == .lines { json.append(UInt8(ascii: "\n")) }
        }
        rowCount += 1
    }

    /// Ends the only row of `elements`, and removes it. The next one begins with room for as much.
    mutating func takeObject() -> Bytes {
        endRow()
        rowCount = 0
        let next = Bytes(capacity: json.count + json.count / 8)
        return exchange(&json, with: next)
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
