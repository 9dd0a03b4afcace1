/// The operator of a cluster with placement: adds, empties and removes stores, moves replicas by
/// hand, and lets stores die.
///
/// Like the command line, it sends each request to any node, and repeats it until the answer is
/// final. It keeps enough stores for all replicas, and loses only one disk at a time. It has its
/// own random stream.
internal import API
internal import Base
internal import Placement
internal import Raft
internal import Replication

struct PlacementOperator {
    /// The cluster at one instant.
    struct View {
        /// For each node its store; nil for an empty machine.
        var stores: [StoreID?]
        /// The state on the leader of region 1; nil without one, and before the activation.
        var state: ClusterState?
        /// The committed membership of each region.
        var regions: [(group: GroupID, membership: Membership)]
        /// The stored keys at which two regions of users meet.
        var borders: [Key] = []
    }

    struct Request {
        var content: AdminRequest
        /// The machine that joins.
        var joiner: Int?
        fileprivate var isAbandoned = false
        /// The attempt whose answer is outstanding.
        fileprivate var attempt: (number: UInt64, node: Int)?
    }

    private static let temporary: [ProblemCode] = [
        .outcomeUnknown, .changeInProgress, .storesJoining, .noLeader, .notLeader,
        .notReady, .overloaded, .deadlineExceeded,
    ]

    private let shape: Shape
    private var generator: SeededGenerator
    private(set) var requests: [Request] = []
    /// The stores that are asked to leave, or have lost their disk, until their removal is done.
    private var leaving: [StoreID] = []
    private var nextWishAt = Instant.origin
    private var lastNumber: UInt64 = 0
    private var joinCount = 0
    /// Whether `replicas` is set or requested.
    private var isConfigured: Bool
    /// The answer that has ended the last request.
    private(set) var lastAnswer: Result<AdminAnswer, Problem>?

    init(shape: Shape, generator: SeededGenerator) {
        self.shape = shape
        self.generator = generator
        isConfigured = shape.placement?.isFounded != false
    }

    var isIdle: Bool { requests.isEmpty }

    // MARK: Requests and answers

    mutating func add(_ content: AdminRequest) { requests.append(Request(content: content)) }

    mutating func join(_ node: Int) {
        joinCount += 1
        let content = AdminRequest.join(address: "sim-\(joinCount):1", nonce: "join \(joinCount)")
        requests.append(Request(content: content, joiner: node))
    }

    mutating func abandon() { for place in requests.indices { requests[place].isAbandoned = true } }

    /// Begins an attempt for each request that has none.
    /// - Parameters:
    ///   - nodes: those that accept connections.
    ///   - admitting: the leader to which the others refer a join before the activation.
    mutating func takeAttempts(
        among nodes: [Int], admitting: Int?
    ) -> [(number: UInt64, content: AdminRequest, node: Int)] {
        var attempts: [(number: UInt64, content: AdminRequest, node: Int)] = []
        requests.removeAll { $0.isAbandoned && $0.attempt == nil }
        for place in requests.indices where requests[place].attempt == nil {
            guard var node = nodes.randomElement(using: &generator) else { break }
            if let admitting, requests[place].joiner != nil { node = admitting }
            lastNumber += 1
            requests[place].attempt = (lastNumber, node)
            attempts.append((lastNumber, requests[place].content, node))
        }
        return attempts
    }

    /// Ends an attempt. Returns nil if none with this number is outstanding.
    mutating func finish(
        _ number: UInt64, with result: Result<AdminAnswer, Problem>, at now: Instant
    ) -> (request: Request, isFinal: Bool)? {
        guard let place = requests.firstIndex(where: { $0.attempt?.number == number }) else {
            return nil
        }
        requests[place].attempt = nil
        let request = requests[place]
        var isFinal = true
        if case .failure(let problem) = result, Self.temporary.contains(problem.code) {
            // The planner may undo a move before the operator sees it done.
            switch request.content {
            case .move: isFinal = now >= shape.healsAt
            case .merge: isFinal = now >= shape.healsAt && shape.placement?.mergeAfterSeconds != nil
            default: isFinal = false
            }
        }
        guard isFinal else { return (request, false) }
        if case .remove(let store) = request.content { leaving.removeAll { $0 == store } }
        requests.remove(at: place)
        lastAnswer = result
        return (request, true)
    }

    /// The attempts at this node will get no answer.
    mutating func noteCrash(of node: Int) {
        for place in requests.indices where requests[place].attempt?.node == node {
            requests[place].attempt = nil
        }
    }

    // MARK: Decisions

