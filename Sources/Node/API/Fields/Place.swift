/// The location of fields, for error messages.

package enum Place: Hashable, Sendable {
    case query
    case body
    /// An element of `ops`.
    case operation(Int)
    /// An element of another array.
    case element(FieldName, Int)
    /// An object within the body.
    case member(FieldName)

    func pointer(to name: String) -> String {
        switch self {
        case .query: name
        case .body: "/" + Self.escaped(name)
        case .operation(let index): "/ops/\(index)/" + Self.escaped(name)
        case .element(let list, let index): "/\(list.text)/\(index)/" + Self.escaped(name)
        case .member(let object): "/\(object.text)/" + Self.escaped(name)
        }
    }

    private static func escaped(_ name: String) -> String {
        name.contains { $0 == "~" || $0 == "/" }
            ? name.map { $0 == "~" ? "~0" : $0 == "/" ? "~1" : String($0) }.joined() : name
    }

    var noun: String { self == .query ? "parameter" : "field" }
}

extension Problem {
    /// A problem with one error at one location.
    static func mistake(_ code: ProblemCode, at pointer: String, _ detail: String) -> Problem {
        Problem(
            code, "\(pointer): \(detail)", errors: [FieldError(pointer: pointer, detail: detail)])
    }
}
