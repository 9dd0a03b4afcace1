/// JSON objects as dictionary literals whose members have different types, or are nil.
///
/// Swift finds no `Encodable` type for `["title": "Hi", "likes": 1]` or `["title": nil]`. So each
/// call that takes a whole value has a second form, which gives such a literal the type `Members`.

extension Client {
    /// A JSON object. A nil member becomes null, which removes it in a merge.
    public struct Members: Encodable, ExpressibleByDictionaryLiteral {
        private let members: [String: (any Encodable)?]

        public init(_ members: [String: (any Encodable)?]) { self.members = members }

        /// The last of equal names counts, as on a node.
        public init(dictionaryLiteral members: (String, (any Encodable)?)...) {
            self.members = Dictionary(members) { $1 }
        }

        public func encode(to encoder: any Encoder) throws {
            var object = encoder.container(keyedBy: Name.self)
            for (name, value) in members {
                if let value {
                    try object.encode(value, forKey: Name(stringValue: name))
                } else {
                    try object.encodeNil(forKey: Name(stringValue: name))
                }
            }
        }

        private struct Name: CodingKey {
            let stringValue: String
            var intValue: Int? { nil }

            init(stringValue: String) { self.stringValue = stringValue }
            init?(intValue: Int) { nil }
        }
    }

    @discardableResult
    public func put(
        _ key: any MartletKey, _ value: Members, ttl: Duration? = nil,
        ifVersion: Version? = anyVersion,
        ifAbsent: Bool = false
    ) async throws -> Version {
        try await put(
            key, value as any Encodable, ttl: ttl, ifVersion: ifVersion, ifAbsent: ifAbsent)
    }

    @discardableResult
    public func insert(_ prefix: String, _ value: Members, ttl: Duration? = nil) async throws
        -> (key: String, version: Version)
    {
        try await insert(prefix, value as any Encodable, ttl: ttl)
    }

    @discardableResult
    public func merge(
        _ key: any MartletKey, _ patch: Members, create: Bool = false, ttl: Duration? = nil,
        ifVersion: Version? = anyVersion, onHint: (String) -> Void = { _ in }
    ) async throws -> Version {
        try await merge(
            key, patch as any Encodable, create: create, ttl: ttl, ifVersion: ifVersion)
    }

    @discardableResult
    public func merge(
        _ key: any MartletKey, _ patch: Members, create: Bool = false, ttl: Duration? = nil,
        ifVersion: Version? = anyVersion, returnEntry: Bool, onHint: (String) -> Void = { _ in }
    ) async throws -> (version: Version, entry: Entry?) {
        try await merge(
            key, patch as any Encodable, create: create, ttl: ttl, ifVersion: ifVersion,
            returnEntry: returnEntry)
    }
}

extension Client.Operation {
    public static func put(_ key: any MartletKey, _ value: Client.Members, ttl: Duration? = nil)
        throws -> Self
    {
        try put(key, value as any Encodable, ttl: ttl)
    }

    public static func insert(
        _ prefix: any MartletKey, _ value: Client.Members, ttl: Duration? = nil
    ) throws -> Self {
        try insert(prefix, value as any Encodable, ttl: ttl)
    }

    public static func merge(
        _ key: any MartletKey, _ patch: Client.Members, create: Bool = false, ttl: Duration? = nil,
        returnEntry: Bool = false
    ) throws -> Self {
        try merge(key, patch as any Encodable, create: create, ttl: ttl, returnEntry: returnEntry)
    }

    public static func merge(
        matching rows: Client.Matching, _ patch: Client.Members, limit: Int? = nil,
        returnEntry: Bool = false
    ) throws -> Self {
        try merge(matching: rows, patch as any Encodable, limit: limit, returnEntry: returnEntry)
    }
}

extension Client.Transaction {
    public func put(_ key: any MartletKey, _ value: Client.Members, ttl: Duration? = nil) throws {
        try put(key, value as any Encodable, ttl: ttl)
    }
}
