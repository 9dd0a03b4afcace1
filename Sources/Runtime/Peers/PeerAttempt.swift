/// One attempt to connect to another store, with its streams and the responses on them.
///
/// Two streams are open as long as the connection. A snapshot has its own stream, whose failure
/// does not affect the others.
internal import API
internal import Base
internal import HTTP
internal import Peers
internal import Replication

final class PeerAttempt: ClientReceiver {
    private struct Answer {
        var status = 0
        var reader = RecordReader(limit: Limits.peerGreetingBytes)
        var isWelcome = false
        /// The body of a refusal.
        var body: Bytes = []
    }

    private weak var client: PeerClient?
    private(set) var connection: ClientConnection?
    /// The program level from the welcomes on its streams.
    private(set) var level = ProgramLevel.first
    /// The responses by lane. The number of a stream is that of its lane; each snapshot has a new
    /// number.
    private var answers = [Answer(), Answer(), Answer()]
    private var snapshotStream = Int(PeerLane.snapshot.rawValue)
    /// The records for the next flush of the two permanent streams, by lane.
    private var collected: [Bytes] = PeerLane.standing.map { _ in [] }

    init(_ client: PeerClient) { self.client = client }

    let wantsHeaders = false

    func greet(_ hub: PeerHub, _ store: StoreID) {
        for lane in PeerLane.standing { open(lane, Int(lane.rawValue), hub, store) }
        connection?.flush()
    }

    private func open(_ lane: PeerLane, _ stream: Int, _ hub: PeerHub, _ store: StoreID) {
        guard let hello = hub.hello(to: store, lane) else { return }
        connection?.open(ClientRequest("POST", PeerStream.path), stream)
        connection?.send(.record(hello.encoded), stream)
    }

    func openSnapshot(_ hub: PeerHub, _ store: StoreID) {
        closeSnapshot()
        answers[Int(PeerLane.snapshot.rawValue)] = Answer()
        open(.snapshot, snapshotStream, hub, store)
        connection?.flush()
    }

    func sendChunk(_ record: Bytes) {
        connection?.send(record, snapshotStream)
        connection?.flush()
    }

    /// Closes the snapshot stream. Its later responses are ignored.
    func closeSnapshot() {
        let last = snapshotStream
        snapshotStream += 1
        connection?.cancel(last, .streamReset(code: 0))
    }

    private func lane(_ stream: Int) -> Int? {
        if stream < PeerLane.standing.count { return stream }
        return stream == snapshotStream ? Int(PeerLane.snapshot.rawValue) : nil
    }

    /// Adds an envelope to the next flush.
    /// - Parameter total: returns the bytes that wait for all stores.
    /// - Returns: its size, or nil if too many bytes are already queued.
    func collect(_ envelope: PeerEnvelope, at now: Instant, total: () -> Int) -> Int? {
        let expected = Int(envelope.lane(byteCount: 0).rawValue)
        let start = collected[expected].count
        if start == 0 { collected[expected].reserveCapacity(Self.turnBytes) }
        collected[expected].appendRecord { envelope.encode(into: &$0, at: now) }
        let count = collected[expected].count - start
        let lane = Int(envelope.lane(byteCount: count).rawValue)
        if lane != expected {
            collected[lane] += collected[expected][start...]
            takeBack(count, expected)
        }
        let waiting = collected[lane].count - count + (connection?.unsent(lane) ?? 0)
        guard QueueShare.admits(count, behind: waiting, total: total) else {
            takeBack(count, lane)
            return nil
        }
        return count
    }

    var queuedBytes: Int {
        collected.indices.reduce(0) { $0 + collected[$1].count + (connection?.unsent($1) ?? 0) }
    }

    /// Removes the last bytes. An empty buffer is released, because the next small message would
    /// otherwise keep its storage.
    private func takeBack(_ count: Int, _ lane: Int) {
        collected[lane].removeLast(count)
        if collected[lane].isEmpty { collected[lane] = [] }
    }

    /// Enough for the messages of most turns.
    private static let turnBytes = 4 << 10

    func flush() {
        for lane in collected.indices where !collected[lane].isEmpty {
            connection?.send(collected[lane], lane)
            collected[lane] = []
        }
        connection?.flush()
    }

    // MARK: ClientReceiver

    func connected(_ connection: ClientConnection) {
        // The attempt may have been abandoned before the connection existed.
        guard let client, client.isCurrent(self) else { return connection.close() }
        self.connection = connection
        client.connected(self)
    }

    func received(status: Int, _ exchange: Int) {
        if let lane = lane(exchange) { answers[lane].status = status }
    }

    func received(
        header name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _ exchange: Int
    ) {}

    func received(body bytes: UnsafeRawBufferPointer, _ exchange: Int) {
        guard let lane = lane(exchange) else { return }
        guard answers[lane].status == 200 else {
            if answers[lane].body.count < Limits.peerGreetingBytes {
                answers[lane].body.append(contentsOf: bytes)
            }
            return
        }
        client?.heard(self)
        answers[lane].reader.append(Bytes(bytes))
        do throws(DecodeError) {
            while lane == self.lane(exchange), let record = try answers[lane].reader.next() {
                try take(record, lane)
            }
        } catch {
            client?.ended(self, "it sent invalid data: \(error)")
            connection?.close()
        }
    }

    private func take(_ record: WireReader, _ lane: Int) throws(DecodeError) {
        let isSnapshot = lane == Int(PeerLane.snapshot.rawValue)
        guard answers[lane].isWelcome else {
            level = try PeerWelcome(decoding: record.rest).level
            answers[lane].isWelcome = true
            answers[lane].reader.limit = Limits.peerRecordBytes
            if isSnapshot {
                client?.snapshot(self, .welcomed)
            } else if let lane = PeerLane(rawValue: UInt64(lane)) {
                client?.welcomed(self, lane)
            }
            return
        }
        if isSnapshot {
            let answer = try SnapshotAnswer(decoding: record.rest)
            if let refusal = answer.refusal { client?.refusedSnapshot(self, because: refusal) }
            client?.snapshot(self, .answered(answer))
        } else {
            client?.received(self, record)
        }
    }

    func completed(_ exchange: Int) {
        guard let lane = lane(exchange) else { return }
        if lane == Int(PeerLane.snapshot.rawValue) {
            if answers[lane].status != 200 {
                let sentence = PeerAttempt.sentence(answers[lane].status, answers[lane].body)
                client?.refusedSnapshot(self, because: sentence)
            }
            client?.snapshot(self, .lost)
        } else if answers[lane].status == 200 {
            client?.ended(self, "it ended the stream")
            connection?.close()
        } else {
            client?.refused(self, answers[lane].status, answers[lane].body)
        }
    }

    func failed(_ exchange: Int, _ error: ClientError) {
        guard let lane = lane(exchange) else { return }
        guard lane != Int(PeerLane.snapshot.rawValue) else {
            client?.snapshot(self, .lost)
            return
        }
        client?.ended(self, "\(error)")
        connection?.close()
    }

    func ponged() { client?.heard(self) }

    func disconnected(_ connection: ClientConnection, _ error: ClientError?) {
        client?.ended(self, error.map { "\($0)" } ?? "it closed the connection")
        self.connection = nil
    }

    /// The detail of a problem, or a description of any other response.
    static func sentence(_ status: Int, _ body: Bytes) -> String {
        Problem.read(body).detail
            ?? "it responded with status \(status) and is probably not a Martlet store"
    }
}
