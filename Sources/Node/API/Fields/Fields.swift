/// Reads the parameters of a query string or the members of a JSON object.
///
/// Both have the same names and rules. Unknown names are refused with the most similar known one,
/// and repeated names are refused. Values need the exact type, and `X` excludes `X_base64`. Every
/// refusal names the parameter, or the position in the body as a JSON pointer (RFC 6901).
internal import Base

struct Fields {
    private enum Value {
        case parameter(Bytes)
        case member(JSONValue)
    }

    private(set) var place: Place
    private(set) var names = FieldNames()
    /// Members with the value null, which count as omitted: generated clients send every member of
    /// a schema.
    private(set) var nulls = FieldNames()
    /// Only one of the two lists is used. Members have no references, so their list is cheap to
    /// fill and clear for each operation of a body.
    private var members: [(name: FieldName, value: JSONValue)] = []
    private var parameters: [(name: FieldName, text: Bytes)] = []

    /// A query or an operation seldom has more fields.
    private static let usualCountMax = 8

    init(_ place: Place) { self.place = place }

    // MARK: Reading

    /// Reads a query string without its `?`. Names and values are decoded by the rules for forms,
    /// to bytes.
    /// - Parameter unnamed: allowed names that a later check refuses with a better reason. Error
    ///   messages do not suggest them.
    /// - Parameter repeatable: names that may occur several times (`parameters`).
    init(
        query: ArraySlice<UInt8>?, allowed: FieldNames, unnamed: FieldNames = [],
        repeatable: FieldNames = []
    ) throws(Problem) {
        self.init(.query)
        guard let query, !query.isEmpty else { return }
        parameters.reserveCapacity(Self.usualCountMax)
        var next = query.startIndex
        while next < query.endIndex {
            let end = query[next...].firstIndex(of: UInt8(ascii: "&")) ?? query.endIndex
            let pair = query[exchange(&next, with: end + 1)..<end]
            guard !pair.isEmpty else { continue }
            let equals = pair.firstIndex(of: UInt8(ascii: "=")) ?? pair.endIndex
            let name = try Self.decoded(pair[..<equals], of: "a parameter's name")
            let known = name.withUnsafeBytes { FieldName($0) }
            guard let known, allowed.contains(known) else {
                throw Self.unknown(name, at: .query, allowed: allowed.subtracting(unnamed))
            }
            let value = try Self.decoded(pair[min(equals + 1, pair.endIndex)...], of: known.text)
            if names.contains(known), let further = known.repeatableForm, allowed.contains(further)
            {
                throw mistake(
                    .invalidArgument, known,
                    "This parameter occurs twice. Name the further ones \(further.text).")
            }
            if repeatable.contains(known) { names.subtract(FieldNames(known)) }
            try refuseRepetition(of: known)
            names.insert(known)
            parameters.append((known, value))
        }
    }

    private static func decoded(
        _ text: ArraySlice<UInt8>, of name: String
    ) throws(Problem) -> Bytes {
        do {
            return try PercentCoding.decode(text, plusIsSpace: true)
        } catch {
            throw .mistake(
                .invalidArgument, at: name,
                "\(error); write a percent sign itself as %25.")
        }
    }

    /// Reads the members of a JSON object and replaces the previous contents, so that the storage
    /// is reused.
    /// - Parameter unnamed: further names, which a later check refuses with a better reason.
    mutating func read(
        _ object: JSONValue, at place: Place, allowed: FieldNames, unnamed: FieldNames = []
    ) throws(Problem) {
        self.place = place
        names = FieldNames()
        nulls = FieldNames()
        members.removeAll(keepingCapacity: true)
        members.reserveCapacity(Self.usualCountMax)
        guard object.kind == .object else {
            let pointer =
                switch place {
                case .operation(let index): "/ops/\(index)"
                case .element(let list, let index): "/\(list.text)/\(index)"
                case .member(let object): "/\(object.text)"
                case .query, .body: ""
                }
            let isText = object.text?.first { !$0.isJSONSpace } == UInt8(ascii: "{")
            throw Problem(
                .invalidArgument,
                "\(pointer.isEmpty ? "The body" : pointer) must be a JSON object."
                    + (isText ? " It is a string that holds one: it was encoded twice." : ""),
                errors: [FieldError(pointer: pointer, detail: "must be a JSON object")])
        }
        try object.forEachMember { (text, value) throws(Problem) in
            guard let name = FieldName(text), allowed.union(unnamed).contains(name) else {
                throw Self.unknown(Bytes(text), at: place, allowed: allowed)
            }
            try refuseRepetition(of: name)
            guard value.kind != .null else { return nulls.insert(name) }
            names.insert(name)
            members.append((name, value))
        }
    }

    private typealias FieldError = Problem.FieldError

    @inline(__always)
    private func refuseRepetition(of name: FieldName) throws(Problem) {
        if names.union(nulls).contains(name) { throw repetition(of: name) }
    }

