/// Every place in a running node where tests can inject a fault: its public name, its position,
/// what waits there, and the possible values of `return`.
///
/// The list is an enum, so that a wrong name does not compile, and one from a user gets the nearest
/// name as a suggestion. All failpoints are in hosts, where effects are executed, because the pure
/// targets cannot wait. A test compares the table in docs/reference/failpoints.md with this file.

package enum Failpoint: UInt8, CaseIterable, Hashable, Sendable {
    case acceptConnection, connectionGone, tlsHandshake, tlsReload, httpReceive, httpUpgrade
    case httpHead, httpBody, httpInflate, httpAnswer, httpDeflate, httpSend
    case gatewayAdmit, gatewayParse, gatewayCancel, shardWrite, shardRead, coreInbox, corePost
    case coreDeadline, accessWrite
    case logQueue, logTake, logCut, logSync, logSynced, logRead
    case dataQueue, dataWrite, dataApplied, storeFailed, flushBegin, flushDone, compactionBegin
    case compactionExpired, readQueue, readStop, readBegin, readEnd, viewOpen, viewClose
    case diskLook, diskReclaim, diskFlushed, diskProbe, eventsWrite
    case metricsCollect, startLock, startIdentity, startOpen
    case startData, startEmpty, startMade, startRecover, startListen, startReady, drainBegin
    case drainQuiet, drainClose, drainEnd
    case snapshotWanted, snapshotRead, snapshotArrived, snapshotWhole, snapshotMarked
    case snapshotCleared, snapshotTakenIn
    case destroyBegin, destroyFlushed, destroyMarked, destroyCleared, destroyDone, eraseStep
    case mergeFrozen, mergeSecured, mergeBegin, mergeWritten, mergeFlushed
    case joinAsk, joinTaken, changeBegin, changeLog, changeAnswer, leadOffer, drainYield
    case peerConnect, peerAccept, peerSend, peerReceive
    case forwardSend, forwardArrived, forwardReply, forwardAnswered

    /// What a waiting action blocks.
    package enum Ground: String, CaseIterable, Hashable, Sendable {
        /// An event loop, with all connections of one core.
        case loop
        /// A thread that may block.
        case thread
    }

    /// The name, in the form `where.when`. It never changes, because scripts use it.
    package var name: String { facts.name }
    /// The position of the failpoint, in one line.
    package var place: String { facts.place }
    package var ground: Ground { facts.ground }
    /// The possible arguments of `return(…)`. The first one is the default. If the list is empty,
    /// the failpoint does not support `return`.
    package var faults: [InjectedFault] { facts.faults }

    typealias Facts = (
        name: String, place: String, ground: Ground, faults: [InjectedFault]
    )

    private var facts: Facts {
        let ofNode = frontFacts ?? unitFacts ?? storeFacts ?? lifeFacts
        guard
            let facts = ofNode ?? snapshotFacts ?? mergeFacts ?? removalFacts ?? memberFacts
                ?? peerFacts
        else {
            fatalError("every failpoint is in one of these tables")
        }
        return facts
    }

    private var frontFacts: Facts? {
        switch self {
        case .acceptConnection:
            (
                "accept.connection", "after a connection was accepted, before it is registered",
                .loop, [.closed]
            )
        case .connectionGone:
            ("connection.gone", "after a connection has ended, before it is reported", .loop, [])
        case .tlsHandshake:
            (
                "tls.handshake", "after the first byte of a TLS connection, before the handshake",
                .loop, [.closed]
            )
        case .tlsReload:
            ("tls.reload", "before the certificate files are read again", .thread, [.unreadable])
        case .httpReceive:
            (
                "http.receive", "after bytes were read from a socket, before they are parsed",
                .loop, [.closed]
            )
        case .httpUpgrade:
            (
                "http.upgrade", "after a client requested HTTP/2, before the response", .loop,
                [.closed]
            )
        case .httpHead:
            (
                "http.head", "after the head of a request is complete, before it is checked", .loop,
                [.overloaded]
            )
        case .httpBody:
            ("http.body", "after a part of a request body arrived", .loop, [.overloaded])
        case .httpInflate:
            ("http.inflate", "before a part of a body is decompressed", .loop, [.overloaded])
        case .httpAnswer:
            (
                "http.answer", "after a response is complete, before its connection receives it",
                .loop,
                [.closed]
            )
        case .httpDeflate: ("http.deflate", "before a response is compressed", .loop, [.kept])
        case .httpSend: ("http.send", "before bytes are written to the socket", .loop, [.closed])
        default: nil
        }
    }

    private var unitFacts: Facts? {
        switch self {
        case .gatewayAdmit:
            (
                "gateway.admit", "before the gateway receives a complete request", .loop,
                [.overloaded, .notReady, .noLeader, .deadlineExceeded, .outcomeUnknown, .internal]
            )
        case .gatewayParse: ("gateway.parse", "before a large transaction is parsed", .thread, [])
        case .gatewayCancel:
            (
                "gateway.cancel", "after a client has disconnected, before the gateway is informed",
                .loop, []
            )
        case .shardWrite:
            (
                "shard.write", "before a shard receives writes", .loop,
                [.overloaded, .noLeader, .diskFull, .outcomeUnknown]
            )
        case .shardRead:
            (
                "shard.read", "before a shard receives reads", .loop,
                [.unreadable, .overloaded, .noLeader]
            )
        case .coreInbox:
            ("core.inbox", "before a core processes the messages of other threads", .loop, [])
        case .corePost:
            ("core.post", "before messages are passed to another core", .loop, [])
        case .coreDeadline:
            (
                "core.deadline", "after a deadline is reached, before the units are informed",
                .loop, []
            )
        case .accessWrite:
            ("access.write", "before a line of the access log is written", .loop, [.lost])
        default: nil
        }
    }

    private var storeFacts: Facts? {
        switch self {
        case .logQueue:
            (
                "log.queue", "after entries were proposed, before the log thread receives them",
                .loop, []
            )
        case .logTake:
            (
                "log.take", "after the log thread took the queued entries, before it writes",
                .thread, []
            )
        case .logCut:
            ("log.cut", "before the log is truncated up to the persisted data", .thread, [])
        case .logSync:
            (
                "log.sync", "before a batch is written to the log and synced", .thread,
                [.ioError, .corrupt, .diskFull]
            )
        case .logSynced:
            (
                "log.synced", "after the batch is synced, before that is reported", .thread,
                [.ioError, .corrupt]
            )
        case .logRead:
            (
                "log.read", "before entries for another store are read from the log",
                .thread, [.ioError, .corrupt]
            )
        case .dataQueue:
            ("data.queue", "after entries were committed, before they are applied", .loop, [])
        case .dataWrite:
            (
                "data.write", "before committed entries are written to the data", .thread,
                [.ioError, .corrupt]
            )
        case .dataApplied:
            ("data.applied", "after entries were applied, before that is reported", .thread, [])
        case .storeFailed:
            (
                "store.failed", "after a write has failed for good, before that is reported",
                .thread, []
            )
        case .flushBegin:
            (
                "flush.begin", "before a requested flush of the data", .thread,
                [.ioError]
            )
        case .flushDone:
            (
                "flush.done", "after a requested flush, before that is reported", .thread,
                [.ioError]
            )
        case .compactionBegin: ("compaction.begin", "before a requested compaction", .thread, [])
        case .compactionExpired:
            (
                "compaction.expired", "before a compaction drops an expired value", .thread,
                [.kept]
            )
        case .readQueue: ("read.queue", "before a read is passed to the reader threads", .loop, [])
        case .readStop:
            ("read.stop", "after a read was cancelled, before its thread is informed", .loop, [])
        case .readBegin:
            (
                "read.begin", "before a reader thread reads", .thread,
                [.unreadable, .ioError, .corrupt]
            )
        case .readEnd:
            (
                "read.end", "after a reader thread has read, before the result is reported",
                .thread,
                [.unreadable, .ioError, .corrupt]
            )
        case .viewOpen: ("view.open", "before a consistent view is opened", .loop, [])
        case .viewClose: ("view.close", "before a consistent view is closed", .loop, [])
        default: nil
        }
    }

    private var lifeFacts: Facts? {
        switch self {
        case .diskLook:
            ("disk.look", "before the free space is measured", .thread, [.unreadable, .ioError])
        case .diskReclaim:
            ("disk.reclaim", "before space of deleted data is reclaimed", .thread, [.ioError])
        case .diskFlushed:
            (
                "disk.flushed", "before the persisted index of the data is read", .thread,
                [.ioError, .corrupt]
            )
        case .diskProbe: ("disk.probe", "before an idle disk is synced as a test", .thread, [])
        case .eventsWrite: ("events.write", "before events are written", .thread, [.ioError])
        case .metricsCollect:
            ("metrics.collect", "before the store and the process are measured", .thread, [.lost])
        case .startLock:
            ("start.lock", "before the data directory is checked and locked", .thread, [.ioError])
        case .startIdentity:
            (
                "start.identity", "after the directory is locked, before a new identity is written",
                .thread, [.ioError]
            )
        case .startOpen:
            ("start.open", "before the log is opened", .thread, [.ioError, .corrupt, .diskFull])
        case .startData:
            (
                "start.data", "after the log is open, before the data is opened", .thread,
                [.ioError, .corrupt, .diskFull]
            )
        case .startEmpty:
            (
                "start.empty", "after both databases were created, before the log has its group",
                .thread, [.ioError]
            )
        case .startMade:
            (
                "start.made", "after the log has its group, before the identity is complete",
                .thread,
                [.ioError]
            )
        case .startRecover:
            (
                "start.recover", "after both databases are open, before entries are applied again",
                .thread,
                [.ioError, .corrupt]
            )
        case .startListen: ("start.listen", "before an address is bound", .thread, [.addressInUse])
        case .startReady:
            ("start.ready", "after the node accepts requests, before that is reported", .thread, [])
        case .drainBegin: ("drain.begin", "before requests are refused", .thread, [])
        case .drainQuiet:
            (
                "drain.quiet", "after the ports are closed, before pending responses are awaited",
                .thread,
                []
            )
        case .drainClose:
            (
                "drain.close", "after all responses, before threads end and the store closes",
                .thread, []
            )
        case .drainEnd:
            ("drain.end", "after all threads have ended, before that is reported", .thread, [])
        default: nil
        }
    }
}

/// The fault that a failpoint injects instead of the normal result. The raw value is the argument
/// of `return`.
package enum InjectedFault: String, CaseIterable, Hashable, Sendable {
    /// The connection is closed.
    case closed
    /// A refusal. The name is its problem code.
    case overloaded
    case notReady = "not_ready"
    case noLeader = "no_leader"
    case deadlineExceeded = "deadline_exceeded"
    case outcomeUnknown = "outcome_unknown"
    case diskFull = "disk_full"
    case `internal`
    /// The device or the file system failed.
    case ioError = "io_error"
    /// The data that was read does not match its checksum.
    case corrupt
    /// The data could not be read. It may still be intact.
    case unreadable
    /// The step is skipped, and its data is lost.
    case lost
    /// The step is skipped, and the previous state stays.
    case kept
    case addressInUse = "address_in_use"
}
