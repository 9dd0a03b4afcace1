/// Makes the key of a row of a table or of a JSON record.
package import Base
internal import Terminal

package struct RowKeys: Hashable, Sendable {
    /// The columns whose cells form the key. Without any, the key is the number of the row.
    package let columns: [String]
    /// Whether a whole number in a key has had another length than the one above it.
    package private(set) var hasUnevenNumbers = false
    private let digits: Int
    private var rowCount = 0
    /// The length of the last number in each column.
    private var lengths: [Int?]

    /// Enough for ten billion rows. Repeated imports rely on it, so it never changes.
    package static let digitsDefault = 10
    /// Room for most keys with their prefix, so that a key is allocated once.
    private static let usualBytes = 48
    private static let zero = UInt8(ascii: "0")

    /// - Parameter digits: the length to which whole numbers are filled with zeros.
    package init(columns: [String], digits: Int? = nil) {
        self.columns = columns
        self.digits = digits ?? (columns.isEmpty ? Self.digitsDefault : 0)
        lengths = columns.map { _ in nil }
    }

    /// Returns the key of the next row; nil if all its key cells are empty.
    /// - Parameter cells: one for each of `columns`.
    package mutating func next(_ cells: [Bytes]) -> Bytes? {
        rowCount += 1
        guard !columns.isEmpty else { return key(ofRow: rowCount) }
        guard cells.contains(where: { !$0.isEmpty }) else { return nil }
        var key = Bytes(capacity: Self.usualBytes)
        for (index, cell) in cells.enumerated() {
            if index > 0 { key.append(UInt8(ascii: "/")) }
            guard Self.isWholeNumber(cell) else {
                key += cells.count > 1 ? Self.escaped(cell) : cell
                continue
            }
            let length = max(digits, cell.count)
            if let above = lengths[index], above != length { hasUnevenNumbers = true }
            lengths[index] = length
            key += repeatElement(Self.zero, count: length - cell.count)
            key += cell
        }
        return key
    }

    /// The key of a row that has no columns for one, counted from 1.
    package func key(ofRow number: Int) -> Bytes {
        let text = String(number).utf8
        var key = Bytes(capacity: Self.usualBytes)
        key += repeatElement(Self.zero, count: max(0, digits - text.count))
        key += text
        return key
    }

    /// The names that the user may have meant, or else one that suggests a key; possibly none.
    package static func likelyColumns(for wanted: [String], among names: [String]) -> [String] {
        let usable = names.filter { TextTable.printable($0) == $0 }
        let nearest = wanted.compactMap {
            usable.contains($0) ? $0 : NearestName.find($0, among: usable)
        }
        if !wanted.isEmpty, nearest.count == wanted.count { return nearest }
        return Array(usable.filter { ["id", "_id", "key"].contains($0.lowercased()) }.prefix(1))
    }

    /// `007` is a code. With further zeros it would get the key of `7`.
    private static func isWholeNumber(_ cell: Bytes) -> Bool {
        !cell.isEmpty && cell.allSatisfy { $0 &- zero < 10 } && (cell.count == 1 || cell[0] != zero)
    }

    /// Without this, the cells `a/b` and `c` would get the key of `a` and `b/c`.
    private static func escaped(_ cell: Bytes) -> Bytes {
        var text = Bytes()
        for byte in cell {
            if "/%".utf8.contains(byte) {
                text += PercentCoding.encode([byte])
            } else {
                text.append(byte)
            }
        }
        return text
    }
}
