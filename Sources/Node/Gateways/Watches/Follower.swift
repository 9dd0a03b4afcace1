/// A watch as a `ChangeFeed` knows it.
///
/// A watch is a new follower each time that it joins a feed, and ignores the reports for earlier
/// ones. History otherwise: (1) a watch pauses at 10 and skips the report of 11, (2) it follows
/// again, (3) the report of 12 was still on its way, and overtakes 11.
package import API
package import Base
package import Transactions

package struct Follower: Hashable, Sendable {
    /// A follower with its keys, and the version that it has reached.
    package struct Member: Sendable {
        let watch: Follower
        /// The watched ranges, which are disjoint.
        let ranges: [KeyRange]
        /// nil for a watch that begins now.
        let version: Timestamp?

        package init(_ watch: Follower, of ranges: [KeyRange], after version: Timestamp?) {
            (self.watch, self.ranges, self.version) = (watch, ranges, version)
        }
    }

    /// It is unique within the core.
    let number: UInt64
    /// The core that has the client.
    let core: Int
    package let exchange: ExchangeID
    /// Whether it follows the feed of another core.
    var isHandedOver = false

    package init(_ exchange: ExchangeID, core: Int, number: UInt64) {
        (self.exchange, self.core, self.number) = (exchange, core, number)
    }

    // Hot path: a hash of one word costs a fraction of that of all fields.
    package func hash(into hasher: inout Hasher) { hasher.combine(number ^ UInt64(core) << 56) }
}
