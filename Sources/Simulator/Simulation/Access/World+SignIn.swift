/// The host's part of sign-in, and the scenario commands for subjects and their issuer.
///
///     token grant users at 1      the token for any subject; `reds` is the one for the group red
///     jwt issue a 5 red blue      a gets a JWT with these groups, which ends in 5 seconds. That of
///                                 `forge` names an invented key, and `tamper` spoils the signature
///     jwt rotate / jwt withdraw   the issuer signs with a new key, or drops all earlier ones
///     jwt down / jwt up           the issuer answers with an error page, or with its keys again
///     jwt fetches 700             each fetch takes so long; also `verifications`
///     jwt get red as a at 2       a asks node 2 for a key below red; also `watch`
///     jwt pay K as a at 2         a write with the `Idempotency-Key` K
///     jwt begin T as a at 2       an open transaction; also `put T red` and `commit T`
///     jwt leave                   the clients that wait for a response close their connections
///     jwt await                   until each request has its response, or the head of its stream
internal import API
internal import Base
internal import Node
internal import TokenRules

extension World {
    /// The time between two checks of an open watch.
    private static let watchCheckPause = Duration.milliseconds(250)
    /// A gateway looks for expired JWTs at most once a second.
    private static let watchOverdueMax = Duration.milliseconds(2_500)

    // MARK: The host

    func execute(signInEffect effect: Effect, at place: CorePlace) {
        switch effect {
        case .gateway(.access(.verify(let digest, let text, let table, let withdrawn))):
            let verdict = subjects.issuer.verify(
                text, by: table, withdrawn: withdrawn, at: knowledge(at: place).wall)
            let event = GatewayEvent.jwtVerified(digest, revision: table.revision, verdict)
            events.schedule(
                .arrives(place, .gateway(event)), at: events.now + subjects.verificationDelay)
        case .shard(.fetchKeys(let fetch)):
            record("\(place.node + 1) fetches the keys")
            let (keys, delay) = subjects.issuer.response
            events.schedule(
                .arrives(place, .shard(.keysFetched(fetch, keys))), at: events.now + delay)
        case .gateway(.access(.screen(let copy))):
            let keys = SimIssuer.keys(in: copy.table)
            report(SubjectRights.check(keys: keys, after: subjects.keys[place] ?? [:]))
            subjects.keys[place] = keys
        case .gateway(.respond(let exchange, let response, _)):
            guard let index = subjects.index(of: exchange) else { return }
            finish(subjects.calls.remove(at: index), with: response)
        case .gateway(.stream(let exchange, let step, let last)):
            guard let index = subjects.index(of: exchange) else { return }
            continueWatch(index, step, code: last?.code)
        default: break
        }
    }

    // MARK: Commands

    /// Returns false if the command is malformed.
    func playSignIn(_ words: [String]) -> Bool {
        let delay = Duration.nanoseconds(ScenarioSyntax.nanoseconds(words.last ?? ""))
        switch words.first ?? "" {
        case "issue", "forge", "tamper":
            guard words.count >= 3, let seconds = UInt64(words[2]) else { return false }
            var jwt = SimJWT(subject: words[1], endsAt: issuerTime.adding(seconds: seconds))
            (jwt.groups, jwt.forgery) = (Array(words[3...]), SimJWT.Forgery(rawValue: words[0]))
            subjects.renew(jwt)
        case "rotate": subjects.issuer.rotate()
        case "withdraw": subjects.issuer.withdrawOldKeys()
        case "down", "up": subjects.issuer.isDown = words[0] == "down"
        case "fetches": subjects.issuer.delay = delay
        case "verifications": subjects.verificationDelay = delay
        case "leave": closeSubjectCalls { !$0.isStreaming }
        case "await": waitForSubjects()
        default: return playRequest(words)
        }
        return true
    }

    private var issuerTime: WallTime { nodes[0].clock.now(at: events.now).wall }

    private func playRequest(_ words: [String]) -> Bool {
        guard words.count >= 6, let action = SubjectClients.Action(rawValue: words[0]),
            let node = nodes.first(where: { words.last == "\($0.id + 1)" }),
            let (jwt, signed) = subjects.jwts[words[words.count - 3]]
        else { return false }
        let (name, text) = (words[1], words.joined(separator: " "))
        let namesFolder = [.get, .watch, .put].contains(action)
        var use = SubjectRights.Use(jwt, folder: namesFolder ? words[words.count - 5] : jwt.subject)
        use.owner = subjects.transactions[name]?.owner
        guard node.isListening, use.owner != nil || action != .put && action != .commit else {
            record("\(text): \(node.isListening ? "it has not begun" : "connection refused")")
            return true
        }
        let exchange = subjects.nextExchange()
        let place = node.place(Int(exchange.stream) % node.cores.count)
        let call = SubjectClients.Call(
            exchange: exchange, action: action, name: name, use: use, place: place,
            known: knowledge(at: place), text: text)
        if action == .pay || action == .put { subjects.rights.noteWrite(of: call.key) }
        if action == .pay || action == .commit, use.objection(by: call.known) == nil {
            subjects.rights.noteCommit(of: name, by: jwt)
        }
        subjects.calls.append(call)
        deliver(.request(exchange, subjects.request(for: call, jwt: signed)), of: call)
        return true
    }

    private func deliver(_ event: GatewayEvent, of call: SubjectClients.Call) {
        post(.gateway(event), to: call.place, from: -4, delay: 50_000)
    }

