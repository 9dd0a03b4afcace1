/// What limited tokens have used on one core since its gateway last told the others.

package struct TokenUse: Sendable {
    package enum Unit: CaseIterable, Sendable {
        case requests, bytes, work
        /// The bytes of watches, which the writes of others cause.
        case events
        /// The cost of writes. Its rate is per day, and its bucket holds a day's worth.
        case allowance
    }

    /// A new rate begins with a full bucket.
    package struct Bucket: Hashable, Sendable {
        let token: UInt64
        package let rate: UInt64
        package let unit: Unit

        package init(token: UInt64, rate: UInt64, unit: Unit) {
            (self.token, self.rate, self.unit) = (token, rate, unit)
        }
    }

    /// Nanoseconds used of each bucket; negative for an allowance if more was returned.
    package let used: [Bucket: Int64]
    /// The change of the open streams, by the id of their token.
    package let streams: [UInt64: Int]

    package init(used: [Bucket: Int64], streams: [UInt64: Int]) {
        (self.used, self.streams) = (used, streams)
    }
}
