/// What the watches of a core and a `ChangeFeed` tell each other. Both directions keep their order
/// and lose nothing, so a reported version always follows the commits up to it.
package import Base
internal import Messages
package import Transactions

/// The requests of one step to a feed, which carries them out in the order of these fields.
struct FeedOrders: Sendable {
    var joining: [(member: Follower.Member, detail: ChangeDetail)] = []
    /// Each gets the report `reached`, unless the feed has let it go.
    var asking: [Follower] = []
    var leaving: [Follower] = []
    /// The weight of the deliveries that the core has passed to its connections.
    var takenBytes = 0
}

package enum FeedReport: Sendable {
    package enum Status: Sendable {
        /// A round of an archive begins with these news, before any of its deliveries.
        indirect case archiving(FeedNews)
        /// Region 1 has accepted the version from which the watch follows.
        case accepted
        /// The watch has all commits from before it began to follow.
        case caughtUp
        /// The reply to `FeedOrders.asking`.
        case reached
        /// The watch has left the feed of its core, and goes on in the shared one.
        case current
        /// The watch has left the feed, because its core is too far behind.
        case dropped
        /// The watch has left the feed, and has to end.
        indirect case failed(ChangeFeed.Failure)
    }

    /// Earlier reports have all commits of the watch up to the version.
    case status(Follower, Status, at: Timestamp?)
    case delivery(WatchGroup.Delivery, through: Timestamp, announcedAt: Instant)
}

/// The reports of one step for one core.
struct FeedReports: Sendable {
    var list: ArraySlice<FeedReport> = []
    /// The weight of the deliveries among them, which the core acknowledges.
    var byteCount = 0
}

final class FeedMessage: MessageOfGateways {
    enum Content {
        case orders(FeedOrders)
        case reports(FeedReports)
    }

    let content: Content

    init(_ content: Content) { self.content = content }

    var subject: (kind: StaticString, count: Int) {
        switch content {
        case .orders(let all):
            ("orders for the feed", all.joining.count + all.asking.count + all.leaving.count)
        case .reports(let reports): ("reports of the feed", reports.list.count)
        }
    }
}