    func closeSubjectCalls(where closes: (SubjectClients.Call) -> Bool) {
        for call in subjects.calls where closes(call) {
            deliver(.cancelled(call.exchange), of: call)
        }
        subjects.calls.removeAll(where: closes)
    }

    /// A crash ends the calls of its node.
    private var waitingCall: SubjectClients.Call? {
        subjects.calls.first { !$0.isStreaming && nodes[$0.place.node].core($0.place) != nil }
    }

    private func waitForSubjects() { waitFor("response") { waitingCall == nil } }

    // MARK: Responses

    private func knowledge(at place: CorePlace) -> SubjectRights.Knowledge {
        let node = nodes[place.node]
        var known = SubjectRights.Knowledge(
            wall: node.clock.now(at: events.now).wall, keys: subjects.keys[place] ?? [:])
        known.revoked = tokens.rights.revoked(for: node.store, at: events.now)
        return known
    }

    private func finish(_ call: SubjectClients.Call, with response: Response) {
        let details = [
            String(response.status), response.problem?.rawValue,
            response[.replayed] == nil ? nil : "replayed",
        ]
        record("\(call.text): \(details.compactMap(\.self).joined(separator: ", "))")
        subjects.lastStatus = response.status
        if let code = response.problem, code != .keyNotFound { return checkRefusal(of: call, code) }
        checkServed(call)
        if call.action == .pay { subjects.rights.noteSuccess(of: call.key) }
        guard call.action == .begin else { return }
        // An unreadable response has no id either.
        guard let id = (try? Members(of: response))?.text("txn_id") else {
            return violate(.answers, "\(call.text) got no id")
        }
        subjects.transactions[call.name] = (id, call.use.jwt.subject)
    }

    private func checkServed(_ call: SubjectClients.Call) {
        guard let reason = call.use.objection(by: call.known) else { return }
        violate(.access, "\(call.text) is served although \(reason)")
    }

    private func checkRefusal(of call: SubjectClients.Call, _ code: ProblemCode) {
        // A subject sends each idempotency key with only one body, so a reuse is another subject's.
        if code == .idempotencyKeyReused {
            violate(.access, "\(call.text) meets the recorded outcome of another subject")
        }
        // A commit may be denied despite a valid JWT: it also needs the rights to the earlier
        // writes.
        guard code == .unauthenticated || code == .permissionDenied && call.action != .commit
        else { return }
        let isValid = [call.known, knowledge(at: call.place)].allSatisfy {
            call.use.isValid(by: $0, published: subjects.issuer.keys)
        }
        if isValid { violate(.availability, "\(call.text) got \(code.rawValue) for a valid JWT") }
    }

    private func continueWatch(_ index: Int, _ step: StreamStep, code: ProblemCode?) {
        let call = subjects.calls[index]
        switch step {
        case .begin:
            subjects.calls[index].isStreaming = true
            record("\(call.text): open")
            checkServed(call)
            checkWatch(call.exchange)
            deliver(.writable(call.exchange), of: call)
        case .part: deliver(.writable(call.exchange), of: call)
        case .end, .abort:
            subjects.calls.remove(at: index)
            record("\(call.text): ends with \(code?.rawValue ?? "its last line")")
            if let code { checkRefusal(of: call, code) }
        }
    }

    /// Repeats itself while the watch is open.
    func checkWatch(_ exchange: ExchangeID) {
        guard let index = subjects.index(of: exchange) else { return }
        let call = subjects.calls[index]
        let node = nodes[call.place.node]
        if let reason = call.use.objection(by: knowledge(at: call.place)),
            node.core(call.place)?.pausedUntil == nil
        {
            guard call.overdue < Self.watchOverdueMax else {
                return violate(.access, "\(call.text) stays open although \(reason)")
            }
            subjects.calls[index].overdue += Self.watchCheckPause
        }
        schedule(.checkWatch(exchange), on: node, after: Self.watchCheckPause.wholeNanoseconds)
    }

    // MARK: The end of a scenario

    /// After all faults, each request has a response, and every store accepts a new key.
    func checkSignIn() {
        guard !subjects.jwts.isEmpty else { return }
        waitForSubjects()
        if let waitingCall { violate(.liveness, "\(waitingCall.text) was never answered") }
        closeSubjectCalls { _ in true }
        (subjects.issuer.isDown, subjects.issuer.delay) = (false, .zero)
        subjects.verificationDelay = .zero
        subjects.issuer.rotate()
        var jwt = SimJWT(subject: "a", endsAt: issuerTime.adding(seconds: 3_600))
        jwt.groups = ["red"]
        subjects.renew(jwt)
        for node in nodes where subjects.keys[node.place(0)]?.isEmpty == false {
            guard !servesSubject(node) else { continue }
            violate(.liveness, "after all faults, store \(node.store) refuses a new key")
        }
        waitFor("rest") { locks.count == 0 && nodes.allSatisfy(\.isIdle) }
        checkNothingIsLeft()
        report(subjects.rights.violations(log: versions.changes.flatMap(\.writes).map(\.key)))
    }

    /// Asks once a second until the pause between two fetches must have ended.
    private func servesSubject(_ node: SimNode) -> Bool {
        let end = events.now + Limits.keyFetchPause + Limits.keyFetchTimeout * 2
        subjects.lastStatus = 0
        while events.now < end, playRequest(["get", "a", "as", "a", "at", "\(node.id + 1)"]) {
            waitForSubjects()
            if subjects.lastStatus == 404 { return true }
            advance(Duration.seconds(1).wholeNanoseconds)
        }
        return false
    }
}
