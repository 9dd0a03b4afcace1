/// Converts the members of one stored value at a time to the types of a query's columns.
///
/// Nothing is rounded or guessed: `1.0` is an `int64`, but `1.5` and `"12"` are not. A member is
/// converted when it is asked for, so a condition hides the mismatches of a row that it excludes.
internal import Base
internal import JSONBytes
internal import QuerySyntax

struct RowReader {
    fileprivate struct Slot {
        let type: ColumnType
        let source: Query.Column.Source
        var token = JSONScanner.Token(start: 0, end: 0, hasEscapes: false)
        /// The row in which the token was found, so that nothing has to be cleared between rows.
        var row = 0
    }

    /// The part of a reader that depends only on the query.
    struct Layout: Sendable {
        fileprivate let slots: [Slot]
        fileprivate let members: MemberTable
        fileprivate let paths: PathReader?
        fileprivate let trimmedPaths: PathReader?
        let usedMembers: [Int]
        fileprivate let usesWholeValue: Bool
        fileprivate let usesJSON: Bool
        fileprivate let isInvalidNull: Bool
        /// The column that reads a value that is no object; nil if such a value is a mismatch.
        var valueColumn: Int?

        init(_ query: borrowing CheckedQuery) {
            slots = query.columns.map { Slot(type: $0.type, source: $0.source) }
            let used = query.usedMembers
            members = MemberTable(
                used.compactMap {
                    query.columns[$0].path == nil ? (query.columns[$0].name, $0) : nil
                }
            )
            paths = PathReader(
                used.compactMap { place in query.columns[place].path.map { ($0, place) } })
            trimmedPaths = PathReader(
                used.filter { query.text.columns[$0].mayTrim }.map {
                    (query.columns[$0].name.trimmed, $0)
                })
            usedMembers = used
            usesWholeValue = query.usesWholeValue
            usesJSON = usesWholeValue || used.contains { query.columns[$0].type == .json }
            isInvalidNull = query.text.isInvalidNull
            if let place = query.valueColumn, isInvalidNull || used.allSatisfy({ $0 == place }) {
                valueColumn = place
            }
        }
    }

    private var slots: [Slot]
    private let members: MemberTable
    private var paths: PathReader?
    private let usedMembers: [Int]
    /// Reads the columns with spaces around their names once more, without them.
    private var trimmedPaths: PathReader?
    private let needsMembers: Bool
    private let usesWholeValue: Bool
    private let usesJSON: Bool
    private let isInvalidNull: Bool
    private let valueColumn: Int?
    private let scratch = Scratch()

    private var row = 0
    /// Whether the value is known to have no white space and no escape.
    private var isCompact = false
    private(set) var key = UnsafeRawBufferPointer(start: nil, count: 0)
    private(set) var value = UnsafeRawBufferPointer(start: nil, count: 0)
    private(set) var version: UInt64 = 0

    init(_ query: Query) { self.init(query.layout) }

    // Hot path: every write under an index.
    @inline(__always)
    init(_ layout: Layout) {
        (slots, members, usedMembers) = (layout.slots, layout.members, layout.usedMembers)
        (paths, trimmedPaths) = (layout.paths, layout.trimmedPaths)
        (usesWholeValue, isInvalidNull) = (layout.usesWholeValue, layout.isInvalidNull)
        (usesJSON, valueColumn) = (layout.usesJSON, layout.valueColumn)
        needsMembers = !layout.usedMembers.isEmpty || layout.usesWholeValue
    }

    /// The used columns that no row so far has, not even as null.
    var missingColumns: [Int] { usedMembers.filter { slots[$0].row == 0 } }

