/// The conditions of `Client.txn`.
internal import Base

extension Client {
    /// How a stored value relates to a constant. The names are those of the HTTP API.
    public enum Relation: String, Sendable {
        case eq, ne, lt, le, gt, ge, contains
    }

    public struct Comparison: Sendable {
        private(set) var part: TransactionPart

        private init(_ key: any MartletKey, _ condition: SentObject) {
            part = .fixed(condition.with("key", bytes: key.keyBytes))
        }

        private init(withoutRows rows: SentObject) {
            part = .fixed(rows.with("exists", json: Bytes("false".utf8)))
        }

        /// No key of the range has a value. For the opposite, swap `then` and `otherwise`.
        public static func empty(_ keys: Keys) -> Comparison {
            Comparison(withoutRows: keys.fields)
        }

        /// No row matches. For the opposite, swap `then` and `otherwise`.
        public static func absent(matching rows: Matching) -> Comparison {
            Comparison(withoutRows: rows.fields)
        }

        public static func exists(_ key: any MartletKey) -> Comparison {
            Comparison(key, SentObject().with("exists", flag: true))
        }

        public static func absent(_ key: any MartletKey) -> Comparison { version(key, 0) }

        /// The value has this version. That of a missing key is 0.
        public static func version(_ key: any MartletKey, _ version: Version) -> Comparison {
            Comparison(key, SentObject().with("version", text: "\(version)"))
        }

        /// The key has the bytes that a `put` of this value stores.
        public static func value(_ key: any MartletKey, _ value: any Encodable) throws -> Comparison
        {
            Comparison(key, SentObject().with("value", bytes: try ValueCoding.stored(value)))
        }

        /// The value is a whole number within the limit. A missing key counts as 0.
        public static func number(_ key: any MartletKey, atLeast limit: Int) -> Comparison {
            Comparison(key, SentObject().with("at_least", number: limit))
        }

        /// The value is a whole number within the limit. A missing key counts as 0.
        public static func number(_ key: any MartletKey, atMost limit: Int) -> Comparison {
            Comparison(key, SentObject().with("at_most", number: limit))
        }

        /// Compares the member at a JSON Pointer, such as `/left`. It is false for a missing one.
        /// A `Date` equals any spelling of its time, which has to be in UTC for an order.
        public static func member(
            _ key: any MartletKey, _ path: String, _ relation: Relation, _ value: any Encodable
        ) throws -> Comparison {
            let test = SentObject().with("path", text: path).with("op", text: relation.rawValue)
            let json = try ValueCoding.json(value)
            var comparison = Comparison(key, test.with("value", bytes: json))
            if relation != .contains, let date = try ExpectedDate(value, at: path) {
                let key = key.keyBytes
                let isOrder = relation != .eq && relation != .ne
                comparison.part = .withDates(key: key) { stored in
                    let spelling: Bytes = date.spelling(in: stored, keepsOrder: isOrder) ?? json
                    return test.with("value", bytes: spelling).with("key", bytes: key)
                }
            }
            return comparison
        }

        /// A missing member or key counts as null.
        public static func member(_ key: any MartletKey, _ path: String, isNull: Bool) -> Comparison
        {
            let name = isNull ? "is_null" : "not_null"
            return Comparison(key, SentObject().with("path", text: path).with("op", text: name))
        }
    }
}
