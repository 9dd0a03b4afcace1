/// Reads the `value_json` fields of a body without changing a digit.
///
/// simdjson refuses long integers and rounds fractions. So these fields are replaced by strings
/// with their text, and the body is parsed again. That happens only after simdjson has failed, the
/// body has too many values, or `Fields` has met such a field, so that other requests pay nothing.
internal import Base
internal import JSONBytes

extension Problem {
    /// Makes `JSONValue.readWithEmbedded` begin again. No client receives it.
    static let embeddedValue = Problem(.internal, "value_json was not prepared. Send it as value.")
}

extension JSONValue {
    /// Like `read`, but it may call `body` a second time after that has thrown.
    @inline(__always)
    static func readWithEmbedded<Result>(
        _ document: Bytes, _ body: (JSONValue) throws(Problem) -> Result
    ) throws(Problem) -> Result {
        do {
            try refuseManyValues(in: document)
            return try read(document, body)
        } catch {
            guard
                error.code == .malformedJSON || error == .embeddedValue || error == .tooManyValues,
                let values = EmbeddedValues(in: document)
            else { throw error }
            let quoted = try values.quoted()
            try refuseManyValues(in: quoted)
            do {
                return try read(quoted, hasQuotedValues: true, body)
            } catch {
                // The message has to name a position in the text that the client has sent.
                if error.code == .malformedJSON { try read(values.blanked()) { _ in } }
                throw error
            }
        }
    }
}

/// Finds the fields by counting brackets. Their content and the rest are both checked afterwards.
private struct EmbeddedValues {
    private static let name = Bytes(FieldName.valueJSON.text.utf8)
    private let document: Bytes
    private var places: [Range<Int>] = []

    /// Returns nil if the document has no such field.
    init?(in document: Bytes) {
        self.document = document
        var offset = 0
        while let start = document[offset...].firstIndex(of: UInt8(ascii: "\"")) {
            offset = endOfString(at: start)
            guard isName(start..<offset),
                let colon = document[offset...].firstIndex(where: { !$0.isJSONSpace }),
                document[colon] == UInt8(ascii: ":")
            else { continue }
            offset = endOfValue(at: colon + 1)
            places.append(colon + 1..<offset)
        }
        if places.isEmpty { return nil }
    }

    /// The document with a string in place of each value. `null` stays, as an absent field.
    func quoted() throws(Problem) -> Bytes {
        var result = Bytes(capacity: document.count + document.count / 4)
        var offset = 0
        for place in places {
            guard let text = document[place].withUnsafeBytes({ CompactJSON.text(of: $0) }) else {
                let cause =
                    document[place].withUnsafeBytes(CompactJSON.isTooDeep)
                    ? "has more than \(Limits.rowDepth) levels" : "is not JSON in UTF-8"
                let detail =
                    "has a value_json at byte \(place.lowerBound) that \(cause). Correct it, or "
                    + "send it as text in value"
                throw Problem(
                    .malformedJSON, "The JSON body \(detail).",
                    errors: [Problem.FieldError(pointer: "", detail: detail)])
            }
            if text.elementsEqual("null".utf8) { continue }
            var json = JSONWriter(reservingCapacity: text.count + text.count / 4 + 2)
            json.string(text)
            result += document[offset..<place.lowerBound]
            result += json.bytes
            offset = place.upperBound
        }
        result += document[offset...]
        return result
    }

    /// The document with a 0 in place of each value, and with the same lines and columns.
    func blanked() -> Bytes {
        var result = document
        for place in places {
            var filler = UInt8(ascii: "0")
            for offset in place where !result[offset].isJSONSpace {
                result[offset] = exchange(&filler, with: UInt8(ascii: " "))
            }
        }
        return result
    }

    /// A name may be written with escapes.
    private func isName(_ string: Range<Int>) -> Bool {
        (Self.name.count...Self.name.count * JSONWriter.growthMax).contains(string.count - 2)
            && document[string].withUnsafeBytes { JSONScanner.content(ofString: $0) } == Self.name
    }

    private func endOfString(at start: Int) -> Int {
        var offset = start + 1
        while offset < document.count, document[offset] != UInt8(ascii: "\"") {
            offset += document[offset] == UInt8(ascii: "\\") ? 2 : 1
        }
        return min(offset + 1, document.count)
    }

    /// The offset of the comma or bracket that follows the value.
    private func endOfValue(at start: Int) -> Int {
        var (offset, depth) = (start, 0)
        while offset < document.count {
            switch document[offset] {
            case UInt8(ascii: "\""): offset = endOfString(at: offset) - 1
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                guard depth > 0 else { return offset }
                depth -= 1
            case UInt8(ascii: ",") where depth == 0: return offset
            default: break
            }
            offset += 1
        }
        return offset
    }
}
