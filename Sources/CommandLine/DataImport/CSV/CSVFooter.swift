/// Finds the lines of a table that are no data: its sums, and the notes below it.
///
/// Only the end of the input tells which they are, and they must not decide on keys or types. So
/// the search is a reading of its own, before the others.
internal import Base

struct CSVFooter {
    /// The line of the first note below the table.
    var firstLine = Int.max
    var sumLines = Set<Int>()
}

struct CSVFooterSearch {
    /// The rows at the end so far that have only one cell with text, or a label with its value.
    private struct Notes {
        let line: Int
        let isApart: Bool
        var count = 0
        /// How many of them are comments, sentences, and too short for rows.
        var remarks = 0
        var sentences = 0
        var short = 0
    }

    var body: CSVBody
    private let footerRows: Int?
    /// With `footerRows`, that many rows at the end so far.
    private var lastRows: ArraySlice<CSVRow> = []
    private var sums: CSVSums
    private var notes: Notes?
    private var hasFullRows = false
    /// Whether rows that resemble notes are usual in this table.
    private var hasSparseRows = false
    /// An empty line means nothing in a file that has one after each row.
    private var wasBelowGap = false

    /// A text with fewer words may be a name.
    private static let sentenceWordsMin = 4

    init(_ body: CSVBody, footerRows: Int?) {
        self.body = body
        self.footerRows = footerRows
        sums = CSVSums(width: body.header.names.count)
    }

    /// Reads the input that `body` has so far.
    mutating func read(isAtEnd: Bool) throws(CSVMistake) {
        while try body.advance(isAtEnd: isAtEnd) {
            guard let footerRows else {
                add(body.row)
                continue
            }
            lastRows.append(body.row)
            if lastRows.count > footerRows { _ = sums.add(lastRows.removeFirst()) }
        }
    }

    func footer() throws(CSVMistake) -> CSVFooter {
        guard footerRows == nil else {
            return CSVFooter(firstLine: lastRows.first?.line ?? .max, sumLines: sums.lines)
        }
        guard let notes, hasFullRows else {
            return CSVFooter(sumLines: try sums.sumLines(noteCount: 0))
        }
        let lines = try sums.sumLines(noteCount: notes.count)
        let isUnusual = !hasSparseRows || notes.short == notes.count
        let areSentences = notes.isApart && notes.sentences == notes.count
        if isUnusual, areSentences || notes.remarks == notes.count {
            return CSVFooter(firstLine: notes.line, sumLines: lines)
        }
        let signs = [notes.isApart, notes.sentences > 0, !hasSparseRows]
        guard signs.count(where: \.self) > 1 else { return CSVFooter(sumLines: lines) }
        throw CSVMistake(
            line: notes.line,
            fact: "it may be a row, or a note below the table; give --footer-rows",
            remedy: .chooseFooter(rows: notes.count))
    }

    private mutating func add(_ row: CSVRow) {
        let isApart = body.isBelowGap && !wasBelowGap
        let isSums = sums.add(row)
        wasBelowGap = body.isBelowGap && !isSums
        let width = body.header.names.count
        guard !isSums, width > 1, row.width == 1 || row.isLabelled || row.isRemark else {
            if notes != nil { (notes, hasSparseRows) = (nil, true) }
            return hasFullRows = true
        }
        var found = notes ?? Notes(line: row.line, isApart: isApart)
        if isApart, !found.isApart { found = Notes(line: row.line, isApart: true) }
        let words = row.cells[0].bytes.split(separator: 0x20)
        let isShort = row.cells.count < width
        let isSentence =
            row.isRemark || CSVSums.hasLabel(row)
            || words.count >= (isShort ? 2 : Self.sentenceWordsMin)
            || words.contains { $0.last == UInt8(ascii: ":") }
        found.count += 1
        found.remarks += row.isRemark ? 1 : 0
        found.sentences += isSentence ? 1 : 0
        found.short += isShort ? 1 : 0
        notes = found
    }
}
