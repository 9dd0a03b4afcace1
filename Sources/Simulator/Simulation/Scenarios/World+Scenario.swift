/// The commands of scenarios: waits, faults and client requests.
internal import API
internal import Base
internal import Node
internal import Raft
internal import Raw
internal import Replication
internal import Storage

extension World {
    private static let waitLimit = Duration.seconds(20)

    func record(_ text: @autoclosure () -> String) {
        if recorder.isRecording { recorder.add(text()) }
    }

    /// With placement, terms and log indexes depend on the timing of reports, and are left out.
    func recordDetail(_ text: @autoclosure () -> String) {
        if shape.placement == nil { record(text()) }
    }

    // MARK: Time

    func advance(_ nanoseconds: UInt64) {
        let end = events.now + .nanoseconds(Int64(nanoseconds))
        events.schedule(.goesOn, at: end)
        while let next = events.nextInstant, next <= end { runNextEvent() }
    }

    /// Runs until the first event after which the condition holds.
    func waitFor(_ what: String, _ isThere: () -> Bool) {
        let end = events.now + Self.waitLimit
        while !isThere(), let next = events.nextInstant, next < end { runNextEvent() }
        if !isThere() { record("no \(what) within \(Self.waitLimit)") }
    }

    func waitForLeader(_ ids: [Int]) {
        let term = groups.lastTerm(of: .first)
        func leader() -> SimNode? {
            nodes.first { node in
                node.isUp && node.status?.role == .leader
                    && (ids.isEmpty || ids.contains(node.id))
                    && (ids.isEmpty || node.status?.term ?? 0 >= term)
            }
        }
        waitFor("leader") { leader() != nil }
    }

    func waitForCandidate() {
        waitFor("candidate") {
            nodes.contains { $0.isUp && $0.status?.role == .candidate }
        }
    }

    /// `await step commit 1`, or `await step 4` for the fourth step from now.
    func waitForStep(_ name: String) {
        recorder.beginWait()
        waitFor("step \(name)") { recorder.hasSeenStep(name) }
    }

    func makeLeader(_ node: SimNode) {
        waitFor("leader") { presentLeader?.status?.isServing == true }
        guard let leader = presentLeader, leader.id != node.id else { return }
        ask(.transfer(to: node.store), of: leader)
        waitFor("leader") { node.status?.isServing == true }
    }

    // MARK: Faults

    /// `1 2 | 3`
    func partition(_ words: [String]) {
        let sides = words.split(separator: "|").map { $0.compactMap { Int($0) } }
        func side(_ node: Int) -> Int? { sides.firstIndex { $0.contains(node + 1) } }
        healAll()
        let all = nodes.indices.flatMap { a in nodes.indices.map { Link(from: a, to: $0) } }
        network.add(Set(all.filter { side($0.from) != side($0.to) }))
    }

    func cutLinks(_ words: [String]) { network.add(Set(links(words))) }

    func stallLinks(_ words: [String]) { network.stall(Set(links(words))) }

    /// `1 > 2`, or `1 2`
    private func links(_ words: [String]) -> [Link] {
        let ids = words.compactMap { Int($0) }.map { $0 - 1 }
        let there = Link(from: ids[0], to: ids[1])
        return words.contains(">") ? [there] : [there, Link(from: ids[1], to: ids[0])]
    }

    func startIfDown(_ node: SimNode) {
        guard !node.isUp else { return }
        start(node)
        record("\(node.id + 1) starts")
    }

    // MARK: Clients

    func submit(_ commands: [RawCommand], at node: Int) {
        let free = (0..<clients.count).first { clients.isFree($0) }
        guard let free else {
            record("no client is free")
            return
        }
        clients.submit(free, commands, at: node)
        events.schedule(.clientActs(free), after: 0)
    }

    /// Parses the words between the verb and `at NODE`.
    private func versionedRequest(_ verb: String, _ words: [String]) -> VersionedRequest? {
        guard let name = words.first else { return nil }
        let text = words.dropFirst(verb == "txn" ? 0 : 1).joined(separator: " ")
        var request = VersionedWords.request(text)
        switch verb {
        case "commit":
            return versioned.named[name].flatMap { VersionedWords.request(text, readAt: $0) }
        case "outcome":
            request = versioned.calls.last { $0.request.name == name }?.request
            request?.isQuestion = true
        case "past":
            guard let version = versioned.named[name] else { return nil }
            request?.version = version
        case "ahead": request?.version = versioned.lastVersion + (UInt64(name) ?? 0) << 18
        default: break
        }
        return request
    }

    /// Sends a request to the versioned key space. Returns false if the line is malformed.
    func submit(_ verb: String, _ words: [String]) -> Bool {
        guard let node = words.last.flatMap({ Int($0) }), nodes.indices.contains(node - 1),
            var request = versionedRequest(verb, words.dropLast(2)),
            let free = versioned.clients.firstIndex(where: { $0.exchange == nil && $0.given == nil }
            )
        else { return false }
        request.mayBeInvalid = true
        versioned.clients[free].given = (request, node - 1)
        events.schedule(.versionedActs(free), after: 0)
        return true
    }

    func fills(_ node: SimNode, _ isFull: Bool) {
        if isFull { node.disk.space.fillForDeletes() } else { node.disk.space.empty() }
        reportSpace(node)
    }

    /// For each key, the number of versions that were written and not removed.
    var shownVersions: String {
        let left = versions.remaining.sorted { $0.key < $1.key }
        let shown = left.map { "\($0.key.shown) has \($0.value.count)" }
        return "versions: " + (shown.isEmpty ? "none" : shown.joined(separator: ", "))
    }

    // MARK: The end

    /// Heals all faults, waits for the members to converge, and runs the checkers.
    func finishScenario() {
        healAll()
        for node in nodes {
            if !node.isUp { start(node) }
            for core in node.cores where core.pausedUntil != nil {
                resumes(node.place(core.index))
            }
        }
        finishWatchScenario()
        finishOpenScenario()
        finishIndexes()
        guard shape.placement == nil else { return finishPlacementScenario() }
        let end = events.now + Self.waitLimit
        while !hasSettled, let next = events.nextInstant, next < end { runNextEvent() }
        if !hasSettled { violate(.liveness, "the members do not converge: \(unfinishedWork)") }
        checkCleanup()
        let members = memberNodes
        do throws(StorageError) {
            if hasSettled, let found = try ReplicasEqual.difference(members.map(\.disk.engine)) {
                violate(.replicasEqual, found)
            }
        } catch {
            violate(.replicasEqual, "the data cannot be read: \(error)")
        }
        advance(UInt64(shape.electionMilliseconds) * 1_000_000)
        if hasSettled { checkTimesAgree(of: memberNodes) }
        report(checkHistory() + checkVersions())
    }

    private var memberNodes: [SimNode] {
        guard let membership = presentLeader?.status?.membership else { return [] }
        return nodes.filter { membership.contains($0.replica) }
    }

    private var hasSettled: Bool {
        // A removed store may never learn the result of its split.
        let asked = operation.askedInRegions.map { nodes[$0.node].store }
        guard asked.allSatisfy({ operation.hasAskedToRemove($0) }), regions.closedRangeCount == 0,
            network.underWay == 0, clients.areDone, versioned.isIdle, locks.count == 0
        else { return false }
        let members = memberNodes
        return groups.ids.allSatisfy { group in
            guard let leader = leader(of: group)?[group].status, leader.isServing else {
                return false
            }
            return members.map { $0[group].status }.allSatisfy {
                $0?.applied == leader.last && $0?.leader == leader.replica
            }
        }
    }
}