    /// Begins the next row. Its bytes must stay valid while its cells are read.
    // Hot path: every row of a query.
    mutating func begin(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, version: UInt64
    ) throws(QueryFailure) {
        (self.key, self.value, self.version) = (key, value, version)
        row += 1
        guard needsMembers else { return }
        isCompact = usesJSON && noteCompactMembers()
        guard !isCompact, !noteMembers(by: JSONScanner(value)) else {
            if paths != nil { followPaths() }
            if trimmedPaths != nil { followTrimmedPaths() }
            if usesWholeValue { noteWholeValue() }
            return
        }
        // This forgets the members that came before a syntax error.
        row += 1
        guard noteLoneValue() || isInvalidNull else {
            throw .mismatch(Key(Bytes(key)), column: nil, shown: [])
        }
    }

    /// A number, a string or a list has no members, so `_value` is that value in any type.
    @inline(never)
    private mutating func noteLoneValue() -> Bool {
        guard let valueColumn, JSONScanner.isValue(value, allowsSpace: true),
            let start = value.firstIndex(where: { !JSONScanner.isSpace($0) })
        else { return false }
        let end = JSONScanner.token(at: start, of: value).end
        slots[valueColumn].token = .init(start: start, end: end, hasEscapes: true)
        slots[valueColumn].row = row
        return true
    }

    /// Returns false unless the scanner finds one object.
    @inline(__always)
    private mutating func noteMembers(by scanner: JSONScanner?) -> Bool {
        let isObject = scanner?.forEachMember { name, token in
            let content = UnsafeRawBufferPointer(
                start: value.baseAddress?.advanced(by: name.start &+ 1),
                count: name.end &- name.start &- 2)
            guard name.hasEscapes || members.mayHave(content) else { return }
            note(token, named: content, hasEscapes: name.hasEscapes)
        }
        return isObject == true
    }

    @inline(never)
    private mutating func noteCompactMembers() -> Bool {
        noteMembers(by: JSONScanner(value)?.onlyCompact)
    }

    /// `_value` is the last column.
    @inline(never)
    private mutating func noteWholeValue() {
        slots[slots.count - 1].token = .init(start: 0, end: value.count, hasEscapes: true)
        slots[slots.count - 1].row = row
    }

    @inline(never)
    private mutating func followPaths() {
        paths?.read(value)
        for (column, node) in paths?.targets ?? [] {
            guard let token = paths?.token(of: node) else { continue }
            slots[column].token = token
            slots[column].row = row
        }
    }

    @inline(never)
    private mutating func followTrimmedPaths() {
        trimmedPaths?.read(value)
        for (column, node) in trimmedPaths?.targets ?? [] where slots[column].row != row {
            guard let token = trimmedPaths?.token(of: node) else { continue }
            slots[column].token = token
            slots[column].row = row
        }
    }

    @inline(never)
    private mutating func note(
        _ token: JSONScanner.Token, named name: UnsafeRawBufferPointer, hasEscapes: Bool
    ) {
        guard let column = hasEscapes ? column(escaped: name) : members.column(named: name) else {
            return
        }
        // The last of equal members counts.
        slots[column].token = token
        slots[column].row = row
    }

    private func column(escaped name: UnsafeRawBufferPointer) -> Int? {
        JSONStrings.unescaped(name)?.withUnsafeBytes { members.column(named: $0) }
    }

    // Hot path: once per row for each use of a column.
    func cell(_ column: Int) throws(QueryFailure) -> Cell {
        let slot = slots[column]
        var text = key
        switch slot.source {
        case .version: return .number(Int128(version))
        case .key: if slot.type == .bytes || TextScan.isUTF8(key) { return .bytes(key) }
        case .member, .value:
            guard slot.row == row, value[slot.token.start] != UInt8(ascii: "n") else {
                return .null
            }
            text = UnsafeRawBufferPointer(rebasing: value[slot.token.range])
            if let cell = convert(text, hasEscapes: slot.token.hasEscapes, to: slot.type) {
                return cell
            }
        }
        guard isInvalidNull else {
            throw .mismatch(
                Key(Bytes(key)), column: column, shown: Bytes(text.prefix(Bytes.citedCountMax)))
        }
        return .null
    }

