/// Connects the clients of the versioned key space to the nodes, and records its log changes.
internal import API
internal import Base
internal import Node
internal import Replication
internal import Storage

extension World {
    /// The usual longest pause between two requests of a client.
    private static let thinkNanoseconds: UInt64 = 20_000_000
    /// One pause in this many is as long as the history that is kept, so that some scans expire.
    private static let longPauseEvery: UInt64 = 16

    func versionedActs(_ client: Int) {
        guard versioned.clients[client].exchange == nil else { return }
        let given = versioned.clients[client].given
        let draws = events.now < endsAt && options.script == nil && client != versioned.follower
        guard given != nil || draws else { return }
        let node = nodes[given?.node ?? Int(versioned.generator.next() % UInt64(nodes.count))]
        guard node.isListening else {
            events.schedule(.versionedActs(client), after: 5_000_000)
            return
        }
        let (request, cursor) = versioned.begin(client, at: events.now)
        let exchange = ExchangeID(
            slot: VersionedClients.firstSlot + UInt32(client),
            generation: UInt32(node.incarnation), stream: versioned.clients[client].stream)
        versioned.clients[client].stream += 2
        versioned.clients[client].exchange = exchange
        versioned.clients[client].node = node.id
        // The follower of told versions uses all cores in turn.
        let core = client == versioned.follower ? Int(exchange.stream / 2) : client
        post(
            .gateway(.request(exchange, request.http(cursor: cursor))),
            to: node.place(core % node.cores.count), from: 3_000 + client, delay: 50_000)
    }

    /// Records the version in a response to any client. If it is new, another client reads a key
    /// that is being written. Random clients rarely do that before the write is applied.
    func noteTold(_ version: UInt64) {
        guard told.note(version, at: events.now), options.script == nil, events.now < endsAt,
            let read = versioned.drawReadOfWrittenKey()
        else { return }
        let node = versioned.generator.pick(nodes)
        guard node.isListening else { return }
        versioned.clients[versioned.follower].given = (read, node.id)
        events.schedule(.versionedActs(versioned.follower), after: 1)
    }

    func versionedAnswered(_ exchange: ExchangeID, _ response: Response) {
        let client = Int(exchange.slot - VersionedClients.firstSlot)
        guard versioned.clients[client].exchange == exchange else { return }
        let request = versioned.calls[versioned.clients[client].call].request
        var cursor: Bytes?
        do throws(UnreadableResponse) {
            let reply = try VersionedReply(response, to: request, cursor: &cursor)
            let isReplayed = response[.replayed] != nil
            // Only `detail` tells a timeout behind an open transaction from other timeouts.
            let isLate = reply == .refused("deadline_exceeded")
            let detail = isLate ? try Members(of: response).texts["detail"] : nil
            let hasMetHolder = detail?.starts(with: "An open transaction".utf8) == true
            versioned.answered(
                client, reply, cursor: cursor, isReplayed: isReplayed, hasMetHolder: hasMetHolder,
                at: events.now)
            let node = versioned.clients[client].node + 1
            record(
                "client \(client + 1) at \(node), \(request.shown): \(reply.shown)"
                    + (isReplayed ? " (replayed)" : ""))
        } catch {
            versioned.lost(client, at: events.now)
            violate(.answers, error.reason)
        }
        let isLong = versioned.generator.chance(1, in: Self.longPauseEvery)
        let pause = isLong ? shape.historyKept.wholeNanoseconds : Self.thinkNanoseconds
        events.schedule(.versionedActs(client), after: 1 + versioned.generator.next() % pause)
    }

    /// The connections to a node are gone.
    func versionedLoses(_ node: SimNode) {
        for client in versioned.clients.indices
        where versioned.clients[client].exchange != nil && versioned.clients[client].node == node.id
        {
            versionedLosesAnswer(client)
        }
    }

    /// One connection ends before its answer has arrived.
    func versionedLoses(_ exchange: ExchangeID) {
        let client = Int(exchange.slot - VersionedClients.firstSlot)
        if versioned.clients[client].exchange == exchange { versionedLosesAnswer(client) }
    }

    private func versionedLosesAnswer(_ client: Int) {
        versioned.lost(client, at: events.now)
        record("client \(client + 1) has lost its connection")
        events.schedule(.versionedActs(client), after: 1_000_000)
    }

    // MARK: The log

    func noteVersions(_ batch: WriteBatch, of group: GroupID) {
        do throws(UnreadableResponse) {
            for record in try versions.apply(batch, of: group) {
                locks.apply(record, at: events.now)
            }
        } catch {
            violate(.atomicity, error.reason)
        }
    }

    /// How many times as long as history is kept the cleanup may take.
    private static let cleanupPeriodsMax = 12.5

    /// Checks that an idle cluster removes every version that no read can see.
    func checkCleanup() {
        let end = events.now + shape.historyKept * Self.cleanupPeriodsMax
        while events.now < end, violations.isEmpty {
            if versions.superseded.isEmpty { return }
            advance(100_000_000)
        }
        guard violations.isEmpty else { return }
        let keys = versions.superseded.map(\.shown).joined(separator: ", ")
        violate(.versionCleanup, "old versions remain of \(keys)")
    }

    func checkVersions() -> [Violation] {
        let calls = versioned.calls + open.clients.flatMap(\.session.calls)
        let found = VersionedHistory(calls: calls, changes: versions.changes, told: told)
            .violations(historyKept: shape.historyKept * 2)
        // A backup of the same cluster brings values back, which looks like a repeated request.
        let repeatsValues = backups.restores.contains { !$0.isOfOtherCluster }
        return found.filter { $0.checker != .exactlyOnce || !repeatsValues } + checkWatches()
            + checkBackups()
    }
}

extension VersionedReply {
    var shown: String {
        switch self {
        case .done(_, let mismatch, let results): VersionedWords.shown(mismatch, results)
        case .refused(let code): "refused: \(code)"
        case .unknown(let code): "unknown: \(code)"
        case .conflict(let keys): "conflict on " + keys.map(\.shown).joined(separator: ", ")
        case .committed: "committed"
        case .notCommitted: "not committed"
        }
    }
}
