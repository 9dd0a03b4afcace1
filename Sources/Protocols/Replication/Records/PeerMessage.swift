/// A message between two replicas as it is transmitted: a `RaftMessage` with the bytes of its
/// entries. See `records.proto`.
///
/// An append contains the records of entries in the format of the log, so that a leader encodes
/// each entry once for its disk and all followers. The stream that transmits the messages adds
/// length prefixes, cluster and store.
package import Base
package import Raft

package struct PeerMessage: Hashable, Sendable {
    package var group: GroupID
    package var message: RaftMessage
    /// The record of each entry of an append, in order; empty for other messages.
    package var entries: [Bytes]
    /// The time of the group, if the sender knows it.
    package var time: WallTime?
    /// Whether `time` is only the sender's wall clock.
    package var isWallClock = false
    package var reach = VoterReach()
    /// The summary of a `snapshot` message. It is not transmitted: the receiving host takes it from
    /// the snapshot's contents.
    package var summary: SnapshotSummary {
        get {
            guard case .summary(let summary)? = attachment else { return .init(region: .whole) }
            return summary
        }
        set { attachment = .summary(newValue) }
    }
    package var region: RegionDescriptor { summary.region }
    /// A request or a grant of a region id. The Raft message then only supplies the addresses.
    package var allocation: RegionAllocation? {
        get { if case .allocation(let allocation)? = attachment { allocation } else { nil } }
        set { attachment = newValue.map { .allocation($0) } }
    }
    /// In a heartbeat reply, that of the sender's store.
    package var load: StoreLoad {
        get { if case .load(let load)? = attachment { load } else { StoreLoad() } }
        set { attachment = newValue == StoreLoad() ? nil : .load(newValue) }
    }
    /// In a heartbeat, the first entry that the leader keeps for a follower that lags.
    package var firstNeeded: LogIndex? {
        get { if case .firstNeeded(let index)? = attachment { index } else { nil } }
        set { attachment = newValue.map { .firstNeeded($0) } }
    }
    /// In an append for a replica that has acknowledged nothing yet, the region that it is for.
    /// Only a region with a numbered membership names it.
    package var probed: RegionDescriptor? {
        get { if case .probed(let region)? = attachment { region } else { nil } }
        set { attachment = newValue.map { .probed($0) } }
    }

    private var attachment: Attachment?

    // Indirect: otherwise these rare fields would enlarge every event and effect.
    private indirect enum Attachment: Hashable, Sendable {
        case summary(SnapshotSummary)
        case allocation(RegionAllocation)
        case load(StoreLoad)
        case firstNeeded(LogIndex)
        case probed(RegionDescriptor)
    }

    package init(
        group: GroupID, message: RaftMessage, entries: [Bytes] = [], time: WallTime? = nil
    ) {
        self.group = group
        self.message = message
        self.entries = entries
        self.time = time
    }

    /// The field numbers of the message bodies.
    enum Body {
        static let preVote: UInt32 = 6
        static let preVoteReply: UInt32 = 7
        static let vote: UInt32 = 8
        static let voteReply: UInt32 = 9
        static let append: UInt32 = 10
        static let appendReply: UInt32 = 11
        static let heartbeat: UInt32 = 12
        static let heartbeatReply: UInt32 = 13
        static let snapshot: UInt32 = 14
        static let timeoutNow: UInt32 = 15
        static let readIndex: UInt32 = 16
        static let readIndexReply: UInt32 = 17
        static let wakeUp: UInt32 = 18
    }

    static let timeField: UInt32 = 19
    static let allocationField: UInt32 = 20
    static let loadField: UInt32 = 21
    static let probedField: UInt32 = 22
    static let wallClockField: UInt32 = 23
    static let firstNeededField: UInt32 = 24
    static let occupiedField: UInt32 = 25
    static let reachField: UInt32 = 26

    enum Answer {
        static let refused: UInt64 = 0
        static let granted: UInt64 = 1
        static let claimed: UInt64 = 2
    }

    enum Outcome {
        static let accepted: UInt64 = 0
        static let refused: UInt64 = 1
        static let outdated: UInt64 = 2
    }

    // MARK: Writing

    package var entryBytes: Int { entries.reduce(0) { $0 + $1.count } }

    package var encoded: Bytes {
        var bytes = Bytes()
        encode(into: &bytes)
        return bytes
    }

    package func encode(into bytes: inout Bytes) {
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: group.number)
        bytes.appendField(3, varint: message.from.number)
        bytes.appendField(4, varint: message.to.number)
        bytes.appendField(5, varint: message.term)
        encodeBody(into: &bytes)
        if !isWallClock { bytes.appendField(Self.timeField, optionalVarint: time?.milliseconds) }
        allocation?.append(Self.allocationField, to: &bytes)
        bytes.appendField(Self.loadField, varint: load.rate)
        if let probed { bytes.appendField(Self.probedField, bytes: probed.encoded) }
        if isWallClock {
            bytes.appendField(Self.wallClockField, optionalVarint: time?.milliseconds)
        }
        bytes.appendField(Self.firstNeededField, varint: firstNeeded ?? 0)
        bytes.appendField(Self.occupiedField, bool: load.isOccupied)
        if reach != VoterReach() { reach.append(Self.reachField, to: &bytes) }
    }

    private func encodeBody(into bytes: inout Bytes) {
        switch message.body {
        case .preVote(let candidacy): candidacy.append(Body.preVote, to: &bytes)
        case .preVoteReply(let answer):
            bytes.appendMessage(Body.preVoteReply) { $0.appendField(1, varint: number(of: answer)) }
        case .vote(let candidacy): candidacy.append(Body.vote, to: &bytes)
        case .voteReply(let isGranted):
            bytes.appendMessage(Body.voteReply) { $0.appendField(1, bool: isGranted) }
        case .append(let append): encode(append, into: &bytes)
        case .appendReply(let reply): reply.append(Body.appendReply, to: &bytes)
        case .heartbeat(let heartbeat): heartbeat.append(Body.heartbeat, to: &bytes)
        case .heartbeatReply(let reply): reply.append(Body.heartbeatReply, to: &bytes)
        case .snapshot(let snapshot, let beat):
            bytes.appendMessage(Body.snapshot) { bytes in
                snapshot.append(from: 1, to: &bytes)
                beat.append(4, to: &bytes)
            }
        case .timeoutNow: bytes.appendHeader(Body.timeoutNow, byteCount: 0)
        case .readIndex(let context): context.append(Body.readIndex, to: &bytes)
        case .readIndexReply(let reply): reply.append(Body.readIndexReply, to: &bytes)
        case .wakeUp: bytes.appendHeader(Body.wakeUp, byteCount: 0)
        }
    }

    // Hot path: every entry to every follower. It reserves nothing, because the messages of a turn
    // share `bytes`, and each exact reservation would copy all earlier ones.
    private func encode(_ append: Append, into bytes: inout Bytes) {
        invariant(append.entries.count == entries.count, "each entry comes with its bytes")
        bytes.appendMessage(Body.append, leastBytes: entryBytes) { bytes in
            bytes.appendField(1, varint: append.previous.index)
            bytes.appendField(2, varint: append.previous.term)
            bytes.appendField(3, varint: append.commit)
            append.beat.append(4, to: &bytes)
            for entry in entries {
                bytes.appendHeader(5, byteCount: entry.count)
                bytes.append(contentsOf: entry)
            }
        }
    }

    private func number(of answer: PreVote) -> UInt64 {
        switch answer {
        case .refused: Answer.refused
        case .granted: Answer.granted
        case .claimed: Answer.claimed
        }
    }
}

