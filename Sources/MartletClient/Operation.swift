/// The operations of `Client.txn`, and their results.
internal import Base
internal import JSONBytes

extension Client {
    public struct Operation: Sendable {
        /// All fields except those of `rows`.
        private let ownFields: SentObject
        let isWrite: Bool
        /// The rows of a write by a condition.
        var rows: Matching?
        private(set) var hasLimit = false
        /// Replaces `fields` in a patch that tests a date.
        private var datedPart: TransactionPart?

        var fields: SentObject { rows?.fields.with(membersOf: ownFields) ?? ownFields }

        var part: TransactionPart { datedPart ?? .fixed(fields) }

        private init(_ name: String, _ fields: SentObject, isWrite: Bool = true) {
            ownFields = fields.with("op", text: name)
            self.isWrite = isWrite
        }

        private init(_ name: String, _ rows: Matching, limit: Int?, _ fields: SentObject) {
            self.init(name, fields.with("limit", number: limit))
            self.rows = rows
            hasLimit = limit != nil
        }

        public static func get(_ key: any MartletKey) -> Operation {
            Operation("get", SentObject(key: key), isWrite: false)
        }

        public static func count(_ keys: Keys) -> Operation {
            Operation("count", keys.fields, isWrite: false)
        }

        /// Strings, arrays of bytes and `Data` are stored unchanged, and other values as JSON.
        public static func put(_ key: any MartletKey, _ value: any Encodable, ttl: Duration? = nil)
            throws -> Operation
        {
            let value = try ValueCoding.stored(value)
            return Operation("put", SentObject(key: key).with(ttl: ttl).with("value", bytes: value))
        }

        /// Stores a value under a new key. The prefix ends with `/`.
        public static func insert(
            _ prefix: any MartletKey, _ value: any Encodable, ttl: Duration? = nil
        ) throws -> Operation {
            let fields = SentObject().with("prefix", bytes: prefix.keyBytes).with(ttl: ttl)
            return Operation("insert", fields.with("value", bytes: try ValueCoding.stored(value)))
        }

        public static func delete(_ key: any MartletKey) -> Operation {
            Operation("delete", SentObject(key: key))
        }

        /// A node refuses the range of all keys, which an empty prefix may name by mistake.
        public static func deleteRange(_ keys: Keys) -> Operation {
            Operation("delete_range", keys.fields)
        }

        public static func increment(_ key: any MartletKey, by delta: Int = 1, ttl: Duration? = nil)
            -> Operation
        {
            Operation("increment", SentObject(key: key).with("delta", number: delta).with(ttl: ttl))
        }

        /// Sets the expiry of a value. nil removes it.
        public static func touch(_ key: any MartletKey, ttl: Duration?) -> Operation {
            Operation(
                "touch", SentObject(key: key).with(ttl: ttl).with("persist", flag: ttl == nil))
        }

        /// Sets the members of the patch, and removes those that are null in it (RFC 7396). A
        /// string is the JSON text of a patch. A patch that is no object is refused, because it
        /// would replace the whole value.
        /// - Parameter create: a missing key starts as `{}`, and gets the `ttl`, which needs this.
        public static func merge(
            _ key: any MartletKey, _ patch: any Encodable, create: Bool = false,
            ttl: Duration? = nil, returnEntry: Bool = false
        ) throws -> Operation {
            change("merge", key, try ValueCoding.stored(patch), create, ttl, returnEntry)
        }

        /// Applies the steps of a JSON Patch (RFC 6902).
        /// - Parameter create: a missing key starts as `{}`, and gets the `ttl`, which needs this.
        public static func patch(
            _ key: any MartletKey, _ steps: [Step], create: Bool = false, ttl: Duration? = nil,
            returnEntry: Bool = false
        ) -> Operation {
            let key = key.keyBytes
            @Sendable func operation(for stored: Bytes?) -> Operation {
                let patch = SentObject.array(steps.map { $0.fields(for: stored) })
                return change("patch", key, patch, create, ttl, returnEntry)
            }
            var patch = operation(for: nil)
            if steps.contains(where: { $0.date != nil }) {
                patch.datedPart = .withDates(key: key) { operation(for: $0).fields }
            }
            return patch
        }

