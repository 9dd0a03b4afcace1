/// All limits, each with its unit and the reason for its value.
///
/// `GET /v1/limits` returns those that a client can reach. *Frozen* limits are part of a format on
/// disk or between nodes. The others may change with any release.
package enum Limits {
    // MARK: What a client may send

    /// Maximum size of a decoded key. A thousand keys fit on a page, and an index block stays
    /// useful.
    package static let keyBytes = 4 << 10
    /// Maximum size of a decoded value. Larger ones belong in an object store.
    package static let valueBytes = 4 << 20
    /// Maximum size of a request body as sent: one value in base64, or a batch of many.
    package static let bodyBytes = 16 << 20
    /// Maximum number of operations in a batch or transaction. It limits the time for which one
    /// request occupies a core.
    package static let operationsPerBatch = 10_000
    /// Maximum number of keys that one request deletes by range. The deletion is atomic, so it is
    /// in memory as one batch, and other writes wait for it.
    package static let keysPerRangeDelete = 100_000
    /// Maximum size of these keys together.
    package static let keyBytesPerRangeDelete = 16 << 20
    /// Size of a batch response from which on values are omitted. A request of a few kilobytes with
    /// ten thousand reads of a large value would otherwise have a response of many gigabytes.
    package static let batchAnswerBytes = 16 << 20
    /// Maximum number of entries on a page of a scan.
    package static let entriesPerPage = 10_000
    /// Number of entries on a page if the client specifies no limit.
    package static let entriesPerPageDefault = 1_000
    /// Maximum size of the keys and values on a page of a scan.
    package static let bytesPerPage = 4 << 20
    /// Bytes that an entry or a common prefix of a page needs beside its key and value: version,
    /// expiry and lengths.
    package static let bytesPerPageEntry = 32
    /// Maximum size of a request target (path and query): a percent-encoded key of 4 KiB, three
    /// bytes for each, and a reserve.
    package static let targetBytes = 16 << 10
    /// Maximum depth of objects and arrays in a JSON body. No request needs more than four levels.
    package static let jsonDepth = 16
    /// Size of a JSON document up to which a thread keeps the buffers of its parser, which are
    /// about eleven times as large.
    package static let jsonWorkspaceBytes = 256 << 10
    /// Maximum time to live, in seconds: a hundred years. A longer one is probably a mistake of
    /// units.
    package static let timeToLiveSecondsMax: UInt64 = 100 * 365 * 86_400
    /// Maximum request timeout that a client may specify.
    package static let requestTimeoutMax = Duration.seconds(600)
    /// Request timeout if the client specifies none.
    package static let requestTimeoutDefault = Duration.seconds(30)

    /// Seconds after which a client should repeat a request. An election takes about one, and a
    /// full queue is served several times in it.
    package static let retrySeconds = 1
    /// The same for a full disk, where an operator has to free space first.
    package static let retrySecondsOfFullDisk = 30

    /// Size of a response that may be compressed. A smaller one saves less than its header fields
    /// and its packet cost. A larger one would delay all other connections of the event loop: 128
    /// KiB take 0.9 ms for text, at most 2.5 ms. The bound leaves room for `/openapi.yaml`.
    package static let gzipBytes = 1 << 10...320 << 10

    /// Maximum ratio of decompressed to compressed size. JSON rarely exceeds it.
    /// `gunzipBytesAlways` is allowed in any case and takes 5 ms of the event loop. Without these
    /// limits, 16 KiB would block it for 75 ms.
    package static let gunzipGrowth = 64
    package static let gunzipBytesAlways = 1 << 20

    // MARK: What a connection may do

    /// Maximum size of all header fields of a request, names and values.
    package static let headerBytes = 32 << 10
    /// A smaller request head does not count towards `requestBytes`. There are no more of them than
    /// streams, and nearly every request has one.
    package static let smallHeadBytes = 1 << 10
    /// Maximum number of header fields of a request.
    package static let headerFields = 100
    /// Maximum number of concurrent streams on an HTTP/2 connection.
    package static let streamsPerConnection = 100
    /// Maximum number of HTTP/1.1 requests that are read before the first one is answered.
    package static let pipelinedRequests = 64
    /// Maximum number of connections of a node.
    package static let connections = 20_000
    /// Maximum number of log lines per core and second about requests that were refused before
    /// routing: enough to see a client's mistake, and only a few kilobytes.
    package static let refusalLinesPerSecond = 20
    /// Maximum time between the first and the last byte of a request head.
    package static let headerTimeout = Duration.seconds(10)
    /// Maximum time between the accept and the end of the TLS handshake, or the first byte that
    /// identifies the protocol.
    package static let handshakeTimeout = Duration.seconds(5)
    /// Maximum number of TLS KeyUpdate messages on a connection. A normal client sends one per 400
    /// GB.
    package static let tlsKeyUpdates = 128
    /// How long a browser may keep the answer to a preflight request: the maximum of Chrome.
    /// Without it each write of a web page costs a second request.
    package static let preflightSeconds = 7_200
    /// Maximum time without a request in flight.
    package static let idleTimeout = Duration.seconds(60)
    /// Maximum time without progress while a body is read or a response is written.
    package static let stallTimeout = Duration.seconds(30)
    /// Time without a request after which an HTTP/1.1 connection is closed when the node stops. A
    /// busy connection may already have its next request on the way.
    package static let quietBeforeEnd = Duration.seconds(1)
    /// Maximum idle time of a client's HTTP/1.1 connection that is reused for a request that must
    /// not be sent twice: half of `quietBeforeEnd`, so that the request arrives in time.
    package static let quietBeforeReuse = Duration.milliseconds(500)
    /// How long a closing listener continues to accept clients that have already connected. This
    /// takes a moment unless new clients keep connecting.
    package static let lastArrivals = Duration.seconds(1)
    /// Maximum time for a closing connection to send its last bytes, and for a client to stop
    /// sending a refused request.
    package static let lingerTimeout = Duration.seconds(2)

    /// Bytes that a body or a response must transfer within `stallTimeout`, so that single bytes do
    /// not count as progress.
    package static let stallBytes = 4 << 10
    /// Initial budget of a connection for events that cost the server more than the client: resets,
    /// pings, settings, empty frames, malformed requests.
    package static let glitchBurst = 1_000
    /// Budget that a connection regains per second, enough for a client that really cancels and
    /// pings.
    package static let glitchesPerSecond = 33
    /// Size of a DATA frame below which it costs budget, unless it ends its message.
    package static let dribbleBytes = 256
    /// Flow-control window of an HTTP/2 stream: one value of ordinary size without a pause.
    package static let streamWindowBytes = 256 << 10
    /// Flow-control window of an HTTP/2 connection.
    package static let connectionWindowBytes = 1 << 20
    /// Size of the output that is produced at once, in whole frames, before the channel is checked
    /// again.
    package static let outputBatchBytes = 64 << 10
    /// Maximum number of connections whose responses are sent together. The first one waits for the
    /// requests of the others, about 10 µs each.
    package static let connectionsPerFlush = 32
    /// Size of the buffered output at which a channel becomes writable again, and at which it stops
    /// being writable.
    package static let outputWatermarks = 32 << 10...64 << 10
    /// Maximum size of the unsent data in the kernel per connection (TCP_NOTSENT_LOWAT). The
    /// default is megabytes.
    package static let kernelUnsentBytes = 128 << 10
    /// The same for a connection that this program opens to another store, where a heartbeat waits
    /// behind the data. Together with the channel's buffer it takes a tenth of a second at 10
    /// Mbit/s.
    package static let kernelUnsentBytesOfClient = 16 << 10
    /// Size of the buffered output of such a channel, beside one batch.
    package static let clientWatermarks = 8 << 10...16 << 10

    // MARK: What the storage engine holds

    /// Maximum size of a file that is read at once: the identity of a store, the addresses of the
    /// others, the metadata of a snapshot. A table of stores of this size would have tens of
    /// thousands of rows.
    package static let wholeFileBytes = 16 << 20

    /// Maximum size of a stored key: a client's key, the prefix of its space, and a later encoding
    /// that escapes it.
    package static let storedKeyBytes = 8 << 10

    /// Seconds for which compactions keep a value after its expiry was recorded. A read without a
    /// view gets the recorded time and the value in two steps, microseconds apart.
    package static let expiredSecondsKept: UInt64 = 30

    /// Maximum number of old Raft log entries that one write of the logs deletes. The write takes
    /// longer, and so does everything that waits for it.
    package static let logEntriesDeletedPerWrite = 1_024

    // MARK: What a node holds in memory

    // A node with little memory keeps to a share of these sizes (`MemoryScale`).

    /// Maximum size of the request bodies in memory, arriving or waiting for the disk. The cores
    /// borrow from it (`CoreShare`), because more cores do not mean more memory.
    package static let requestBytes = 256 << 20
    /// Maximum size of the responses in memory, from which the cores borrow.
    package static let responseBytes = 256 << 20
    /// Size of a response from which on equal ones share a copy, which counts once. For smaller
    /// ones, the comparison costs more than the copy.
    package static let sharedAnswerBytes = 64 << 10
    /// Minimum share of a core: two bodies of the maximum size, or two pages and batches. Otherwise
    /// a valid request could never be accepted.
    package static let heldBytesPerCoreMin = 32 << 20
    /// Maximum size of the writes that a shard has proposed and not applied yet. It exceeds all
    /// request bodies, so that a slow disk first pauses the clients by flow control. Only small
    /// requests with large effects, such as range deletions, are refused.
    package static let unsyncedBytes = 320 << 20
    /// Maximum `applyWeight` of a batch that a core applies on its event loop. This takes about 0.1
    /// ms, less than waking another thread and being woken by it.
    package static let appliedAtOnceBytes = 32 << 10
    /// Maximum number of committed entries that a follower collects for one write to the data.
    /// More would save little.
    package static let entriesAppliedLater: UInt64 = 32
    /// Maximum size of the writes that share a sync. The batch is in memory twice while it is
    /// written.
    package static let mergedWriteBytes = 16 << 20
    /// Size of the log that is kept for slow followers. Beyond it, sending a snapshot is cheaper.
    package static let logBytesForFollowers = 256 << 20
    /// The same while a follower receives a snapshot, because it needs the later entries too. It is
    /// enough for a snapshot of 20 GiB at 128 MiB/s with 12 MiB/s of writes. Small entries need at
    /// most a tenth of this size in memory.
    package static let logBytesBesideSnapshot = 2 << 30
    /// Size of the log that a follower keeps in case it becomes the leader, so that it does not
    /// have to send snapshots to the others.
    package static let logBytesOfFollower = 32 << 20
    /// Size of a snapshot chunk: a fraction of a second on a slow network, and the maximum loss
    /// when a connection breaks.
    package static let snapshotChunkBytes = 1 << 20
    /// Maximum rate at which a store sends snapshots. A disk that also serves requests can read and
    /// write it.
    package static let snapshotBytesPerSecond: UInt64 = 128 << 20
    /// Timeout for a chunk to be acknowledged by the other store, and for a stream to be accepted.
    package static let snapshotPatience = Duration.seconds(20)
    /// Time before an interrupted transfer continues. `snapshotLosses` is the maximum number of
    /// interruptions without a chunk in between.
    package static let snapshotPause = Duration.seconds(1)
    package static let snapshotLosses = 5
    /// How long a received part of a snapshot, or a complete one that the replica has not
    /// requested, is kept after the last contact. It is longer than the leader's attempts to
    /// continue.
    package static let snapshotKept = Duration.seconds(150)
    /// Maximum number of complete snapshots that wait for the decision of the replica.
    package static let snapshotsStaged = 2
    /// Maximum number of keys that one batch deletes when a snapshot replaces the data.
    package static let keysClearedAtOnce = 16_384
    /// Maximum size of the log whose entries are not in flushed tables yet. A restart may have to
    /// apply them again.
    package static let logBytesUnflushed = 64 << 20
    /// Maximum time that a deletion stays in memory only. The space of what it deletes is freed
    /// after that.
    package static let deletionUnflushed = Duration.seconds(60)
    /// Size of the applied entries that a leader keeps in memory for slow followers. Older ones are
    /// read from the log.
    package static let entryCacheBytes = 16 << 20
    /// How long a command waits for a leader: an election, and the time in which the new leader
    /// applies the committed entries.
    package static let leaderWait = Duration.seconds(3)
    /// Minimum time between two leadership transfers of a store with a full or slow disk, because
    /// the next store may be no better.
    package static let leadOfferPause = Duration.seconds(30)
    /// Duration from which on a sync of the log counts as slow: hundreds of times the normal
    /// duration, and half of what clients wait for an election.
    package static let slowSync = Duration.milliseconds(500)
    /// Number of consecutive slow syncs after which the disk counts as slow. By then, clients have
    /// waited as long as after a crash of the leader.
    package static let slowSyncsOfSlowDisk = 3
    /// A disk hangs when one sync has counted as slow so often, which takes 5 to 10 seconds.
    package static let slowSyncsOfHungDisk = 10
    /// Maximum time between two slow syncs that count as consecutive.
    package static let slowSyncsApart = Duration.seconds(5)
    /// Time without a slow sync after which the disk counts as fast again.
    package static let slowDiskHold = Duration.seconds(30)
    /// Time before a slow leader transfers its leadership: two more slow syncs, in which the other
    /// stores notice and report whether their disks are slow too.
    package static let slowDiskNotice = Duration.seconds(1)
    /// Time between the moment at which a stopping node reports it in /readyz and the leadership
    /// transfer. Load balancers that check every second stop sending requests in this time.
    package static let unreadyNotice = Duration.seconds(2)
    /// Maximum age of a stale read if the client specifies none. `stalenessSecondsMax` is the
    /// longest that it can specify.
    package static let stalenessSecondsDefault: UInt64 = 10
    package static let stalenessSecondsMax: UInt64 = 3_600
    /// Maximum number of further stores to which a read is sent. More would only follow a
    /// leadership that changes constantly.
    package static let readDetours = 3
    /// Time between two attempts while no leader is known.
    package static let leaderRetry = Duration.milliseconds(50)
    /// Maximum number of requests of other stores that a leader processes at once. Each store also
    /// limits its own by its connections.
    package static let requestsFromPeers = 65_536
    /// Maximum number of requests that wait until the leader has confirmed its leadership: those
    /// that arrive in one network round trip.
    package static let readsForIndex = 16_384
    /// Maximum number of missing entries of a learner that is promoted. It receives them in a
    /// moment.
    package static let entriesLackingOfVoter: UInt64 = 1_024
    /// Timeout for another store to take over the leadership when this one stops.
    package static let leaderYields = Duration.seconds(2)
    /// Maximum size of a store's URL: a host name of 253 bytes, the maximum of DNS, and a port.
    package static let storeAddressBytes = 300
    /// Maximum number of stores that have joined and do not vote yet. Two of them turn one store
    /// into three in a single step. More are probably addresses at which no store ever started.
    package static let storesJoining = 2
    /// Maximum number of messages of a replica that wait for a write of its log: many times what
    /// arrives during a slow sync, and a few megabytes.
    package static let messagesHeldForLog = 16_384
    /// Maximum number of reads of a node that wait for a reader thread, for all cores
    /// together. Beyond it, reads from disk are refused instead of queued without limit.
    package static let readsWaiting = 1_024
    /// Minimum share of a core. A request and a connection stay on one core, and neither may exceed
    /// the limit alone.
    package static let readsWaitingPerCoreMin = 256
    /// Maximum number of range deletions that a batch sends together. Each one is compared with all
    /// others and needs a reader thread.
    package static let rangeDeletesPerRun = 128
    /// Maximum number of entries that a scan reads on an event loop. Longer scans run on a reader
    /// thread.
    package static let entriesScannedInline = 64
    /// Maximum number of entries, including expired ones, that such a scan visits: twice its
    /// result, and still tens of microseconds.
    package static let entriesVisitedInline = 128
    /// Maximum number of deleted and overwritten keys that the engine skips between two entries.
    /// The product of both limits takes about a millisecond.
    package static let keysSkippedInline = 64
    /// Maximum size of the text form of failpoints: a line, not a program.
    package static let failpointTextBytes = 4_096
    /// Maximum number of chained actions of a failpoint.
    package static let failpointSteps = 16
    /// Maximum duration of a waiting failpoint action, except for a pause: a minute, so that a
    /// wrong number does not block the node for long.
    package static let failpointWaitMilliseconds: UInt64 = 60_000

    // MARK: What peers may do

    /// Maximum size of a record between stores. An entry contains the writes of one event-loop turn
    /// and a little more, which is at most `unsyncedBytes`, and its keys. Frozen, because the
    /// receiver checks it.
    package static let peerRecordBytes = 384 << 20
    /// Maximum size of the data that waits for the connection to one store, per stream: Raft's
    /// window for a follower, and as much for requests. Beyond it, Raft messages are dropped and
    /// requests refused.
    package static let peerQueueBytes = 32 << 20
    /// Size of a reply from which on it may use only half of that queue. Eight values of 4 MiB fill
    /// it, and small replies must still pass.
    package static let peerLargeReplyBytes = 64 << 10
    /// Maximum size of a message on the stream for urgent ones.
    package static let peerUrgentBytes = 4 << 10
    /// Flow-control window of a stream between stores: the data that other cores process at once.
    package static let peerStreamWindowBytes = 4 << 20
    /// Maximum size of the first record of another store, and of the first response.
    package static let peerGreetingBytes = 4 << 10
    /// Maximum number of streams of other stores on one core, in addition to those of clients: two
    /// for each of hundreds.
    package static let peerStreamsPerCore = 1_024
    /// Timeout from the start of a connection to another store to the end of its TLS handshake.
    package static let peerConnectTimeout = Duration.seconds(2)
    /// Timeout from then until the other store has accepted both streams.
    package static let peerGreetingTimeout = Duration.seconds(2)
    /// Time between two pings to another store.
    package static let peerPingInterval = Duration.milliseconds(500)
    /// Time without a ping response, or without any data on a stream, after which another store
    /// counts as unreachable. It is longer than the election timeout, which decides on the leader.
    /// This one only releases resources.
    package static let peerSilence = Duration.seconds(3)
    /// Seconds after the creation of a lone store in which it may have been created by mistake.
    package static let storeIsNewFor: UInt64 = 86_400
    /// How long a store that another cluster claims is not ready. Such calls are repeated after at
    /// most `peerPauseMax`.
    package static let outsideFor = Duration.seconds(10)
    /// Time before the next attempt to reach a store after a first failure. It doubles with each
    /// further one…
    package static let peerPause = Duration.milliseconds(50)
    /// …up to this.
    package static let peerPauseMax = Duration.seconds(2)
    /// Interval between two log lines about the same refusal of a store that keeps asking.
    package static let refusalNoticeInterval = Duration.seconds(60)
    /// Number of kinds of refusals that are remembered for that: more than any cluster has, and a
    /// few kilobytes. While strangers fill them, further kinds are only counted.
    package static let refusalNoticesKept = 1_000
    /// Difference of two wall clocks from which on the log contains a warning. Times to live are
    /// whole seconds, and a message between two stores takes less.
    package static let wallClocksApart = Duration.seconds(1)
    /// How long a voter must be unreachable before a store that joins from its address replaces it:
    /// longer than most restarts, and well within the minute for which a joining store tries.
    package static let storeGoneAfter = Duration.seconds(15)
    /// How long a leader without contact since its start follows its wall clock when that is set. A
    /// machine that has just started may have to wait for the correct time.
    package static let ownClockFor = Duration.seconds(600)
    /// How often a leader writes the group's time to the log while values can still expire. After a
    /// restart with a wrong clock the time may continue from so much earlier.
    package static let timeRecordedEvery = Duration.seconds(60)
    /// Duration over which the rates of two stores' clocks are compared.
    package static let peerClockStretch = Duration.seconds(60)
    /// How long a store with a different clock rate or log is refused before it is checked again.
    package static let peerDifferenceHold = Duration.seconds(300)
    /// The part of an election timeout by which a lease is shorter: a fifth.
    package static let clockRateShare: UInt64 = 5

    // MARK: What an event loop does in one turn

    /// Size of the values that conditions are compared with on the event loop in one turn. Further
    /// values are read on a reader thread first. Hashing 4 MiB takes 10 ms.
    package static let conditionBytesPerTurn = 1 << 20

    /// Size of the keys and values that a gateway turns into responses, and that a shard reads, in
    /// one event-loop turn. Small responses are not limited. In the worst case, all characters
    /// escaped, this takes 3 ms.
    package static let answerBytesPerTurn = 1 << 20
    /// Maximum size of the values that a gateway has read and not turned into responses, without
    /// shared copies. Beyond it, reads are refused, because clients can repeat them.
    package static let unansweredBytes = 64 << 20
}
