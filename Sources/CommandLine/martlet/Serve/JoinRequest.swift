/// Asks a cluster to add a new node. The response contains the identity for its data directory.
///
/// Any member may be named: followers report the address of the leader, which decides. Every
/// attempt uses the same nonce, so a lost response does not allocate a second store id. A directory
/// with an identity never joins again.
internal import API
internal import Base
internal import CommandSupport
internal import Failpoints
internal import HTTP
internal import Injection
internal import Logging
internal import Replication
internal import RocksStorage
internal import Settings
internal import Subcommands
internal import Terminal

struct JoinRequest {
    struct Joined {
        /// The new identity; nil if the directory already has one.
        var identity: StoreIdentity?
        var peers: [StoreID: String]
        /// nil unless the cluster has tokens.
        var peerSecret: String?
    }

    let settings: ServeSettings
    let checks: StartChecks
    private let failpoints: FailpointRegistry
    let logger: Logger

    /// The pause between two rounds over all addresses, and the time limit for all rounds.
    private static let pause = Duration.seconds(1)
    private static let limit = Duration.seconds(60)
    /// How long to wait for another joining store to start before it is reported as blocking.
    private static let startOfOthers = Duration.seconds(5)

    init(
        _ settings: ServeSettings, _ checks: StartChecks, _ failpoints: FailpointRegistry,
        _ logger: Logger
    ) {
        self.failpoints = failpoints
        self.settings = settings
        self.checks = checks
        self.logger = logger
    }

    /// Thrown if the node is asked to stop before it has joined.
    static let stopped = StartError.unforeseen("stopped while it waited for its cluster")

    /// Returns nil without `--join`.
    func run(isStopWanted: () -> Bool) async throws(StartError) -> Joined? {
        guard !settings.join.isEmpty else { return nil }
        if let identity = try checks.storedIdentity() {
            return Joined(identity: nil, peers: try await others(of: identity))
        }
        try refuseMixed()
        try refuseItself()
        var options = try clientOptions()
        if let path = settings.tokenFile { try SecretAccess.refuseExposed(path) }
        options.authorization = try authorization()
        let address = try advertised()
        let began = ContinuousClock.now
        var failure = Failure(
            url: settings.join[0], reason: "no node was asked",
            command: Self.correction(settings.join[0]))
        var logged: Failure?
        while began.duration(to: .now) < Self.limit {
            var open = settings.join
            var asked: Set<String> = []
            var mayHelpToWait = false
            while let url = open.popLast() {
                guard asked.insert(url).inserted else { continue }
                switch await ask(url, as: address, options) {
                case .joined(let joined): return joined
                case .leads(let leaders):
                    open += leaders
                    mayHelpToWait = true
                case .declined(let error): throw error
                case .refused(let why): failure = why
                case .blocked(let why):
                    failure = why
                    // This is not logged yet, because the other store may still be starting.
                    logged = why
                    if began.duration(to: .now) < Self.startOfOthers { mayHelpToWait = true }
                case .failed(let why):
                    failure = why
                    mayHelpToWait = true
                }
            }
            guard mayHelpToWait else { break }
            guard !isStopWanted() else {
                logger.notice(
                    "stopped while it waited for its cluster", metadata: ["event": "stopped"])
                throw Self.stopped
            }
            if logged != failure {
                logged = failure
                logger.notice(
                    "this node has not joined yet, and keeps trying for up to a minute",
                    metadata: [
                        "event": "join_waits", "address": "\(failure.url)",
                        "reason": "\(failure.reason)", "try": "\(failure.command)",
                    ])
            }
            do {
                try await Task.sleep(for: Self.pause)
            } catch {
                throw .unforeseen("interrupted")
            }
        }
        throw .joinFailed(
            url: failure.url, reason: failure.reason, command: failure.command,
            isDenied: failure.isDenied)
    }

    struct Failure: Hashable {
        var url: String
        var reason: String
        var command: String
        /// Whether the cluster wants another token.
        var isDenied = false
    }

    /// The advice if no node has given a reason.
    private static func correction(_ url: String) -> String {
        "curl -ik \(url)/livez   # is a node there?"
    }

    private func question(_ address: String) throws(StartError) -> Bytes {
        var body = JSONObject()
        body.add("address", address)
        var generator = SystemRandomNumberGenerator()
        do throws(DataDirectoryError) {
            let path = settings.dataDirectory
            body.add("nonce", try DataDirectory.joiningNonce(path, using: &generator))
        } catch {
            throw checks.startError(error)
        }
        return Bytes(body.text.utf8)
    }

