/// The outputs of a node's units.
///
/// A host executes them: `Runtime` with sockets, threads and RocksDB, `Simulation` in one thread
/// from a seed. Durability is an event (`logged`), never a return; a unit answers a write only when
/// its entry is committed and `applied`.
package import API
package import Base
package import Commands
package import DequeModule
package import Failpoints
package import Raft
package import Replication
package import Storage

package enum Effect: Sendable {
    /// Persist this write in the log, then report `logged`. A failure stops the node. If the write
    /// has a snapshot, install that first, after every earlier `apply`.
    case append(LogAppend)
    /// Apply this to the data, atomically and in order, then report `applied`. A failure stops the
    /// node.
    case apply(LogApply)
    /// Drop the group's log entries up to that base.
    case compact(GroupID, GroupBase)
    /// A replica has found its log corrupt; stop the node.
    case damaged(StorageError)
    /// That store has committed entries that this leader lacks; refuse its connections.
    case outdone(by: StoreID, through: LogIndex)
    /// The leader of a group with several replicas has changed; for the operator's log.
    case ledBy(LeaderPlace)
    /// A write was refused because the disk is full, so the engine should reclaim space. Sent at
    /// most once per disk check.
    case refusedForSpace(awaitedBytes: Int)
    /// Run the read on a reader thread, on that view or on the newest state.
    case read(ReadToken, EngineRead, (any EngineView)?, ReadTime, Payer)
    /// The read was cancelled and may end early. Report `readFinished` nevertheless.
    case stopRead(ReadToken)
    case send(Envelope)
    /// Load the payloads of this append from the log and send it. It may be dropped.
    case sendFromLog(GroupID, RaftMessage)
    /// Build a snapshot of the group's data at that index or later, send it to that replica with a
    /// `snapshot` message of this term, and report `snapshotEnded`.
    case sendSnapshot(GroupID, to: ReplicaID, term: Term, beat: Beat, atLeast: LogIndex)
    /// Cancel the group's outgoing snapshots, because the leadership that requested them has ended.
    /// Do not report `snapshotEnded` for them.
    case stopSnapshots(GroupID)
    /// The result of a `change`.
    case changed(GroupChangeID, GroupChangeResult)
    /// Delete the staged snapshot with that position.
    case discardSnapshot(GroupID, LogPosition)
    indirect case placement(PlacementEffect)
    indirect case access(AccessEffect)
    case respond(ExchangeID, Response, AccessRecord)
    /// The next step of a streamed response; report `writable` as `StreamStep` describes. The last
    /// step has the record, and releases an exchange that was cancelled.
    indirect case stream(ExchangeID, StreamStep, AccessRecord?)
    /// Report the next piece of a streamed request body as `body`.
    case readBody(ExchangeID)
    case compute(GatewayTask)
    indirect case news(RequestNews)
    /// The work for an exchange that was cancelled has ended; there is no answer.
    case released(ExchangeID)
    /// Ask every unit and the host itself for their metrics.
    case scrape(ScrapeToken)
    /// Run the command, then report `failpoints` with their states.
    case commandFailpoints(ScrapeToken, FailpointCommand)
    /// Run the command, then report `stores` with its result.
    case commandStores(ScrapeToken, StoreCommand, timeout: Duration)
}

/// The fields of an access log line. It contains no keys and no values.
package struct AccessRecord: Sendable {
    package var method: Method
    package var route: Route
    package var status: Int
    /// The problem's code; nil for a success.
    package var code: ProblemCode?
    /// The cause of a storage failure, which the client is not shown.
    package var failure: String?
    package var requestID: Bytes
    /// The time from the request to its response.
    package var nanoseconds: UInt64
    package var responseBytes: Int

    @inline(__always)
    package init(
        method: Method, route: Route, status: Int, code: ProblemCode?, failure: String? = nil,
        requestID: Bytes, nanoseconds: UInt64, responseBytes: Int
    ) {
        (self.method, self.route, self.status, self.code) = (method, route, status, code)
        (self.failure, self.requestID) = (failure, requestID)
        (self.nanoseconds, self.responseBytes) = (nanoseconds, responseBytes)
    }
}

/// Effects in execution order. A deque lets the host move each effect out instead of copying its
/// many references.
package typealias Effects = Deque<Effect>
