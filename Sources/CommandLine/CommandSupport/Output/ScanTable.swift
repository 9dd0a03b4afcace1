/// Prints the pages of a scan as tables.
internal import Base
internal import Terminal

package struct ScanTable {
    private let hasValues: Bool
    private let isReversed: Bool
    private let isBase64: Bool
    private let isAligned: Bool

    package init(hasValues: Bool, isReversed: Bool, isBase64: Bool, isAligned: Bool) {
        self.hasValues = hasValues
        self.isReversed = isReversed
        self.isBase64 = isBase64
        self.isAligned = isAligned
    }

    /// Prints entries and common prefixes, merged in key order. They never compare equal, because
    /// no key of a page begins with one of its common prefixes.
    package func show(_ entries: [AnswerObject], _ folders: [AnswerObject]) {
        guard !entries.isEmpty || !folders.isEmpty else { return }
        var table = hasValues ? TextTable("key", "value") : TextTable("key")
        var rest = folders.map { $0.bytes("prefix") ?? [] }[...]
        for entry in entries {
            let bytes = entry.bytes("key") ?? []
            while let folder = rest.first, isReversed != folder.lexicographicallyPrecedes(bytes) {
                table.addPrintable(TextTable.printable(encoded(rest.removeFirst())))
            }
            let key = TextTable.printable(encoded(bytes))
            if !hasValues {
                table.addPrintable(key)
            } else {
                table.addPrintable(key, shown(entry.bytes("value") ?? []))
            }
        }
        for folder in rest { table.addPrintable(TextTable.printable(encoded(folder))) }
        emit(Bytes(table.text(aligned: isAligned).utf8))
    }

    private func encoded(_ bytes: Bytes) -> Bytes { isBase64 ? Base64.encode(bytes) : bytes }

    /// Shortens long values in aligned tables. Other formats contain the whole value.
    private func shown(_ value: Bytes) -> String {
        guard isAligned, value.count > shownBytes else {
            return TextTable.printable(encoded(value))
        }
        let start = TextTable.printable(encoded(Bytes(value.prefix(shownBytes))))
        return "\(start)… (\(value.count) bytes)"
    }
}

/// The number of bytes of a value that an aligned table shows.
private let shownBytes = 200