    /// Returns nil for a value of another type.
    private func convert(
        _ text: UnsafeRawBufferPointer, hasEscapes: Bool, to type: ColumnType
    ) -> Cell? {
        if case .json = type {
            guard hasEscapes, !isCompact else { return .bytes(text) }
            let (json, isText) = JSONStrings.compact(text)
            // `_value` passes on whatever is stored, also half of a surrogate pair.
            return isText || text.count == value.count ? .bytes(scratch.keep(json)) : nil
        }
        switch text[0] {
        case UInt8(ascii: "\""):
            let content = UnsafeRawBufferPointer(rebasing: text[1..<text.count - 1])
            guard hasEscapes else { return convert(string: content, to: type) }
            return JSONStrings.unescaped(content).flatMap {
                convert(string: scratch.keep($0), to: type)
            }
        case UInt8(ascii: "t"): return type == .bool ? .number(1) : nil
        case UInt8(ascii: "f"): return type == .bool ? .number(0) : nil
        case UInt8(ascii: "{"), UInt8(ascii: "["): return nil
        default: return convert(number: text, to: type)
        }
    }

    private func convert(number text: UnsafeRawBufferPointer, to type: ColumnType) -> Cell? {
        switch type {
        case .int64:
            let number = ExactNumber(text, scale: 0)
            return number.isExact && Int64(exactly: number.floor) != nil
                ? .number(number.floor) : nil
        case .decimal(let precision, let scale):
            let number = ExactNumber(text, scale: scale)
            return number.isExact && ExactNumber.fits(number.floor, precision: precision)
                ? .number(number.floor) : nil
        case .digits: return .bytes(text)
        case .float64: return Double(number: text).map { .float($0) }
        case .date, .timestamp, .localTimestamp, .nanoTimestamp: return nil
        case .text, .lowerText, .bool, .bytes, .json: return nil
        }
    }

    private func convert(string text: UnsafeRawBufferPointer, to type: ColumnType) -> Cell? {
        switch type {
        case .text: .bytes(text)
        case .lowerText: .bytes(scratch.keep(text.loweredText))
        case .date: TimeCell.days(of: text).map { .number(Int128($0)) }
        case .timestamp: TimeCell.microseconds(of: text).map { .number(Int128($0)) }
        case .localTimestamp: TimeCell.microseconds(ofLocalOrUTC: text).map { .number(Int128($0)) }
        case .nanoTimestamp: TimeCell.nanoseconds(of: text).map { .number($0) }
        case .bytes: Base64.decode(canonical: text).map { .bytes(scratch.keep($0)) }
        case .float64: Double(notFinite: text).map { .float($0) }
        case .digits: Double(notFinite: text).map { _ in .bytes(text) }
        case .int64, .decimal, .bool, .json: nil
        }
    }
}

extension Double {
    /// Reads the strings for the three values that JSON has no numbers for.
    init?(notFinite text: UnsafeRawBufferPointer) {
        if text.elementsEqual("NaN".utf8) {
            self = .nan
        } else if text.elementsEqual("Infinity".utf8) {
            self = .infinity
        } else if text.elementsEqual("-Infinity".utf8) {
            self = -.infinity
        } else {
            return nil
        }
    }
}

/// Holds the bytes of a cell that are not in the stored value, such as text without its escapes.
private final class Scratch {
    private var buffer = UnsafeMutableRawBufferPointer(start: nil, count: 0)

    deinit { buffer.deallocate() }

    /// The copy is valid until the next call.
    func keep(_ bytes: Bytes) -> UnsafeRawBufferPointer {
        if bytes.count > buffer.count {
            buffer.deallocate()
            buffer = .allocate(byteCount: 2 * bytes.count, alignment: 1)
        }
        buffer.copyBytes(from: bytes)
        return UnsafeRawBufferPointer(rebasing: buffer[..<bytes.count])
    }
}
