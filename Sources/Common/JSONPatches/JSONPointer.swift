/// A path of RFC 6901, such as `/tags/0`, and its place in a value.
///
/// One pass over the value finds the place at any depth. It cannot stop at a member, because the
/// last of equal names counts.
internal import Base
internal import JSONBytes

struct JSONPointer: Hashable, Sendable {
    /// The innermost value on the path that exists.
    struct Place {
        /// The number of parts that lead to it.
        var level: Int
        var value: Range<Int>
        /// The offset of its name, if it is the member of an object.
        var nameStart: Int?
        /// Whether it is an array, and the next part names the place after its last element.
        var isAtEndOfArray = false
    }

    /// The parts without their escapes, one after the other.
    private var names = Bytes()
    private var starts: [Int] = []

    init(_ text: UnsafeRawBufferPointer, field: String) throws(PatchMistake) {
        let (slash, tilde) = (UInt8(ascii: "/"), UInt8(ascii: "~"))
        guard text.isEmpty || text[0] == slash, TextScan.isUTF8(text) else {
            throw PatchMistake(
                field: field,
                detail: "Must be a JSON Pointer: text such as /user/name or /tags/0, or empty for "
                    + "the whole value.")
        }
        names.reserveCapacity(text.count)
        var rest = text[...]
        while let byte = rest.popFirst() {
            switch (byte, byte == tilde ? rest.popFirst() : nil) {
            case (slash, _) where count == Limits.rowDepth:
                throw PatchMistake(
                    field: field,
                    detail: "Has more than \(Limits.rowDepth) parts. Nest the value less deeply.",
                    isTooLarge: true)
            case (slash, _): starts.append(names.count)
            case (tilde, UInt8(ascii: "0")): names.append(tilde)
            case (tilde, UInt8(ascii: "1")): names.append(slash)
            case (tilde, _):
                throw PatchMistake(
                    field: field, detail: "Has an unknown escape. Write ~0 for ~, and ~1 for /.")
            default: names.append(byte)
            }
        }
    }

    var count: Int { starts.count }

    var endsWithDash: Bool { names.last == UInt8(ascii: "-") && starts.last == names.count - 1 }

    subscript(level: Int) -> ArraySlice<UInt8> {
        names[starts[level]..<(level + 1 < count ? starts[level + 1] : names.count)]
    }

    func isAbove(_ other: JSONPointer) -> Bool {
        count < other.count && (0..<count).allSatisfy { self[$0] == other[$0] }
    }

    /// - Parameter json: a compact value.
    /// - Returns: also the members, with their commas, that a later one on the path hides. They
    ///   ascend, and precede the place.
    func locate(in json: UnsafeRawBufferPointer) -> (place: Place, hidden: [Range<Int>]) {
        var hidden: [Range<Int>] = []
        let place = descend(json, at: 0, level: 0, &hidden).place
        return (place, hidden)
    }

    /// The value at the path; nil if there is none.
    func value(in json: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        let place = locate(in: json).place
        return place.level == count ? json.part(place.value) : nil
    }

    /// Follows the parts from `level` on in the value at an offset, and finds its end.
    private func descend(
        _ json: UnsafeRawBufferPointer, at start: Int, level: Int, _ hidden: inout [Range<Int>]
    ) -> (place: Place, end: Int) {
        switch JSONKind(json[start]) {
        case .object where level < count:
            return self[level].withUnsafeBytes {
                findMember($0, in: json, at: start, level: level, &hidden)
            }
        case .array where level < count:
            return findElement(in: json, at: start, level: level, &hidden)
        default:
            let value = JSONScanner.token(at: start, of: json)
            return (Place(level: level, value: value.range), value.end)
        }
    }

    // Hot path: every step of a patch.
    private func findMember(
        _ wanted: UnsafeRawBufferPointer, in json: UnsafeRawBufferPointer, at start: Int,
        level: Int, _ hidden: inout [Range<Int>]
    ) -> (place: Place, end: Int) {
        var found: (place: Place, member: Range<Int>, hiddenCount: Int)?
        var offset = start + 1
        while json[offset] != UInt8(ascii: "}") {
            let name = JSONScanner.token(at: offset, of: json)
            let isWanted = JSONStrings.withContent(of: name, in: json) {
                $0.count == wanted.count && compareBytes($0, wanted) == 0
            }
            if isWanted {
                if let found {
                    hidden.removeLast(hidden.count - found.hiddenCount)
                    hidden.append(found.member)
                }
                let hiddenCount = hidden.count
                var inner = descend(json, at: name.end + 1, level: level + 1, &hidden)
                if inner.place.level == level + 1 { inner.place.nameStart = name.start }
                found = (inner.place, name.start..<inner.end + 1, hiddenCount)
                offset = inner.end
            } else {
                offset = JSONScanner.token(at: name.end + 1, of: json).end
            }
            if json[offset] == UInt8(ascii: ",") { offset += 1 }
        }
        return (found?.place ?? Place(level: level, value: start..<offset + 1), offset + 1)
    }

    private func findElement(
        in json: UnsafeRawBufferPointer, at start: Int, level: Int, _ hidden: inout [Range<Int>]
    ) -> (place: Place, end: Int) {
        let part = self[level]
        let wanted = UInt64(decimal: part)
        var found: Place?
        var (offset, index) = (start + 1, UInt64(0))
        while json[offset] != UInt8(ascii: "]") {
            if index == wanted {
                let inner = descend(json, at: offset, level: level + 1, &hidden)
                (found, offset) = (inner.place, inner.end)
            } else {
                offset = JSONScanner.token(at: offset, of: json).end
            }
            if json[offset] == UInt8(ascii: ",") { offset += 1 }
            index += 1
        }
        let isAtEnd = index == wanted || part.elementsEqual("-".utf8)
        let array = Place(level: level, value: start..<offset + 1, isAtEndOfArray: isAtEnd)
        return (found ?? array, offset + 1)
    }
}