    /// Asks the nodes of `--join` for the addresses of the other stores after a restart. They need
    /// not answer, but must belong to the same cluster. History: (1) all machines got new addresses
    /// at once, (2) each store was started with the address of another, (3) none of them used it.
    private func others(of identity: StoreIdentity) async throws(StartError) -> [StoreID: String] {
        let options = try memberOptions()
        var peers: [StoreID: String] = [:]
        var answered: [StoreID: String] = [:]
        for url in settings.join {
            guard let view = await view(at: url, options) else { continue }
            let theirs = view.cluster
            guard theirs != identity.cluster else {
                for store in view.stores where !store.address.isEmpty {
                    // The address that a store reports for itself takes precedence.
                    if store.id == view.own { answered[store.id] = store.address }
                    peers[store.id] = store.address
                }
                continue
            }
            guard !identity.former.contains(theirs) else {
                logger.warning(
                    "a node named by --join belongs to the cluster from before the recovery",
                    metadata: [
                        "event": "join_left_behind", "address": "\(url)",
                        "try": "end it, and never start it again as it is",
                    ])
                continue
            }
            let others = DataDirectory.others(in: settings.dataDirectory)
            guard identity.store == 1, others.addresses.isEmpty else {
                // The store's own cluster may need its vote. History: (1) the first node lost its
                // directory and created a new cluster, (2) the others named it in `--join` and
                // refused to start, (3) their data was moved away as advised.
                logger.warning(
                    "a node named by --join belongs to another cluster and is ignored",
                    metadata: [
                        "event": "join_ignored", "address": "\(url)", "cluster": "\(theirs)",
                        "try": """
                        if that node has lost its directory, end it, move what it has away and \
                        start it with --join to this cluster; if its cluster went on from this \
                        one (martlet recover), do so with this node
                        """,
                    ])
                continue
            }
            throw .wrongCluster(
                path: settings.dataDirectory, own: identity.cluster, url: url, theirs: theirs,
                command: checks.emptyRestart(leaving: "old").command)
        }
        peers.merge(answered) { $1 }
        peers[StoreID(UInt32(clamping: identity.store))] = nil
        return peers
    }

    /// Returns nil if the node does not answer, or refuses all attempts.
    func view(at url: String, _ attempts: [ClientOptions]) async -> ClusterView? {
        do throws(ClientError) {
            for var options in attempts {
                options.connectTimeout = .seconds(1)
                // A store waits for the leader of region 1, and for silent stores.
                options.responseTimeout = .seconds(4)
                let client = HTTPClient(try origin(url), options: options)
                let list = try await client.send(ClientRequest("GET", "/v1/stores"))
                if let view = view(list, of: client) { return view }
            }
        } catch {
            logger.debug(
                "a node named by --join does not answer",
                metadata: ["event": "join_unanswered", "address": "\(url)", "reason": "\(error)"])
        }
        return nil
    }

    /// Returns nil if the response is not a list of stores.
    private func view(_ answer: ClientResponse, of client: HTTPClient) -> ClusterView? {
        do throws(CommandFailure) {
            let view = try ClusterView(.init(bytes: answer.body, origin: client.origin))
            return view.cluster.isEmpty || view.own.number == 0 ? nil : view
        } catch {
            return nil
        }
    }

    private func advertised() throws(StartError) -> String {
        if let advertise = settings.advertise { return advertise }
        let address = settings.listen[0]
        guard address.port != 0, !address.isWildcard else {
            throw .joinFailed(
                url: settings.join[0],
                reason: "other stores need this node's address, and cannot connect to \(address)",
                command: checks.layers.command(
                    changing: .advertise, to: ["http://10.0.0.2:7171"]))
        }
        return "\(settings.tls == nil ? "http" : "https")://\(address)"
    }

    enum Answer {
        case joined(Joined)
        /// The addresses of possible leaders.
        case leads([String])
        case failed(Failure)
        /// Another joining store is unreachable.
        case blocked(Failure)
        /// A retry cannot succeed.
        case refused(Failure)
        /// This node cannot join with its settings.
        case declined(StartError)
    }