    private func repetition(of name: FieldName) -> Problem {
        .mistake(
            .invalidArgument, at: place.pointer(to: name.text),
            "This \(place.noun) occurs twice. Send it once.")
    }

    private static func unknown(_ name: Bytes, at place: Place, allowed: FieldNames) -> Problem {
        let text = String(decoding: name.prefix(64), as: UTF8.self)
        let known = allowed.names.map(\.text)
        let advice =
            if let nearest = intendedName(for: text, among: known) {
                "Did you mean \(nearest)?"
            } else if known.isEmpty {
                "No \(place.noun) is taken here."
            } else {
                "Known here: \(known.joined(separator: ", "))."
            }
        return .mistake(
            place == .query ? .unknownParameter : .unknownField, at: place.pointer(to: text),
            "Unknown \(place.noun). \(advice)")
    }

    /// A name that other requests take is no misspelling, and a similar one means something else.
    /// History otherwise: (1) a range delete has `key_base64`, (2) its client is advised to write
    /// `end_base64`, (3) all keys before that one are deleted.
    private static func intendedName(for text: String, among known: [String]) -> String? {
        let pastVersions = ["version", "read_version", "max_version", "revision"]
        if pastVersions.contains(text), known.contains(FieldName.at.text) {
            return FieldName.at.text
        }
        guard FieldName.allCases.contains(where: { $0.text == text }) else {
            return NearestName.find(text, among: known)
        }
        let forms = ["if_" + text, "read_" + text, "return_" + text, text + "s"]
        return known.first { forms.contains($0) || $0 + "s" == text }
    }

    // MARK: Access

    func mistake(_ code: ProblemCode, _ name: FieldName, _ detail: String) -> Problem {
        .mistake(
            code, at: place.pointer(to: name.text),
            detail + (nulls.contains(name) ? " null counts as omitted." : ""))
    }

    private func value(_ name: FieldName) -> Value? {
        guard names.contains(name) else { return nil }
        for member in members where member.name == name { return .member(member.value) }
        return parameters.first { $0.name == name }.map { .parameter($0.text) }
    }

    /// The conditions of a write. A client that lost the value sends null. If null counted as
    /// omitted, the write would be unconditional.
    private static let conditions = FieldNames(
        .ifEntityTag, .ifVersion, .previousValue, .previousValueBase64, .compare, .until)

    @inline(__always)
    func refuseLostCondition(_ name: FieldName) throws(Problem) {
        if nulls.contains(name), Self.conditions.contains(name) { throw lostCondition(name) }
    }

    private func lostCondition(_ name: FieldName) -> Problem {
        .mistake(
            .invalidArgument, at: place.pointer(to: name.text),
            "Must be \(name == .compare ? "an array" : "a string"). null is refused here, since it "
                + "could be a value that was lost. "
                + (name == .previousValue || name == .previousValueBase64
                    ? "If nothing must be there: \"previous_absent\":true, without this field."
                    : "For a write without a condition leave the field out."))
    }

    /// Refuses names that are valid in this kind of object, but not together with its other fields.
    func allowOnly(_ allowed: FieldNames, with what: @autoclosure () -> String) throws(Problem) {
        guard let stray = names.subtracting(allowed).names.first else { return }
        throw mistake(.unknownField, stray, "Does not go with \(what()).")
    }

    /// Returns `true` or `false`, or nil if the field is absent.
    func flag(_ name: FieldName) throws(Problem) -> Bool? {
        switch value(name) {
        case nil: return nil
        case .member(let json):
            guard let boolean = json.boolean else {
                throw mistake(
                    .invalidArgument, name,
                    "Must be true or false" + (json.kind == .string ? ", without quotes." : "."))
            }
            return boolean
        case .parameter(let text):
            if text.elementsEqual("true".utf8) { return true }
            if text.elementsEqual("false".utf8) { return false }
            throw mistake(
                .invalidArgument, name,
                "Must be true or false, as in \(name.text)=true.")
        }
    }

    func isPretty() throws(Problem) -> Bool { try flag(.pretty) ?? false }

    func integer(_ name: FieldName, in range: ClosedRange<UInt64>) throws(Problem) -> UInt64? {
        let number: UInt64?
        var isQuoted = false
        switch value(name) {
        case nil: return nil
        case .member(let json):
            number = json.unsigned
            isQuoted = json.kind == .string
        case .parameter(let text): number = Self.wholeNumber(text)
        }
        guard let number, range.contains(number) else {
            throw mistake(
                .invalidArgument, name,
                "Must be a whole number from \(range.lowerBound) to \(range.upperBound)"
                    + (isQuoted ? ", without quotes." : "."))
        }
        return number
    }

    /// Accepts `60` and `60.0`, for the reason in `JSONValue.unsigned`.
    private static func wholeNumber(_ text: Bytes) -> UInt64? {
        guard let point = text.firstIndex(of: UInt8(ascii: ".")) else {
            return UInt64(decimal: text)
        }
        let fraction = text[(point + 1)...]
        guard !fraction.isEmpty, fraction.allSatisfy({ $0 == UInt8(ascii: "0") }) else {
            return nil
        }
        return UInt64(decimal: text[..<point])
    }

