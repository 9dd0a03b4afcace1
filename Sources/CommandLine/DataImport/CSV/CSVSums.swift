/// Finds the rows that have the sums of other rows. As data, they would double each total.
///
/// A label alone proves nothing, because a company may be called Total. Nor do the numbers alone,
/// because 10, 20 and 30 may be three rows. So a row is skipped if it has both, and a last or first
/// row with only one of them is refused.
internal import Base

struct CSVSums {
    /// A number with a decimal point, and with a decimal comma. NaN means that it does not fit.
    private typealias Readings = SIMD2<Double>

    private struct Number {
        let column: Int
        let value: Readings
        /// Half of the last digit, by which a sum may be rounded.
        let tolerance: Readings
    }

    private struct Sums {
        var columns: [Readings]
        var rowCount = 0

        mutating func add(_ numbers: [Number]) {
            rowCount += 1
            for number in numbers { columns[number.column] += number.value }
        }

        /// One row equals its sum too often to tell.
        func match(_ numbers: [Number]) -> Bool {
            rowCount > 1 && !numbers.isEmpty
                && numbers.allSatisfy { number in
                    let difference = columns[number.column] - number.value
                    return any(difference * difference .<= number.tolerance * number.tolerance)
                }
        }
    }

    /// The sums of all rows, and of those since the last row of sums.
    private var total: Sums
    private var group: Sums
    private var numbers: [Number] = []
    /// The rows that have both a label and the sums.
    private(set) var lines = Set<Int>()
    /// A labelled first row, which may have the sums of the rows below it.
    private var top: (line: Int, numbers: [Number])?
    /// The first other labelled row whose numbers are no sums.
    private var unmatchedLine: Int?
    /// The first of the last rows so far that have either a label or the sums, and their number.
    private var doubtful: (line: Int, count: Int)?

    private static let labels = Set(
        [
            "total", "totals", "subtotal", "grand total", "sum", "totale", "totaal", "suma",
            "summe", "gesamt", "gesamtsumme", "gesamtergebnis", "ergebnis", "average",
        ].map { Bytes($0.utf8) })
    private static let labelBytesMax = 16
    /// The number of rows from which their sum in a row with any label is no coincidence.
    private static let rowsMin = 4
    /// Covers the error of adding many values of `Double`.
    private static let relativeError = 1e-11

    init(width: Int) {
        total = Sums(columns: Array(repeating: .zero, count: width))
        group = total
    }

    /// Returns true if the row is labelled as sums.
    mutating func add(_ row: CSVRow) -> Bool {
        read(row)
        let isLabelled = Self.hasLabel(row) && row.cells.contains(where: \.isNumeric)
        if isLabelled, total.match(numbers) || group.match(numbers) {
            lines.insert(row.line)
            group = Sums(columns: group.columns.map { _ in .zero })
            doubtful?.count += 1
        } else if isLabelled, total.rowCount == 0, top == nil {
            top = (row.line, numbers)
        } else {
            if isLabelled { unmatchedLine = unmatchedLine ?? row.line }
            if isLabelled || (total.match(numbers) && isNoCoincidence(row)) {
                doubtful = (doubtful?.line ?? row.line, (doubtful?.count ?? 0) + 1)
            } else if row.width > 1 {
                doubtful = nil
            }
            total.add(numbers)
            group.add(numbers)
        }
        return isLabelled
    }

    /// The lines of the rows of sums.
    /// - Parameter noteCount: the number of notes below the last row.
    func sumLines(noteCount: Int) throws(CSVMistake) -> Set<Int> {
        let fact = "it may be a row of data, or have the sums of the other rows"
        if let doubtful {
            throw CSVMistake(
                line: doubtful.line, fact: "\(fact); give --footer-rows",
                remedy: .chooseFooter(rows: noteCount + doubtful.count))
        }
        if let top, total.match(top.numbers) { return lines.union([top.line]) }
        guard let line = top?.line ?? (lines.isEmpty ? nil : unmatchedLine), total.rowCount > 0
        else { return lines }
        throw CSVMistake(line: line, fact: fact, remedy: .keepSums)
    }

    /// Whether a row without a label is unlikely to have the sums by chance.
    private func isNoCoincidence(_ row: CSVRow) -> Bool {
        guard numbers.contains(where: { !any($0.value .== 0) }) else { return false }
        let words = row.cells[0].bytes.split(separator: 0x20)
        return total.rowCount >= Self.rowsMin || words.isEmpty
            || words.contains { Self.isLabel($0) }
    }

    private mutating func read(_ row: CSVRow) {
        numbers.removeAll(keepingCapacity: true)
        for column in 0..<min(row.cells.count, total.columns.count) {
            let number = row.cells[column].bytes.withUnsafeBytes { Self.number($0, in: column) }
            if let number { numbers.append(number) }
        }
    }

    private static func number(_ cell: UnsafeRawBufferPointer, in column: Int) -> Number? {
        let text = cell.withoutSpaces
        guard let first = text.first, !(0x61...0x7A).contains(first | 0x20) else { return nil }
        let number = NumberText(text, mark: .point)
        let point = number?.approximation
        let comma =
            number?.dependsOnMark == false ? point : NumberText(text, mark: .comma)?.approximation
        guard point != nil || comma != nil else { return nil }
        let value = Readings(point?.value ?? .nan, comma?.value ?? .nan)
        let unit = Readings(point?.unit ?? .nan, comma?.unit ?? .nan)
        let size = Readings(abs(value.x), abs(value.y))
        return Number(column: column, value: value, tolerance: unit / 2 + size * relativeError)
    }

    /// Whether the first cell with text is a label that spreadsheets give to sums.
    static func hasLabel(_ row: CSVRow) -> Bool {
        for index in row.cells.indices where !row.cells[index].isBlank {
            return row.cells[index].bytes.withUnsafeBytes { isLabel($0) }
        }
        return false
    }

    private static func isLabel(_ text: some Collection<UInt8>) -> Bool {
        guard text.count <= labelBytesMax, !text.contains(where: \.isDigit) else { return false }
        return labels.contains(text.prefix { $0 != UInt8(ascii: ":") }.map { $0 | 0x20 })
    }
}
