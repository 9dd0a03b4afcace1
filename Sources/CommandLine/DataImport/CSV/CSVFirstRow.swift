/// Decides whether the first row of a table is its header, by comparing each cell with the cells
/// below it.
///
/// Every column gives evidence, and no single cell overrules the others: a header may contain a
/// year, and a column may contain its own name.
internal import Base

struct CSVFirstRow {
    /// The weight of the evidence for a header, and for a row of data.
    private var (header, data) = (0, 0)
    /// Whether the row begins with a usual name of a column, as `id,10,20,50` does. No number of
    /// cells that resemble data removes the doubt then.
    private var beginsWithName = false
    /// Whether only this row is a scale, such as `product,36,38,40,42`. As with `beginsWithName`,
    /// cells that resemble data do not remove the doubt then.
    private var isOnlyScale = false

    /// Strong evidence, such as a word above numbers, suffices alone. Weak evidence does not.
    private static let (strong, weak) = (2, 1)
    /// The number of cells from which a common property of a column is no coincidence.
    fileprivate static let cellsMin = 4
    /// Words that are frequent in the names of columns, and rare as whole cells.
    fileprivate static let columnWords: Set<Substring> = [
        "id", "key", "value", "name", "title", "type", "kind", "category", "code", "date", "email",
        "city", "country", "status", "text", "label", "description", "url", "amount", "price",
        "quantity", "address", "phone",
    ]

    init(_ first: CSVRow, above rows: ArraySlice<CSVRow>) {
        let later = rows.filter { $0.cells != first.cells }
        isOnlyScale = first.isScale && !later.isEmpty && !later.contains(where: \.isScale)
        let wordCount = first.cells.count { Self.columnWords.contains($0.lastWord) }
        let yearCount = first.cells.count(where: \.isYear)
        for (index, cell) in first.cells.enumerated() where !cell.isBlank {
            let below = later.cells(in: index)
            if cell.isYear, !below.mostly(\.isYear) {
                // Statistics have a column for each year.
                header += yearCount > 1 || below.count >= Self.cellsMin ? Self.strong : Self.weak
            } else if Self.columnWords.contains(cell.lastWord), index == 0 || wordCount > 1 {
                // A single such word in a later column may be a value, as in `Paris,city`.
                header += Self.strong
                if index == 0 { beginsWithName = !below.contains(cell) }
            } else if first.isLabel(at: index), below.mostly({ $0.isUnlike(cell) }) {
                header += Self.weak
            } else if !cell.isNullWord {
                compare(cell, with: below.filter { !$0.isNullWord })
            }
        }
    }

    /// Nil if the evidence is weak or contradictory.
    var isHeader: Bool? {
        if data > header, !beginsWithName, !isOnlyScale { return false }
        return header >= Self.strong && header > 2 * data ? true : nil
    }

    private mutating func compare(_ cell: CSVRow.Cell, with below: [CSVRow.Cell]) {
        if cell.isNumeric {
            let isAlike = below.isEmpty || below.contains { $0.shape == cell.shape }
            data += isAlike ? Self.strong : Self.weak
        } else if below.contains(cell) {
            data += Self.strong
        } else if below.mostly(\.isBoolean) {
            if cell.isBoolean { data += Self.strong } else { header += Self.strong }
        } else if below.mostly(\.isNumeric) {
            header += Self.strong
        } else if below.mostly(\.isCode) {
            if !cell.isCode {
                header += Self.strong
            } else if below.contains(where: { $0.shape == cell.shape }) {
                data += Self.weak
            }
        } else if below.count >= Self.cellsMin, Self.standsOut(cell, from: below) {
            header += Self.weak
        }
    }

    /// Whether the other cells repeat a few values, or share a length or capitals that it lacks.
    private static func standsOut(_ cell: CSVRow.Cell, from below: [CSVRow.Cell]) -> Bool {
        let lengths = Set(below.map(\.bytes.count))
        return 2 * Set(below).count <= below.count
            || (lengths.count == 1 && !lengths.contains(cell.bytes.count))
            || below.allSatisfy { $0.isCapitalized != cell.isCapitalized }
    }
}

