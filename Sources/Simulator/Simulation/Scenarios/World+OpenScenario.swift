/// The scenario commands for open transactions. `OpenRequest` has the words of a request, and
/// `then` separates several.
///
///     in A begin then lock get a at 2    A sends these to node 2, and waits for the responses
///     send A a+1 then commit at 3        the same without the wait
///     await A 300           a violation unless A has its responses within so many milliseconds
///     drop A                closes the connection of A's request
///     crowd 100 begin lock get a then a+1 then commit    clients arrive 2 ms apart, at any nodes
///     crowd 4 again begin …              each begins anew until `await crowd`, for 2 s at most
///     crowd / await crowd   how they have ended so far, or when all have
///     undo V at 1           restores all keys to the version of `keep V`, in several requests
///
/// `set open-keys 8` lets a transaction write 8 keys of 8 bytes. An event of a watch then has room
/// for just these, and an undo for two keys. `set handover-bytes 200` lets a leader hand over about
/// four locks of one transaction. At the end no lock may be left.
internal import API
internal import Base
internal import Transactions

extension Shape {
    mutating func limitOpenTransactions(toKeys count: Int) {
        (open.limits.keys, open.limits.bytes, open.limits.locks) = (count, 8 * count, count / 2)
        (watches.limits.commitBytes, watches.limits.roundBytes) = (open.limits.changeBytes, 1)
        (watches.limits.largeBytes, watches.limits.encodedInlineBytes) = (1, 1)
        (commits.keysPerPart, readerLimits.keysPerUndo) = (2, 2)
    }
}

extension World {
    /// Returns false for any other command.
    func playOpen(_ verb: String, _ words: [String]) -> Bool {
        let client = open.clients.firstIndex { $0.session.name == words.first }
        let node = nodes.first { words.suffix(2) == ["at", "\($0.id + 1)"] }
        switch (verb, client, node) {
        case ("in", _, let node?), ("send", _, let node?):
            guard let plan = plan(words.dropFirst().dropLast(2), at: node) else { return false }
            let client = client ?? addOpenClient(named: words[0])
            open.clients[client].session.plan += plan
            openActs(client)
            if verb == "in" { waitFor("response") { open.clients[client].session.plan.isEmpty } }
        case ("await", let client?, nil) where words.count == 2:
            let end = events.now + .nanoseconds(ScenarioSyntax.nanoseconds(words[1]))
            waitFor("response") { open.clients[client].session.plan.isEmpty }
            if events.now > end { violate(.progress, "\(words[0]) has waited too long") }
        case ("drop", let client?, nil):
            if let exchange = open.clients[client].connection?.exchange { openLeaves(exchange) }
        case ("crowd", _, _) where words.isEmpty, ("await", _, _) where words == ["crowd"]:
            if verb == "await" {
                open.crowdEndsAt = events.now
                waitFor("end") { open.areIdle }
            }
            record(shownCrowd)
        case ("crowd", nil, nil):
            let isRepeated = words.contains("again")
            guard let count = UInt64(words[0]),
                let plan = plan(words.dropFirst(isRepeated ? 2 : 1), at: nil)
            else { return false }
            if isRepeated { open.crowdEndsAt = events.now + .seconds(2) }
            for place in 0..<count { joinCrowd(with: plan, after: place * 2_000_000) }
        case ("undo", _, let node?):
            guard let version = versioned.named[words[0]] else { return false }
            undo(to: version, at: node)
        default: return false
        }
        return true
    }

    private func plan(_ words: ArraySlice<String>, at node: SimNode?) -> [OpenRequest]? {
        let texts = words.split(separator: "then")
        var plan = texts.compactMap { OpenRequest(words: $0) }
        for place in plan.indices { plan[place].node = node?.id }
        return plan.count == texts.count ? plan : nil
    }

    private func addOpenClient(named name: String) -> Int {
        if open.clients.isEmpty { beginServices() }
        open.clients.append(OpenClients.Client(session: OpenSession(name, [])))
        return open.clients.count - 1
    }

    func joinCrowd(with plan: [OpenRequest], after pause: UInt64) {
        let client = addOpenClient(named: "t\(open.clients.count)")
        open.clients[client].session.plan = plan
        open.clients[client].planOfCrowd = plan
        events.schedule(.openActs(client), after: pause)
    }

    private var shownCrowd: String {
        let crowd = open.clients.filter { $0.planOfCrowd != nil }.map(\.session)
        let ends = Set(crowd.map { $0.end ?? "waiting" }).sorted()
        let versions = crowd.compactMap(\.version)
        let isInOrder = ends == ["committed"] && versions == versions.sorted()
        return "crowd: " + ends.joined(separator: " and ") + (isInOrder ? " in order" : "")
    }

    private func undo(to version: UInt64, at node: SimNode) {
        var bounds: String? = #""all":true"#
        while let rest = bounds {
            open.otherResponse = nil
            let body = Bytes(#"{"version":"\#(version)",\#(rest)}"#.utf8)
            _ = send(VersionedRequest.post("/v1/undo", body), to: node)
            waitFor("response") { open.otherResponse != nil }
            guard let response = open.otherResponse, response.status == 200 else {
                return violate(.progress, "an undo from \(rest) has failed")
            }
            do throws(UnreadableResponse) {
                let start = try Members(of: response).objects["next"]?.text("start")
                record("undone" + (start.map { " up to \($0)" } ?? ""))
                bounds = start.map { #""start":"\#($0)""# }
            } catch {
                return violate(.answers, error.reason)
            }
        }
    }

    func finishOpenScenario() {
        guard !open.clients.isEmpty else { return }
        waitFor("rest") { open.areIdle && nodes.allSatisfy(\.isIdle) }
        passKeyLease()
        waitFor("rest") { nodes.allSatisfy(\.isIdle) }
        checkNothingIsLeft()
    }
}