extension Beat {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: round)
            bytes.appendField(2, fixed64: sentAt.nanoseconds)
        }
    }
}

extension Candidacy {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: last.index)
            bytes.appendField(2, varint: last.term)
            bytes.appendField(3, zigzag: Int64(priority))
            bytes.appendField(4, bool: isTransfer)
        }
    }
}

extension AppendReply {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch outcome {
            case .accepted(let index):
                bytes.appendField(1, varint: PeerMessage.Outcome.accepted)
                bytes.appendField(2, varint: index)
            case .refused(let index, let hint):
                bytes.appendField(1, varint: PeerMessage.Outcome.refused)
                bytes.appendField(2, varint: index)
                bytes.appendField(3, varint: hint.index)
                bytes.appendField(4, varint: hint.term)
            case .outdated: bytes.appendField(1, varint: PeerMessage.Outcome.outdated)
            }
            beat.append(5, to: &bytes)
        }
    }
}

extension Heartbeat {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: commit)
            beat.append(2, to: &bytes)
            bytes.appendField(3, bool: asksSleep)
            guard let view else { return }
            bytes.appendMessage(4) { bytes in
                bytes.appendField(1, varint: view.commit)
                view.heard.append(2, to: &bytes)
            }
        }
    }
}

extension HeartbeatReply {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            beat.append(1, to: &bytes)
            bytes.appendField(2, bool: isAsleep)
            mark.append(3, to: &bytes)
            bytes.appendField(4, zigzag: Int64(priority))
            bytes.appendField(5, bool: hasNoRoom)
        }
    }
}

extension FollowerMark {
    fileprivate func append(_ field: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(field) { bytes in
            bytes.appendField(1, fixed64: incarnation)
            bytes.appendField(2, fixed64: madeAt.nanoseconds)
        }
    }
}

extension ReadContext {
    fileprivate func append(_ field: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(field) { bytes in
            bytes.appendField(1, fixed64: incarnation)
            bytes.appendField(2, varint: number)
        }
    }
}

extension ReadIndexReply {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            context.append(1, to: &bytes)
            bytes.appendField(2, varint: index)
            bytes.appendField(3, varint: commit)
        }
    }
}

package struct StoreLoad: Hashable, Sendable {
    /// The commands per second in the regions that the store leads.
    package var rate: UInt64
    /// Whether its event loops have too little time for half of a busy region.
    package var isOccupied: Bool

    package init(rate: UInt64 = 0, isOccupied: Bool = false) {
        (self.rate, self.isOccupied) = (rate, isOccupied)
    }
}
