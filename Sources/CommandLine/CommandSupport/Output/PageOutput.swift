/// Prints the pages of exports and queries.
internal import Base
internal import QueryEngine
internal import Terminal

extension AnswerObject {
    /// Prints each entry of a page as a line of JSON.
    package func emitEntries() {
        let lines = objects("entries").map { $0.json.text + "\n" }
        emit(Bytes(lines.joined().utf8))
    }
}

extension RowsAnswer {
    package func emitTable(aligned: Bool) {
        guard !rows.isEmpty else { return }
        var table = TextTable()
        table.header = names.map(TextTable.printable)
        for row in rows {
            table.addPrintable(row.map { $0.map(TextTable.printable) ?? "\\N" })
        }
        emit(Bytes(table.text(aligned: aligned).utf8))
    }
}
