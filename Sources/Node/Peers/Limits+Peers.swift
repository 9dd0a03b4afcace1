/// The limits of the connections of a store that has many peers.
package import Base

extension Limits {
    /// How long envelopes wait for the first attempt to connect: several round trips with TLS
    /// between continents, and a small part of a request's time.
    package static let peerFirstWait = Duration.milliseconds(500)
    /// How long a store that was never reached is expected to refuse connections. A new store
    /// is admitted before it opens its databases and listens.
    package static let peerStartTime = Duration.seconds(5)
    /// The envelopes that wait for it, to one store. A leader of many regions sends one for each.
    package static let peerEnvelopesHeld = 1_024
    /// The time after its last use at which a connection closes, unless the stores share a region.
    package static let peerIdle = Duration.seconds(60)
    /// The interval of the search for such connections.
    package static let peerIdleCheck = Duration.seconds(10)
    /// The further time for the lookup of a host name after a timeout. glibc waits 5 seconds for
    /// each name server that is down, and the lookups of an event loop wait for each other.
    package static let peerLookupTimeout = Duration.seconds(15)
    /// A link's round trip is its fastest ping in this time, so that a busy moment does not count.
    package static let roundTripWindow = Duration.seconds(10)
    /// The pings before the first result. Stores are often busy when they connect.
    package static let roundTripPingsMin = 4
    /// The unanswered chunks of a snapshot: the default rate of moves for 125 ms.
    package static let snapshotChunksInFlight = 16
    /// No further chunk follows so many unanswered bytes. Only large values reach that.
    package static let snapshotBytesInFlight = 20 << 20
    /// The transfers of a store, in each direction, that may have several chunks in flight. They
    /// bound its memory, and fill its link.
    package static let snapshotsPipelined = 4
    /// How long the connection of a snapshot stays open for the next one.
    package static let snapshotConnectionKept = Duration.seconds(2)
    /// The starts in a `Lineage`: a quarter of a greeting. An older mark proves nothing.
    package static let startsRemembered = 32
    /// The stores about whose removal one greeting asks: a tenth of its size.
    package static let storesAwaited = 64
    /// How often a moved directory that waits asks again whether those stores were removed.
    package static let removalAskPause = Duration.seconds(1)
    /// How long another process of a store must stay connected until the new one gives up. The
    /// streams of one that has ended close soon after `peerSilence`.
    package static let duplicateWait = peerSilence * 5
    /// How often the marks of other stores are saved if only their logs have grown.
    package static let marksSavePause = Duration.seconds(10)
    /// The bytes that wait for all other stores together, and the same again for the replies to
    /// them: the full queues of a few slow stores.
    package static let peerQueuesBytes = 8 * peerQueueBytes
    /// The bytes that may always wait on a stream, so that slow stores do not silence the others.
    package static let peerQueueBytesMin = 256 << 10
}
