/// How a program names keys and ranges.
internal import Base
public import FoundationEssentials

/// A type whose values are keys. Strings, arrays of bytes and `Data` are such types.
public protocol MartletKey {
    var keyBytes: [UInt8] { get }
}

extension String: MartletKey {
    public var keyBytes: [UInt8] { Bytes(utf8) }
}

extension [UInt8]: MartletKey {
    public var keyBytes: [UInt8] { self }
}

extension Data: MartletKey {
    public var keyBytes: [UInt8] { Bytes(self) }
}

extension Client {
    /// A range of keys. A string literal stands for the keys with that prefix.
    public struct Keys: Sendable, ExpressibleByStringInterpolation {
        var range: KeyRange

        init(_ range: KeyRange) { self.range = range }

        public init(stringLiteral prefix: String) { self = .prefix(prefix) }

        public static let all = Keys(KeyRange.all)

        public static func prefix(_ prefix: any MartletKey) -> Keys {
            Keys(KeyRange(prefix: Key(prefix.keyBytes)))
        }

        /// The keys with a prefix from `start` up to, but without, `end`. Both are whole keys.
        public static func prefix(
            _ prefix: any MartletKey, start: any MartletKey = "", end: (any MartletKey)? = nil
        ) -> Keys {
            var range = KeyRange(prefix: Key(prefix.keyBytes))
                .intersection(Keys.range(start: start, end: end).range)
            // A node refuses an end before the start.
            if range.isEmpty { range.end = range.start }
            return Keys(range)
        }

        public static func only(_ key: any MartletKey) -> Keys {
            let key = Key(key.keyBytes)
            // A key of the greatest length cannot be extended by a byte.
            let end = key.bytes.count < Limits.keyBytes ? key.successor : key.prefixSuccessor
            return Keys(KeyRange(start: key, end: end))
        }

        /// The keys from `start` up to, but without, `end`.
        public static func range(start: any MartletKey = "", end: (any MartletKey)? = nil) -> Keys {
            Keys(KeyRange(start: Key(start.keyBytes), end: end.map { Key($0.keyBytes) }))
        }

        var start: Bytes? { range.start == .least ? nil : range.start.bytes }

        /// An empty end must not be taken for an absent one. No key precedes the byte 0 either.
        var end: Bytes? { range.end.map { $0 == .least ? [0] : $0.bytes } }

        var parameters: [String] {
            [parameter("start", bytes: start), parameter("end", bytes: end)]
        }

        var fields: SentObject { SentObject().with("start", bytes: start).with("end", bytes: end) }
    }
}