        /// Deletes the rows that match, and returns their `number`.
        /// - Parameters:
        ///   - limit: changes at most so many rows in the order of their keys, and returns `next`.
        ///     The operation is then alone in its transaction; see `Client.steps(of:)`.
        ///   - returnPrevious: returns the deleted `entries`. It needs a `limit`.
        public static func delete(
            matching rows: Matching, limit: Int? = nil, returnPrevious: Bool = false
        ) -> Operation {
            let fields = SentObject().with("return_previous", flag: returnPrevious)
            return Operation("delete", rows, limit: limit, fields)
        }

        /// Merges the patch into each row that matches; see `delete(matching:)` for `limit`.
        /// - Parameter returnEntry: returns the new `entries`. It needs a `limit`.
        public static func merge(
            matching rows: Matching, _ patch: any Encodable, limit: Int? = nil,
            returnEntry: Bool = false
        ) throws -> Operation {
            let fields = SentObject().with("value", bytes: try ValueCoding.stored(patch))
            return Operation(
                "merge", rows, limit: limit, fields.with("return_entry", flag: returnEntry))
        }

        /// Applies the steps to each row that matches, like `merge(matching:)`. A `test` of a
        /// `Date` accepts only this library's spelling, so make it a condition instead.
        public static func patch(
            matching rows: Matching, _ steps: [Step], limit: Int? = nil, returnEntry: Bool = false
        ) -> Operation {
            let patch = SentObject.array(steps.map { $0.fields(for: nil) })
            let fields = SentObject().with("value", bytes: patch)
            return Operation(
                "patch", rows, limit: limit, fields.with("return_entry", flag: returnEntry))
        }

        private static func change(
            _ name: String, _ key: any MartletKey, _ patch: Bytes, _ create: Bool, _ ttl: Duration?,
            _ returnEntry: Bool
        ) -> Operation {
            let fields = SentObject(key: key).with("create", flag: create).with(ttl: ttl)
            return Operation(
                name, fields.with("return_entry", flag: returnEntry).with("value", bytes: patch))
        }
    }

    /// What a transaction has done.
    public struct Outcome: Sendable {
        public struct Result: Sendable {
            /// The entry of a `get`, or of a patch with `returnEntry`.
            public let entry: Entry?
            /// The new key of an `insert`.
            public let key: [UInt8]?
            /// The sum of an `increment`, or the number of keys of a `count`, a `deleteRange` or a
            /// write by a condition.
            public let number: Int?
            /// The rows of a write by a condition, with `returnEntry` or `returnPrevious`.
            public let entries: [Entry]
            /// The keys that a write with a `limit` has not examined; nil at the end of its range.
            public let next: Keys?
            /// False if the key of a `get` or a `touch` has no value.
            public let found: Bool
            /// Always nil, because a node refuses a mistaken patch.
            public let hint: String? = nil
        }

        /// Whether all comparisons were true.
        public let succeeded: Bool
        /// The version of all reads and writes.
        public let version: Version
        /// One result for each operation of the branch that has run.
        public let results: [Result]

        /// The response of `/v1/commit` has only the version.
        init(_ response: JSONMembers) throws {
            let version: Version = try required(response.number("version"))
            self.version = version
            succeeded = response["succeeded"]?.bool ?? true
            results = try (response["results"] == nil ? [] : response.objects("results")).map {
                Result(
                    entry: try $0["entry"].flatMap(\.object).map {
                        try Entry($0, version: version)
                    },
                    key: $0.key, number: $0.number("value") ?? $0.number("count"),
                    entries: try ($0["entries"] == nil ? [] : $0.objects("entries")).map {
                        try Entry($0, version: version)
                    },
                    next: try $0["next"].map { try Keys(bounds: required($0.object)) },
                    found: $0["found"]?.bool ?? true)
            }
        }
    }
}

extension Client.Keys {
    fileprivate init(bounds: JSONMembers) throws {
        self = .range(
            start: try required(bounds.bytes("start", "start_base64")),
            end: bounds.bytes("end", "end_base64"))
    }
}

extension SentObject {
    init(key: any MartletKey) { self = SentObject().with("key", bytes: key.keyBytes) }
}
