/// The commands on raw keys.
///
/// The raw space has no versions: it stores only the newest value of a key, and one replicated
/// write changes it. Commands contain the keys of the user; `RawRules` adds the prefix of the
/// space. Nothing here depends on HTTP: `API` converts requests into commands and outcomes into
/// responses.
package import Base

/// A precondition on the value that a key has when its write is ordered (RFC 9110 §13).
package enum RawCondition: Hashable, Sendable {
    case none
    /// `If-None-Match: *`
    case absent
    /// `If-Match: *`
    case present
    /// `If-Match: "…", …`
    case matchesAny([Fingerprint])
    /// `If-None-Match: "…", …`
    case matchesNone([Fingerprint])
    /// `If-Match: *` and `If-None-Match: "…", …`
    case presentMatchingNone([Fingerprint])
}

package struct RawPut: Hashable, Sendable {
    package var key: Key
    package var value: Bytes
    /// Seconds from the time of the write; nil means that the value never expires.
    package var timeToLive: UInt64?
    package var condition: RawCondition
    package var returnPrevious: Bool

    package init(
        key: Key, value: Bytes, timeToLive: UInt64? = nil, condition: RawCondition = .none,
        returnPrevious: Bool = false
    ) {
        self.key = key
        self.value = value
        self.timeToLive = timeToLive
        self.condition = condition
        self.returnPrevious = returnPrevious
    }
}

package struct RawDelete: Hashable, Sendable {
    package var key: Key
    package var condition: RawCondition
    package var returnPrevious: Bool

    package init(key: Key, condition: RawCondition = .none, returnPrevious: Bool = false) {
        self.key = key
        self.condition = condition
        self.returnPrevious = returnPrevious
    }
}

/// Replaces a value if it equals the expected one.
package struct RawCompareAndSwap: Hashable, Sendable {
    package enum Replacement: Hashable, Sendable {
        case put(Bytes, timeToLive: UInt64?)
        case delete
    }

    package var key: Key
    /// The value that must be there; nil means that the key must be absent.
    package var expected: Bytes?
    package var replacement: Replacement

    package init(key: Key, expected: Bytes?, replacement: Replacement) {
        self.key = key
        self.expected = expected
        self.replacement = replacement
    }
}

/// Changes the time to live of an existing value, but not the value.
package struct RawTouch: Hashable, Sendable {
    package var key: Key
    /// Seconds from the time of the write; nil means that the value never expires.
    package var timeToLive: UInt64?
    package var condition: RawCondition

    package init(key: Key, timeToLive: UInt64?, condition: RawCondition = .none) {
        self.key = key
        self.timeToLive = timeToLive
        self.condition = condition
    }
}

/// Adds to a decimal number of 64 bits. A missing key counts as 0.
package struct RawIncrement: Hashable, Sendable {
    package var key: Key
    package var delta: Int64
    /// Applies only to a missing key; an existing value keeps its expiry.
    package var timeToLive: UInt64?

    package init(key: Key, delta: Int64, timeToLive: UInt64? = nil) {
        self.key = key
        self.delta = delta
        self.timeToLive = timeToLive
    }
}

package struct RawScan: Hashable, Sendable {
    package var range: KeyRange
    package var reverse: Bool
    /// The maximum number of entries and common prefixes: `1...Limits.entriesPerPage`.
    package var limit: Int
    package var keysOnly: Bool
    /// Keys that contain it after `prefixCount` bytes are combined into one common prefix.
    package var delimiter: Bytes?
    /// The number of bytes at the start of each key in which the delimiter is ignored.
    package var prefixCount: Int

    package init(
        range: KeyRange, reverse: Bool = false, limit: Int = Limits.entriesPerPageDefault,
        keysOnly: Bool = false, delimiter: Bytes? = nil, prefixCount: Int = 0
    ) {
        self.range = range
        self.reverse = reverse
        self.limit = limit
        self.keysOnly = keysOnly
        self.delimiter = delimiter
        self.prefixCount = prefixCount
    }
}

/// The commands. `RawTraits` contains the other properties that the node needs.
package enum RawCommand: Hashable, Sendable {
    case get(Key)
    indirect case put(RawPut)
    case delete(RawDelete)
    // Indirect: otherwise every get and put would have the size of the largest command.
    indirect case compareAndSwap(RawCompareAndSwap)
    indirect case scan(RawScan)
    case count(KeyRange)
    /// With `dryRun` it only counts the keys.
    case deleteRange(KeyRange, dryRun: Bool)
    case touch(RawTouch)
    case increment(RawIncrement)
}
