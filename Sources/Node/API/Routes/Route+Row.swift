/// The form of the row that describes a route, and the properties that follow from it.
extension Route {
    /// The routes of one kind have the same rules for header fields and common parameters.
    package enum Kind: Sendable {
        case raw, versioned, backup, tokens, service
        /// The only kind whose GET has no HEAD.
        case watch
        /// These routes need `--enable-failpoints`.
        case failpoints
        /// The page ignores its query, and has files below its path.
        case page
    }

    /// A row has no references, so reading it changes no reference counts.
    struct Row {
        let template: StaticString
        let kind: Kind
        fileprivate let needToRead: Need
        fileprivate let needToChange: Need
        /// The parameters of each method; nil if the route lacks the method.
        fileprivate let get: FieldNames?
        fileprivate let put: FieldNames?
        fileprivate let post: FieldNames?
        fileprivate let delete: FieldNames?
        fileprivate let patch: FieldNames?

        /// - Parameter template: the path, with at most one `{…}`, which stands for any text.
        /// - Parameter toChange: the need of the unsafe methods, if it differs.
        init(
            _ template: StaticString, _ kind: Kind, _ need: Need, toChange: Need? = nil,
            get: FieldNames? = nil, put: FieldNames? = nil, post: FieldNames? = nil,
            delete: FieldNames? = nil, patch: FieldNames? = nil
        ) {
            self.template = template
            self.kind = kind
            needToRead = need
            needToChange = toChange ?? need
            self.get = get
            self.put = put
            self.post = post
            self.delete = delete
            self.patch = patch
        }
    }

    /// `0 ..< allCases.count`
    package var ordinal: Int { rawValue }

    package var kind: Kind { Self.rows[ordinal].kind }

    package var template: String { Self.templates[ordinal] }

    private static let templates = rows.map(\.template.description)

    package var methods: [Method] { Method.allCases.filter { parameters($0) != nil } }

    /// The value of the Allow field.
    var allow: String { methods.map(\.name).joined(separator: ", ") }

    package func need(_ method: Method) -> Need {
        method.isSafe ? Self.rows[ordinal].needToRead : Self.rows[ordinal].needToChange
    }

    /// Returns the names that the query may have; nil if the route lacks the method.
    func parameters(_ method: Method) -> FieldNames? {
        switch method {
        case .get: Self.rows[ordinal].get
        case .put: Self.rows[ordinal].put
        case .post: Self.rows[ordinal].post
        case .delete: Self.rows[ordinal].delete
        case .patch: Self.rows[ordinal].patch
        case .head: kind == .watch ? nil : Self.rows[ordinal].get
        case .options, .other: nil
        }
    }
}
