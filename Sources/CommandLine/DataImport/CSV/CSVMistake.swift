/// Why a table cannot be imported, and what its user can do about it.

package struct CSVMistake: Error, Hashable, Sendable {
    package enum Remedy: Hashable, Sendable {
        /// The fact says what to change in the file.
        case edit
        /// The header lacks the wanted columns. These ones may have been meant.
        case nameKeyColumns([String])
        /// Not every row has a key.
        case numberRows
        case ignoreQuotes
        /// The table is valid with and without quoting, but has other rows.
        case chooseQuotes
        case allowShortRows
        /// The header may lack its first cell.
        case addRowNames
        /// The first row may be the header, or data.
        case chooseHeader(isLikely: Bool)
        /// Either of two lines may be the header.
        case chooseHeaderLine(Int, or: Int)
        /// This many rows at the end may be no data.
        case chooseFooter(rows: Int)
        /// Rows above the last one may have sums.
        case keepSums
    }

    package var line: Int
    package var fact: String
    package var remedy = Remedy.edit
}

extension CSVMistake {
    init(headerIn line: Int, or earlier: Int) {
        self.init(
            line: line,
            fact: "it may be the header below a title, or a row below the header in line "
                + "\(earlier); give --header-line",
            remedy: .chooseHeaderLine(line, or: earlier))
    }
}