    private func ask(
        _ url: String, as address: String, _ options: ClientOptions
    ) async -> Answer {
        do {
            let client = HTTPClient(try origin(url), options: options)
            let list = try await client.send(ClientRequest("GET", "/v1/stores"))
            guard list.status == 200, let stores = view(list, of: client) else {
                return refusal(list, of: url)
            }
            guard let leader = stores.leader, leader.id == stores.own || !leader.address.isEmpty
            else {
                return .failed(
                    Failure(
                        url: url, reason: "no store leads there",
                        command: "martlet stores \(checks.reaching(url))"))
            }
            guard leader.id == stores.own else { return .leads([leader.address]) }
            if let objection = try await objection(to: client, at: url) { return objection }
            let body: Bytes
            do throws(StartError) { body = try question(address) } catch { return .declined(error) }
            try await pass(.joinAsk, url)
            let answer = try await client.send(
                ClientRequest(
                    "POST", "/v1/stores",
                    headers: [ClientHeader("content-type", "application/json")],
                    body: body))
            guard answer.status == 200, let taken = view(answer, of: client) else {
                let learners = stores.stores.filter { $0.role == "learner" }
                return refusal(answer, of: url, learners: learners)
            }
            try await pass(.joinTaken, url)
            let identity = StoreIdentity(
                cluster: taken.cluster, clusterName: taken.clusterName,
                store: UInt64(taken.own.number), created: .current)
            let known = taken.stores.filter { !$0.address.isEmpty }
            let peers = Dictionary(known.map { ($0.id, $0.address) }) { $1 }
            // The body has been parsed once already.
            let secret = try? AnswerObject(answer.body).text("peer_secret")
            return .joined(Joined(identity: identity, peers: peers, peerSecret: secret))
        } catch {
            return failure(error, url)
        }
    }

    /// Evaluates a failpoint. An injected fault looks like a connection that closes early.
    private func pass(_ point: Failpoint, _ url: String) async throws(ClientError) {
        if await failpoints.reachedAside(point) != nil { throw .closed(address: url) }
    }

    func refusal(
        _ response: ClientResponse, of url: String, learners: [ClusterView.Store] = []
    ) -> Answer {
        let problem = ServerProblem(response)
        guard let code = problem.code else {
            let reason = "it answered, but not as a node of Martlet (\(response.status))"
            let failure = Failure(url: url, reason: reason, command: Self.correction(url))
            // A proxy may return 5xx while the node behind it starts.
            return response.status >= 500 ? .failed(failure) : .refused(failure)
        }
        let place = checks.reaching(url)
        var failure = Failure(
            url: url, reason: problem.detail ?? code, command: "martlet stores \(place)")
        switch ProblemCode(rawValue: code) {
        case .storesJoining:
            guard let absent = learners.first(where: { !$0.isReachable }) else {
                return .failed(failure)
            }
            failure.command = "martlet stores --remove \(absent.id) \(place)"
            return .blocked(failure)
        case .unauthenticated, .permissionDenied:
            (failure.command, failure.isDenied) = (tokenAdvice, true)
            return .refused(failure)
        case .invalidArgument:
            failure.command = checks.layers.command(
                changing: .advertise, to: ["http://10.0.0.2:7171"])
            return .refused(failure)
        // The next attempt looks up the leader again.
        case .outcomeUnknown, .notLeader: return .failed(failure)
        case let code?: return code.retry == "no" ? .refused(failure) : .failed(failure)
        case nil: return response.status >= 500 ? .failed(failure) : .refused(failure)
        }
    }

    /// Refuses to join this node itself, which happens if all nodes get the same flags.
    private func refuseItself() throws(StartError) {
        let own = Set(settings.listen.map(\.description))
        func isOwn(_ url: String) -> Bool {
            url == settings.advertise || own.contains(String(url.drop { $0 != ":" }.dropFirst(3)))
        }
        guard settings.join.allSatisfy(isOwn) else { return }
        throw .joinFailed(
            url: settings.join[0],
            reason: "that is this node itself; the first node of a cluster starts without --join",
            command: checks.layers.command(changing: .join, to: [])
                + "   # only for the first; if other nodes run already: --join URL of one of them")
    }

    private func failure(_ error: ClientError, _ url: String) -> Answer {
        func because(_ reason: String) -> Failure {
            Failure(url: url, reason: reason, command: Self.correction(url))
        }
        let refusal: String? =
            switch error {
            case .peerSpeaksCleartext:
                "it speaks plain HTTP and this node TLS; start it with --tls-cert, --tls-key and "
                    + "--peer-ca too"
            case .peerSpeaksTLS:
                "it speaks TLS and this node plain HTTP; start this one with --tls-cert, "
                    + "--tls-key and --peer-ca"
            case .certificateRejected(_, let reason):
                "its certificate is not accepted (\(reason)): it has to be for that address, and "
                    + "signed by an authority of --peer-ca here"
            default: nil
            }
        return refusal.map { .refused(because($0)) } ?? .failed(because(error.description))
    }
}
