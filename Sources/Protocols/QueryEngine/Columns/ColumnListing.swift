/// Lists the members of stored values in the order of their first appearance, for one step or for
/// all steps. It enters objects, but not arrays.
internal import Base
internal import JSONBytes
internal import QuerySyntax

package struct ColumnListing: Sendable {
    package private(set) var result = QueryResult()
    private let keyLimit: Int
    private var places: [Bytes: Int] = [:]
    private var nestedCount = 0
    private var inputBytes = 0
    /// The path of the current member, and the place of the previous one.
    private var path = Bytes()
    private var previous = 0

    package init(keyLimit: Int) { self.keyLimit = keyLimit }

    package var keysLeft: Int { keyLimit - result.scannedCount }

    /// - Returns: false if the step has ended before this key.
    package mutating func add(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) -> Bool {
        guard keysLeft > 0, inputBytes < Limits.inputBytesPerListingStep else {
            result.next = Key(Bytes(key))
            return false
        }
        result.scannedCount += 1
        inputBytes += key.count + value.count
        if JSONScanner(value)?.forEachMember({ _, _ in }) == true {
            addMembers(of: value)
        } else {
            result.skippedCount += 1
        }
        return true
    }

    /// Adds the step that follows the earlier ones.
    package mutating func merge(_ step: QueryResult) {
        result.scannedCount += step.scannedCount
        result.skippedCount += step.skippedCount
        result.next = step.next
        if step.omitsColumns { result.omitsColumns = true }
        for column in step.columns {
            path = column.name
            guard let place = placeOfPath(isNested: column.isNested) else { continue }
            result.columns[place].merge(column)
        }
    }

    private mutating func addMembers(of object: UnsafeRawBufferPointer) {
        let stem = path.count
        _ = JSONScanner(object)?.forEachMember { name, token in
            defer { path.removeLast(path.count - stem) }
            guard path.append(name, of: object) else { return result.omitsColumns = true }
            guard let place = placeOfPath(isNested: stem > 0) else { return }
            let value = UnsafeRawBufferPointer(rebasing: object[token.range])
            result.columns[place].add(value)
            if stem > 0, QueryText.isValid(path: path) { result.columns[place].isNested = true }
            guard value[0] == UInt8(ascii: "{") else { return }
            path.append(PathReader.dot)
            addMembers(of: value)
        }
    }

    /// Adds the column of the current path if it is new; nil if it cannot be listed.
    private mutating func placeOfPath(isNested: Bool) -> Int? {
        // Most values have their members in the same order, which saves the hash.
        if previous + 1 < result.columns.count, result.columns[previous + 1].name == path {
            previous += 1
        } else if let place = places[path] {
            previous = place
        } else {
            let count = isNested ? nestedCount : places.count - nestedCount
            guard count < Limits.listedColumns, path != Query.keyName, path != Query.versionName,
                isNested ? QueryText.isValid(path: path) : path.count <= Limits.columnNameBytes
            else {
                result.omitsColumns = true
                return nil
            }
            var column = FoundColumn()
            // A copy of the exact size, because the path may have grown for a longer one.
            column.name = path.withUnsafeBytes { Bytes($0) }
            if isNested { nestedCount += 1 }
            previous = result.columns.count
            places[column.name] = previous
            result.columns.append(column)
        }
        return previous
    }
}