    /// Adds requests, and returns the faults that go with them. After the faults have ended, it
    /// only completes the cluster.
    mutating func decide(in view: View, at now: Instant) -> [WorldAction] {
        guard let placement = shape.placement, now >= nextWishAt else { return [] }
        let pause = placement.everyMilliseconds * 2_000_000
        nextWishAt = now + .nanoseconds(generator.next() % pause)
        let isOver = now >= shape.healsAt
        if !isConfigured, isOver || generator.chance(1, in: 2) {
            isConfigured = true
            add(.configure(placement.change))
        }
        if let empty = view.stores.firstIndex(of: nil), requests.allSatisfy({ $0.joiner == nil }),
            isOver || generator.chance(1, in: 2)
        {
            join(empty)
        }
        if placement.mergeAfterSeconds != nil, !isOver, requests.count < 4,
            let border = view.borders.randomElement(using: &generator)
        {
            add(.merge(border: border))
        }
        guard !isOver, let state = view.state, requests.count < 4,
            let wish = placement.wishes.randomElement(using: &generator)
        else { return [] }
        return begin(wish, in: view, state)
    }

    private mutating func begin(
        _ wish: PlacementShape.Wish, in view: View, _ state: ClusterState
    ) -> [WorldAction] {
        let serving = view.stores.compactMap { $0 }.filter {
            state.stores[$0]?.intent == .serve && !leaving.contains($0)
        }
        guard let store = serving.randomElement(using: &generator),
            let node = view.stores.firstIndex(of: store)
        else { return [] }
        let replicas = state.settings.replicas
        let isSettled = leaving.isEmpty && requests.allSatisfy(\.content.keepsStores)
        let hasSpare = isSettled && serving.count > replicas
        switch wish {
        case .move:
            guard let region = view.regions.randomElement(using: &generator),
                region.membership.member(on: store) == nil,
                let voter = region.membership.voters.ids.randomElement(using: &generator)
            else { break }
            add(.move(region.group, from: voter.store, to: store))
        case .empty where isSettled:
            if let empty = state.stores.filter({ $0.value.intent == .empty }).keys.min() {
                add(.setEmptying(empty, false))
            } else if hasSpare {
                add(.setEmptying(store, true))
            }
        case .remove where hasSpare:
            leaving.append(store)
            add(.remove(store))
        case .configure where isSettled && serving.count > 3:
            var change = PlacementSettings.Change()
            let most = min(5, serving.count)
            change.replicas = Int.random(in: 3...most, using: &generator)
            add(.configure(change))
        case .outage:
            let pause = shape.placement?.reportPause.wholeNanoseconds ?? 0
            // Not by the cluster's setting, whose default would outlast the world.
            let limit = 3 * (shape.placement?.replaceAfterSeconds ?? 0) * pause
            return [.crash(node: node, downNanoseconds: limit)]
        case .loss where hasSpare && replicas >= 3:
            guard view.regions.allSatisfy({ $0.membership.voters.ids.count >= 3 }),
                view.regions.allSatisfy({ !$0.membership.isJoint })
            else { break }
            leaving.append(store)
            add(.remove(store))
            return [.retire(node: node)]
        case .empty, .remove, .configure, .loss: break
        }
        return []
    }

    /// Sometimes returns a targeted fault for a node that takes a step of a move or a destruction.
    mutating func drawFault(on node: Int) -> WorldAction? {
        guard let every = shape.placement?.targetedEvery, every > 0, generator.chance(1, in: every)
        else { return nil }
        let kinds = generator.chance(1, in: 2) ? TargetedFault.writing : TargetedFault.usual
        return .target(node: node, among: kinds, after: generator.next() % shape.hopNanoseconds)
    }
}

extension AdminRequest {
    /// The command of the API for a change; nil for a read.
    var command: StoreCommand? {
        switch self {
        case .join(let address, let nonce): .join(address: address, nonce: nonce, shown: .clear)
        case .remove(let store): .remove(store)
        case .setEmptying(let store, let isEmptying): .setEmptying(store, isEmptying)
        case .move(let group, let from, let to): .move(region: group.number, from: from, to: to)
        case .merge(let border): .merge(border: border)
        case .configure(let change):
            .settings(change, then: CommandRequest(commands: [], answer: .init(.batch([]))))
        case .quotas(let request): request == .list ? nil : .quotas(request)
        case .overview, .regions, .region: nil
        }
    }

    /// Whether the request leaves as many stores for as many replicas as before.
    var keepsStores: Bool {
        switch self {
        case .remove, .setEmptying, .configure: false
        case .join, .move, .merge, .overview, .quotas, .regions, .region: true
        }
    }
}
