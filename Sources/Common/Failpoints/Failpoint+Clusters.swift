/// The failpoints of snapshots, removed replicas, merges, membership changes and the connections
/// between stores.

extension Failpoint {
    var snapshotFacts: Facts? {
        switch self {
        case .snapshotWanted:
            (
                "snapshot.wanted", "after a follower needs a snapshot, before a view is opened",
                .loop, [.lost]
            )
        case .snapshotRead:
            ("snapshot.read", "before a chunk of a snapshot is read", .thread, [.unreadable])
        case .snapshotArrived:
            ("snapshot.arrived", "after a chunk arrived, before it is written", .thread, [.ioError])
        case .snapshotWhole:
            (
                "snapshot.whole", "after all chunks are written, before the snapshot is complete",
                .thread,
                [.ioError]
            )
        case .snapshotMarked:
            (
                "snapshot.marked", "after the installation is marked, before old data is deleted",
                .thread,
                [.ioError]
            )
        case .snapshotCleared:
            (
                "snapshot.cleared", "after old data is deleted, before the new tables are added",
                .thread,
                [.ioError]
            )
        case .snapshotTakenIn:
            (
                "snapshot.taken", "after the new tables are added, before their index is recorded",
                .thread,
                [.ioError]
            )
        default: nil
        }
    }

    var removalFacts: Facts? {
        switch self {
        case .destroyBegin:
            (
                "destroy.begin",
                "after a removed replica has stopped, before the data is flushed",
                .thread, [.ioError]
            )
        case .destroyFlushed:
            (
                "destroy.flushed",
                "after the data is flushed, before the tombstone replaces the log",
                .thread, [.ioError]
            )
        case .destroyMarked:
            (
                "destroy.marked",
                "after the tombstone is synced, before the region's records are deleted",
                .thread, [.ioError]
            )
        case .destroyCleared:
            (
                "destroy.cleared",
                "after these records are deleted, before the descriptor is deleted",
                .thread, [.ioError]
            )
        case .destroyDone:
            (
                "destroy.done",
                "after the deletions are flushed, before that is reported",
                .thread, [.ioError]
            )
        case .eraseStep:
            (
                "erase.step",
                "before a portion of the keys of no local region is deleted",
                .thread, [.ioError]
            )
        default: nil
        }
    }

    var mergeFacts: Facts? {
        switch self {
        case .mergeFrozen:
            (
                "merge.frozen",
                "after the regions of a merge are frozen, before the data is flushed",
                .thread, [.ioError]
            )
        case .mergeSecured:
            (
                "merge.secured",
                "after that flush, before the director hears of it",
                .thread, [.ioError]
            )
        case .mergeBegin:
            (
                "merge.begin",
                "after the sources have stopped, before the merged region is written",
                .thread, [.ioError]
            )
        case .mergeWritten:
            (
                "merge.written",
                "after the merged region is written, before the data is flushed",
                .thread, [.ioError]
            )
        case .mergeFlushed:
            (
                "merge.flushed",
                "after that flush, before the logs of the sources are replaced",
                .thread, [.ioError]
            )
        default: nil
        }
    }

    var memberFacts: Facts? {
        switch self {
        case .joinAsk:
            ("join.ask", "before a request to join a cluster", .thread, [.closed])
        case .joinTaken:
            (
                "join.taken", "after a cluster accepted this store, before that is recorded",
                .thread, [.lost]
            )
        case .changeBegin:
            (
                "change.begin",
                "after a membership change was requested, before the replica sees it",
                .loop,
                [.overloaded, .noLeader]
            )
        case .changeLog:
            (
                "change.log", "after a membership entry was proposed, before it is written",
                .loop,
                []
            )
        case .changeAnswer:
            (
                "change.answer", "after a membership change is finished, before the response",
                .loop,
                [.lost]
            )
        case .leadOffer:
            ("lead.offer", "before a leader asks its transfer target to take over", .loop, [.lost])
        case .drainYield:
            ("drain.yield", "before the leadership is transferred for a shutdown", .thread, [.kept])
        default: nil
        }
    }

    var peerFacts: Facts? {
        switch self {
        case .peerConnect:
            ("peer.connect", "before a connection to another store is opened", .loop, [.closed])
        case .peerAccept:
            (
                "peer.accept", "after another store connected, before that is reported", .loop,
                [.closed]
            )
        case .peerSend:
            ("peer.send", "before a Raft message is sent to another store", .loop, [.lost])
        case .peerReceive:
            (
                "peer.receive", "after a Raft message arrived, before the replica receives it",
                .loop,
                [.lost]
            )
        case .forwardSend:
            (
                "forward.send", "before a request is sent to another store", .loop,
                [.noLeader, .overloaded]
            )
        case .forwardArrived:
            (
                "forward.arrived",
                "after a request of another store arrived, before a shard sees it",
                .loop,
                [.lost]
            )
        case .forwardReply:
            (
                "forward.reply", "before the response to another store's request is sent", .loop,
                [.lost]
            )
        case .forwardAnswered:
            (
                "forward.answered", "after another store responded, before the gateway receives it",
                .loop,
                [.lost]
            )
        default: nil
        }
    }
}