    /// Returns any 64-bit integer, or nil if the field is absent.
    func signedInteger(_ name: FieldName) throws(Problem) -> Int64? {
        let number: Int64?
        var isQuoted = false
        switch value(name) {
        case nil: return nil
        case .member(let json):
            number = json.signed
            isQuoted = json.kind == .string
        case .parameter(let text): number = Int64(String(decoding: text, as: UTF8.self))
        }
        guard let number else {
            throw mistake(
                .invalidArgument, name,
                "Must be a whole number from \(Int64.min) to \(Int64.max)"
                    + (isQuoted ? ", without quotes." : "."))
        }
        return number
    }

    /// Calls `body` with the bytes of a text value; returns nil if the field is absent.
    func text<Result>(
        _ name: FieldName, _ body: (UnsafeRawBufferPointer) -> Result
    ) throws(Problem) -> Result? {
        switch value(name) {
        case nil:
            try refuseLostCondition(name)
            return nil
        case .parameter(let text): return text.withUnsafeBytes { body($0) }
        case .member(let json):
            guard let text = json.text else {
                // The condition of a query has a column, and no value_json.
                let takesJSON = name == .value && !names.contains(.column)
                let advice = takesJSON ? " Send other JSON as value_json." : ""
                throw mistake(.invalidArgument, name, "Must be a string." + advice)
            }
            return body(text)
        }
    }

    /// Returns a member of any type, or nil if it is absent.
    func json(_ name: FieldName) -> JSONValue? { members.first { $0.name == name }?.value }

    /// Returns all values of a repeatable parameter.
    func parameters(_ name: FieldName) -> [Bytes] {
        parameters.compactMap { $0.name == name ? $0.text : nil }
    }

    /// Returns each occurrence of these repeatable parameters, as if it were the only field.
    func occurrences(of wanted: FieldNames) -> [Fields] {
        parameters.filter { wanted.contains($0.name) }.map { field in
            var single = Fields(place)
            (single.names, single.parameters) = (FieldNames(field.name), [field])
            return single
        }
    }

    /// Returns the elements of an array of strings, or nil if the field is absent. Its caller may
    /// have a lower limit.
    func texts(_ name: FieldName) throws(Problem) -> [Bytes]? {
        guard let value = value(name) else { return nil }
        var invalid: Problem { mistake(.invalidArgument, name, "Must be an array of strings.") }
        guard case .member(let list) = value, list.kind == .array else { throw invalid }
        guard list.count <= Limits.operationsPerBatch else {
            throw mistake(
                .invalidArgument, name,
                "Has \(list.count) elements, and no list may have more than "
                    + "\(Limits.operationsPerBatch). Name fewer.")
        }
        var texts: [Bytes] = []
        texts.reserveCapacity(list.count)
        try list.forEachElement { (element) throws(Problem) in
            guard let text = element.text else { throw invalid }
            texts.append(Bytes(text))
        }
        return texts
    }

    /// Returns the bytes of `name` or of its base64 variant; nil if neither is present.
    func bytes(_ name: FieldName) throws(Problem) -> Bytes? {
        let plain: Bytes? =
            if !parameters.isEmpty, case .parameter(let text)? = value(name) {
                text
            } else {
                try text(name) { Bytes($0) }
            }
        guard let twin = name.twin else { return plain }
        guard names.contains(twin) else {
            try refuseLostCondition(twin)
            return plain
        }
        guard plain == nil else {
            throw mistake(
                .invalidArgument, twin, "Give \(name.text) or \(twin.text), not both.")
        }
        let result = try text(twin) { text -> Result<Bytes, DecodeError> in
            do throws(DecodeError) {
                return .success(try Base64.decode(text))
            } catch {
                return .failure(error)
            }
        }
        switch result {
        case nil: return nil
        case .success(let bytes): return bytes
        case .failure(let error):
            throw mistake(
                .invalidBase64, twin,
                "Not base64: \(error). Standard and URL-safe letters are taken, padded or not.")
        }
    }

    /// Returns the compact text of `value_json`, or nil if the field is absent.
    func embeddedValue() throws(Problem) -> Bytes? {
        guard case .member(let json)? = value(.valueJSON) else { return nil }
        guard names.isDisjoint(with: FieldNames(.value, .valueBase64)) else {
            throw mistake(
                .invalidArgument, .valueJSON, "Give \(given(.value).text) or value_json, not both.")
        }
        guard json.hasQuotedValues, let text = json.text else { throw .embeddedValue }
        return Bytes(text)
    }

    /// Returns the variant of the name that the request contains, for messages.
    func given(_ name: FieldName) -> FieldName {
        if let twin = name.twin, names.contains(twin) { twin } else { name }
    }
}