extension CSVRow {
    var hasColumnWord: Bool { cells.contains { CSVFirstRow.columnWords.contains($0.lastWord) } }

    /// Whether the other rows have columns of numbers, in which this row has only words of its own.
    func hasWords(aboveNumbersIn rows: ArraySlice<CSVRow>) -> Bool {
        var hasWord = false
        for (index, cell) in cells.enumerated() where !cell.isBlank && !cell.isNullWord {
            let below = rows.cells(in: index).filter { !$0.isNullWord }
            guard below.mostly(\.isNumeric) else { continue }
            guard !cell.bytes.contains(where: \.isDigit), !below.contains(cell) else {
                return false
            }
            hasWord = true
        }
        return hasWord
    }

    /// Whether it has words, and then only numbers that rise in equal steps.
    fileprivate var isScale: Bool {
        let rest = cells.prefix(width).drop { !$0.isNumeric }
        let numbers = rest.compactMap { Double($0.text) }
        let steps = zip(numbers, numbers.dropFirst()).map { $1 - $0 }
        return rest.startIndex > 0 && numbers.count == rest.count
            && numbers.count >= CSVFirstRow.cellsMin
            && steps.allSatisfy { $0 > 0 && $0 == steps[0] }
    }

    /// Whether a cell belongs to a series that may name columns, such as `1,2,3` or a run of dates.
    fileprivate func isLabel(at index: Int) -> Bool {
        let cell = cells[index]
        return [index - 1, index + 1].filter(cells.indices.contains).contains { other in
            guard let number = cell.wholeNumber else {
                return cell.isNumeric && Double(cell.text) == nil
                    && cells[other].shape == cell.shape
            }
            return cells[other].wholeNumber.map { Int($0) - Int(number) } == other - index
        }
    }
}

extension [CSVRow.Cell] {
    fileprivate func mostly(_ isTrue: (CSVRow.Cell) -> Bool) -> Bool {
        2 * count(where: isTrue) > count
    }
}

extension UInt8 {
    var isDigit: Bool { (0x30...0x39).contains(self) }
    /// Whether it begins a letter. Each character beyond ASCII counts as one.
    var isLetter: Bool { (0x61...0x7A).contains(self | 0x20) || self >= 0xC0 }
}

extension CSVRow.Cell {
    fileprivate var wholeNumber: UInt16? { UInt16(text) }
    fileprivate var text: String { String(decoding: trimmed, as: UTF8.self).lowercased() }

    /// Whether it resembles a number, an amount or a time.
    var isNumeric: Bool {
        bytes.count(where: \.isDigit) > 4 * bytes.count(where: \.isLetter)
    }

    /// Whether it resembles an identifier, an email address or a URL.
    fileprivate var isCode: Bool {
        let word = trimmed
        return !word.contains(0x20)
            && (word.contains { $0.isDigit || $0 == UInt8(ascii: "@") } || text.contains("://"))
    }

    /// The cell with `9` for each run of digits and `a` for each run of letters.
    fileprivate var shape: Bytes {
        var shape = Bytes()
        for byte in trimmed {
            let kind = byte.isDigit ? 0x39 : byte.isLetter || byte >= 0x80 ? 0x61 : byte
            if shape.last != kind { shape.append(kind) }
        }
        return shape
    }

    /// Whether it is a plain number of another form. Amounts such as `$5` and `$1,200` are alike.
    fileprivate func isUnlike(_ other: Self) -> Bool { Double(text) != nil && shape != other.shape }

    fileprivate var isBoolean: Bool { ["true", "false", "yes", "no"].contains(text) }
    fileprivate var isCapitalized: Bool { (0x41...0x5A).contains(trimmed.first ?? 0) }
    fileprivate var isYear: Bool { Int(text).map { (1800...2200).contains($0) } ?? false }
    fileprivate var isNullWord: Bool {
        ["null", "\\n", "na", "n/a", "nan", "?", "-"].contains(text)
    }

    /// A space separates the words of `First Name`, but not those of `Mexico City`.
    fileprivate var lastWord: Substring {
        let text = text
        let isSpaced = text.hasSuffix(" name") || text.hasSuffix(" id")
        return text.split(separator: isSpaced ? " " as Character : "_").last ?? ""
    }
}
