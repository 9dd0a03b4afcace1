/// The scenario commands for watches. The output has each event except `progress`. A watch whose
/// request ends waits for `reconnect`; only a long poll that was answered asks again by itself.
///
///     watch A a..n at 2     A watches a range, or one key; before `at` may stand `since V` (see
///                           `keep`), `initial`, `previous`, `keys-only`, `lines` and `poll`
///     await watches         until every watch that reads has every commit; else a violation
///     reconnect A at 3      closes A's connection, and resumes at that node
///     leave A / close A     closes A's connection until `reconnect`, or for good
///     stall A / unstall A   A stops reading, and continues
///     stop 2                the gateways of node 2 end their streams, as after SIGTERM
///     recover 3             all other disks are lost, and the stopped node 3 continues alone
///     quiet 20000           a violation if in this time a region writes an entry that is not due,
///                           or one other than region 1 gets a request or sends a message
///
/// `set history 5000` and `set cleanup-pause 500` are the periods of the cleanup, and
/// `set feed-page`, `set records-scanned` and `set inherited-bytes` change `FeedLimits`. At the end
/// of a scenario every watch that is not closed reconnects if it has to, and must catch up.
internal import API
internal import Base
internal import Commands
internal import Node
internal import Replication
internal import Transactions

extension World {
    /// Returns false for any other command.
    func playWatches(_ verb: String, _ words: [String]) -> Bool {
        let client = watchers.clients.firstIndex { $0.name == words.first }
        let node = nodes.first { words.last == "\($0.id + 1)" }
        switch (verb, client, node) {
        case ("watch", nil, let node?) where words.count >= 4:
            return watch(words[0], words[1], Array(words[2..<words.count - 2]), at: node)
        case ("await", _, _) where words == ["watches"]:
            awaitWatches { $0.exchange != nil || $0.form.transport == .poll }
        case ("reconnect", let client?, let node?):
            watchers.clients[client].exchange.map(watcherLoses)
            watchers.clients[client].node = node.id
            watcherActs(client)
        case ("leave", let client?, _): watchers.clients[client].exchange.map(watcherLoses)
        case ("close", let client?, _): close(watcher: client)
        case ("stall", let client?, _), ("unstall", let client?, _):
            setStalled(verb == "stall", client)
        case ("stop", nil, let node?): beginStop(of: node)
        case ("recover", nil, let node?) where !node.isUp: recover(node)
        case ("quiet", nil, _) where words.count == 1:
            checkQuiet(for: ScenarioSyntax.nanoseconds(words[0]))
        default: return false
        }
        return true
    }

    private func watch(_ name: String, _ keys: String, _ words: [String], at node: SimNode) -> Bool
    {
        var client = Watchers.Client(name: name)
        client.node = node.id
        client.query.range = VersionedWords.range(keys) ?? KeyRange(only: Key(utf8: keys))
        var rest = words[...]
        while let word = rest.popFirst() {
            switch word {
            case "initial": client.start = .snapshot
            case "previous": client.query.wantsPrevious = true
            case "keys-only": client.query.isKeysOnly = true
            case "lines": client.form.transport = .lines
            case "poll": client.form.transport = .poll
            case "since":
                guard let version = rest.popFirst().flatMap({ versioned.named[$0] }) else {
                    return false
                }
                client.start = .since(version)
                client.hasLostState = options.inheritedVersions.values.contains(version)
            default: return false
            }
        }
        watchers.clients.append(client)
        beginServices()
        events.schedule(.watcherActs(watchers.clients.count - 1), after: 1_000_000)
        advance(1_000_000)
        return true
    }

    private func setStalled(_ isStalled: Bool, _ client: Int) {
        guard let exchange = watchers.clients[client].exchange else { return }
        streams.setStalled(isStalled, exchange)
        scheduleRead(of: exchange, at: nodes[watchers.clients[client].node])
    }

    private func awaitWatches(where isAwaited: (Watchers.Client) -> Bool) {
        func firstBacklog() -> String? {
            watchers.clients.filter(isAwaited).compactMap { backlog(of: $0) }.first
        }
        waitFor("end of the writes") { versioned.isIdle && locks.count == 0 }
        waitFor("events") { firstBacklog() == nil }
        report(Violation(.watches, firstBacklog()))
    }

    private func checkQuiet(for nanoseconds: UInt64) {
        let start = events.now
        recorder.beginWait()
        advance(nanoseconds)
        for group in groups.ids {
            // Region 1 keeps issuing versions, so that a watch without events can be resumed. So
            // each round of its cleanup has a safe point to record.
            let mayWrite = group == .first && events.now.since(.origin) > shape.cleanupPause
            if groups.lastCommitTime(of: group) > start, !mayWrite {
                violate(.watches, "region \(group) is idle, and writes to its log")
            }
            if group != .first, recorder.activeGroups.contains(group) {
                violate(.watches, "region \(group) is idle, and does not sleep")
            }
        }
    }

    /// Sees every message of a node.
    func observeActivity(_ envelope: Envelope) {
        switch envelope.body {
        case .raft(let message): recorder.noteActivity(of: message.group)
        case .request(let request):
            recorder.noteActivity(of: request.route.region)
            if case .restore(.close(let keys))? = request.commands.first, keys.attempt != .zero {
                recorder.noteStep("close")
            }
        default: break
        }
    }

    /// Lets every watch catch up, closes it, and checks that the nodes forget it.
    func finishWatchScenario() {
        guard !watchers.clients.isEmpty else { return }
        for client in watchers.clients.indices {
            setStalled(false, client)
            watcherActs(client)
        }
        awaitWatches { _ in true }
        for client in watchers.clients.indices { close(watcher: client) }
        waitFor("rest") { nodes.allSatisfy(\.isIdle) }
        checkNothingIsLeft()
    }
}
