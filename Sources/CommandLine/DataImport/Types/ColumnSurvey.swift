/// Finds the spellings that fit all cells of a column.
///
/// A sample would not do: the postcode with a leading zero, or the first day after the 12th, may be
/// in the last row.
internal import Base

struct ColumnSurvey {
    /// A cell for a message.
    struct Example {
        let cell: Bytes
        let line: Int

        /// More than a message shows, so that the cut is marked.
        private static let bytesMax = 256

        init(_ cell: UnsafeRawBufferPointer, _ line: Int) {
            (self.cell, self.line) = (Bytes(cell.prefix(Self.bytesMax)), line)
        }

        var text: String { "\(CSVReader.shown(cell)) in line \(line)" }
    }

    private(set) var fitting = Spellings.all
    /// The first cell without a type, or with another one than the cells before it.
    private(set) var misfit: Example?
    /// The first cell that has the type of the cells before it, but in another spelling.
    private(set) var conflict: Example?
    /// The first cell whose value depends on the spelling.
    private(set) var dependent: Example?
    private(set) var shortYear: Example?
    private(set) var nullWord: Example?
    /// The cells that resemble a typed value, less the others. Plain text needs no notice.
    private(set) var resemblance = 0
    /// Whether a cell has a value that is surely no code.
    private var hasValue = false
    /// Whether the first value has a time zone. Times with and without one cannot be compared.
    private var isZoned: Bool?
    private var textCount = 0

    /// The number of cells after a misfit that decide whether the column deserves a notice.
    private static let textCountMax = 1_000

    var isTyped: Bool { hasValue && misfit == nil }
    /// Whether later cells can change nothing.
    var isSettled: Bool { textCount >= Self.textCountMax }

    /// - Parameter scratch: memory for the values, which are not kept.
    mutating func add(
        _ text: UnsafeRawBufferPointer, line: Int, firstYear: Int, scratch: inout Bytes
    ) {
        guard !CellValue.isNull(text) else {
            if nullWord == nil, !text.isEmpty { nullWord = Example(text, line) }
            return
        }
        guard misfit == nil else {
            textCount += 1
            return resemblance += CellValue.resembles(text) ? 1 : -1
        }
        var found = Self.read(text, as: fitting, firstYear: firstYear, &scratch)
        if found == nil, fitting != .all {
            found = Self.read(text, as: fitting.alternatives, firstYear: firstYear, &scratch)
            conflict = conflict ?? Example(text, line)
        }
        guard let (value, fits) = found, isZoned != (value.form != .zonedTime) else {
            resemblance += CellValue.resembles(text) ? 1 : -1
            return misfit = Example(text, line)
        }
        (fitting, isZoned) = (fits, value.form == .zonedTime)
        resemblance += 1
        hasValue = hasValue || !value.resemblesCode
        if value.dependsOnSpelling, dependent == nil { dependent = Example(text, line) }
        if value.hasShortYear, shortYear == nil { shortYear = Example(text, line) }
    }

    /// Returns the spellings that fit, and the value in one of them; nil if none fits.
    private static func read(
        _ text: UnsafeRawBufferPointer, as spellings: Spellings, firstYear: Int,
        _ scratch: inout Bytes
    ) -> (CellValue, Spellings)? {
        var (untried, fits, last) = (spellings, Spellings(), CellValue?.none)
        while !untried.isEmpty {
            let spelling = untried.first
            untried.subtract(spelling)
            scratch.removeAll(keepingCapacity: true)
            guard let value = CellValue(text, as: spelling, firstYear: firstYear, json: &scratch)
            else { continue }
            guard value.dependsOnSpelling else {
                return (value, spellings.intersection(spelling.alternatives))
            }
            (last, fits) = (value, fits.union(spelling))
        }
        return last.map { ($0, fits) }
    }
}
