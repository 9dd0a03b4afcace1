/// The limits of a gateway's search for regions of which its store has no replica.
package import Base

extension Limits {
    /// Number of regions that one gateway remembers, at about 500 bytes each. It is eight times
    /// `regionsPerStore`, because the local regions are never forgotten.
    package static let regionsPerGateway = 131_072
    /// How often a command goes to another store without a pause. It covers a round of seven
    /// members. More would only follow stores that disagree on the leader.
    package static let hintsFollowed = 8
    /// How long a gateway waits for a local replica that knows no leader, before it asks the other
    /// members. Most elections are over by then, and most of `leaderWait` is left.
    package static let localLeaderWait = Duration.seconds(1)
    /// Number of lookups that one transaction requests at a time.
    package static let lookupsAtOnce = 8
}
