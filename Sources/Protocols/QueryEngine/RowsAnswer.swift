/// A page of `/v1/query` in JSON, as a client reads it. Its numbers keep all their digits.
package import Base
internal import JSONBytes

package struct RowsAnswer: Hashable, Sendable {
    /// The names of the columns; empty if there are no rows.
    package private(set) var names: [Bytes] = []
    /// The text of each string, the JSON of other values, and nil for NULL.
    package private(set) var rows: [[Bytes?]] = []
    package private(set) var nextCursor: Bytes?
    package private(set) var index: Bytes?
    package private(set) var version: Bytes?
    package private(set) var scannedCount = 0
    /// The columns that no key of the page has; nil if it has read no key.
    package private(set) var missingColumns: [Bytes]?

    /// nil if the document is no such page.
    package init?(_ document: Bytes) {
        guard let members = document.withUnsafeBytes(Self.members),
            let list = members.last(where: { $0.name.elementsEqual("rows".utf8) })?.text
        else { return nil }
        func member(_ name: String) -> Bytes? {
            members.last { $0.name.elementsEqual(name.utf8) }?.text
        }
        (nextCursor, index, version) = (member("next_cursor"), member("index"), member("version"))
        let scanned = member("scanned").flatMap { Int(String(decoding: $0, as: UTF8.self)) }
        scannedCount = scanned ?? 0
        if scanned != 0 {
            missingColumns = (member("missing_columns") ?? []).withUnsafeBytes(Self.strings)
        }
        var isValid = true
        let isArray = list.withUnsafeBytes { text in
            JSONScanner(text)?.forEachElement { element in
                let row = Self.members(of: UnsafeRawBufferPointer(rebasing: text[element.range]))
                guard let row else { return isValid = false }
                if rows.isEmpty { names = row.map(\.name) }
                isValid = isValid && row.count == names.count
                rows.append(row.map(\.text))
            }
        }
        guard isArray == true, isValid else { return nil }
    }

    private static func strings(of array: UnsafeRawBufferPointer) -> [Bytes] {
        var strings: [Bytes] = []
        _ = JSONScanner(array)?.forEachElement { element in
            var text = Bytes()
            if array[element.start] == UInt8(ascii: "\""), text.append(element, of: array) {
                strings.append(text)
            }
        }
        return strings
    }

    private static func members(of object: UnsafeRawBufferPointer) -> [(name: Bytes, text: Bytes?)]?
    {
        func text(_ token: JSONScanner.Token) -> Bytes? {
            let json = UnsafeRawBufferPointer(rebasing: object[token.range])
            guard json[0] == UInt8(ascii: "\"") else {
                return json[0] == UInt8(ascii: "n") ? nil : Bytes(json)
            }
            let content = UnsafeRawBufferPointer(rebasing: json[1..<json.count - 1])
            return JSONStrings.unescaped(content) ?? Bytes(content)
        }
        var members: [(name: Bytes, text: Bytes?)] = []
        let isObject = JSONScanner(object)?.forEachMember {
            members.append((text($0) ?? [], text($1)))
        }
        return isObject == true ? members : nil
    }
}
