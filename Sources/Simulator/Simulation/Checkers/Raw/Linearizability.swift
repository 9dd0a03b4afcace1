/// Checks that one register is linearizable: some order of its operations, each between its request
/// and its response, explains every response.
///
/// This is the search of Wing and Gong (1993) with the memoization of Lowe (2017). Operations of
/// one request keep their order. An operation with an unknown outcome may be omitted, or placed up
/// to the instant at which it is settled. It may follow reads of its own request, because a write
/// to a failing disk can appear at the next start. It may not follow a later write of its request.
internal import Base

struct RegisterSearch {
    enum Judgement {
        case linearizable
        /// The longest valid order found, and the operations that cannot follow it.
        case impossible(prefix: [Int], stuck: [Int])
        /// The search reached its step limit.
        case undecided
    }

    private struct Configuration: Hashable {
        var low: Int
        var window: [UInt64]
        var value: Int
        var mustBeSeen: Bool
    }

    private let operations: [RegisterOperation]
    // Hot path: plain numbers, which are compared without a call into another module.
    private let invoked: [UInt64]
    private let returned: [UInt64]
    private let isOptional: [Bool]
    /// For each operation, the last earlier one in its request that has a known outcome.
    private let predecessors: [Int?]
    /// For each operation, the later writes in its request.
    private let laterWrites: [[Int]]
    /// Empty for a counter, whose state is its number.
    private let values: [StoredValue]
    private let touches: [Touch]
    /// The greatest wall time from the start of each value's write to the end of an operation.
    private let wallMax: (Instant, Instant) -> WallTime
    private let stepLimit: Int
    private var placed: [Bool]
    private var low = 0
    private var visited: Set<Configuration> = []
    /// Marks optional writes whose value explains no response.
    private var isUseless: [Bool]
    private var optionals: [Int]

    init(
        _ operations: [RegisterOperation], values: [StoredValue], touches: [Touch],
        stepLimit: Int = 400_000,
        wallMax: @escaping (Instant, Instant) -> WallTime
    ) {
        self.operations = operations
        invoked = operations.map(\.invoked.nanoseconds)
        returned = operations.map(\.returned.nanoseconds)
        isOptional = operations.map(\.isOptional)
        self.values = values
        self.touches = touches
        self.stepLimit = stepLimit
        self.wallMax = wallMax
        placed = Array(repeating: false, count: operations.count)
        var laterWrites: [[Int]] = Array(repeating: [], count: operations.count)
        predecessors = operations.indices.map { index in
            var nearest: Int?
            var before = operations[index].predecessor
            while let earlier = before {
                if nearest == nil, !operations[earlier].isOptional { nearest = earlier }
                if operations[index].changes { laterWrites[earlier].append(index) }
                before = operations[earlier].predecessor
            }
            return nearest
        }
        self.laterWrites = laterWrites
        isUseless = RegisterSearch.useless(operations)
        optionals = operations.indices.filter { operations[$0].isOptional }
        optionals.removeAll { isUseless[$0] }
    }

    private static func useless(_ operations: [RegisterOperation]) -> [Bool] {
        var seen: Set<Int> = []
        var anyWillDo = false
        for observation in operations.flatMap(\.observations) {
            switch observation {
            case .anything, .absent, .expiring: break
            case .present, .noneOf: anyWillDo = true
            case .value(let value): seen.insert(value)
            case .oneOf(let values): seen.formUnion(values)
            }
        }
        return operations.map { operation in
            guard operation.isOptional, !anyWillDo, case .set(let value) = operation.effect else {
                return false
            }
            return !seen.contains(value)
        }
    }

    private struct Frame {
        var value: Int
        /// True after an optional operation. Placing it is useful only if the next one observes it.
        var mustBeSeen = false
        var candidates: [Int]
        /// A frame with one candidate needs no memoization: an earlier frame detects the repeat.
        var isOnlyWay: Bool { candidates.count == 1 }
        var next = 0
        var placedIndex: Int?
        var low: Int
    }

    mutating func run() -> Judgement {
        let mandatory = operations.filter { !$0.isOptional }.count
        var placedMandatory = 0
        var steps = 0
        var best: [Int] = []
        var order: [Int] = []
        var stack = [Frame(value: -1, candidates: candidates(-1, false), placedIndex: nil, low: 0)]
        if mandatory == 0 { return .linearizable }
        while var frame = stack.popLast() {
            guard frame.next < frame.candidates.count else {
                if let index = frame.placedIndex {
                    placed[index] = false
                    if !isOptional[index] { placedMandatory -= 1 }
                    low = frame.low
                    order.removeLast()
                }
                continue
            }
            let index = frame.candidates[frame.next]
            frame.next += 1
            let value = frame.value
            let isOnlyWay = frame.isOnlyWay
            stack.append(frame)
            let after = result(operations[index], value)
            let lowBefore = low
            placed[index] = true
            while low < placed.count, placed[low] { low += 1 }
            steps += 1
            guard steps < stepLimit else { return .undecided }
            let mustBeSeen = operations[index].isOptional
            guard isOnlyWay || visited.insert(configuration(after, mustBeSeen)).inserted else {
                placed[index] = false
                low = lowBefore
                continue
            }
            if !isOptional[index] { placedMandatory += 1 }
            order.append(index)
            if order.count > best.count { best = order }
            if placedMandatory == mandatory { return .linearizable }
            stack.append(
                Frame(
                    value: after, mustBeSeen: mustBeSeen,
                    candidates: candidates(after, mustBeSeen), placedIndex: index,
                    low: lowBefore))
        }
        return stuck(best)
    }

    private mutating func stuck(_ best: [Int]) -> Judgement {
        placed = Array(repeating: false, count: operations.count)
        for index in best { placed[index] = true }
        let earliest = operations.indices.filter { !placed[$0] && !operations[$0].isOptional }
            .map { operations[$0].returned }.min()
        let stuck = operations.indices.filter {
            !placed[$0] && !operations[$0].isOptional
                && operations[$0].invoked <= earliest ?? .distantFuture
        }
        return .impossible(prefix: best, stuck: stuck)
    }

    private func configuration(_ value: Int, _ mustBeSeen: Bool) -> Configuration {
        var window: [UInt64] = []
        var word: UInt64 = 0
        var bit = 0
        var last = placed.count - 1
        while last >= low, !placed[last] { last -= 1 }
        for index in stride(from: low, through: last, by: 1) {
            if placed[index] { word |= 1 << UInt64(bit) }
            bit += 1
            if bit == 64 {
                window.append(word)
                word = 0
                bit = 0
            }
        }
        window.append(word)
        return Configuration(low: low, window: window, value: value, mustBeSeen: mustBeSeen)
    }

    /// The operations that may come next with a correct response, the most likely first.
    private func candidates(_ value: Int, _ mustBeSeen: Bool) -> [Int] {
        var found: [Int] = []
        // No operation may precede one that ended before it began. Operations are sorted by start.
        var earliestReturn = UInt64.max
        var index = low
        while index < invoked.count, invoked[index] <= earliestReturn {
            if !placed[index] {
                if mayComeNext(index), admits(operations[index], value) { found.append(index) }
                if !isOptional[index], returned[index] < earliestReturn {
                    earliestReturn = returned[index]
                }
            }
            index += 1
        }
        let bound = earliestReturn
        found.removeAll { index in
            invoked[index] > bound || mustBeSeen && operations[index].isBlind
        }
        if found.count < 2 { return found }
        // A read that is valid now can be placed at once, because it affects no other operation.
        if let read = found.first(where: { operations[$0].isRead && endsNothing($0) }) {
            return [read]
        }
        return found.sorted { a, b in
            let (x, y) = (operations[a], operations[b])
            if x.isRead != y.isRead { return x.isRead }
            return (x.place, x.returned.nanoseconds, a) < (y.place, y.returned.nanoseconds, b)
        }
    }

    /// Whether no optional operation would have to be left out because this one is placed now.
    private func endsNothing(_ index: Int) -> Bool {
        optionals.allSatisfy {
            placed[$0]
                || returned[$0] >= invoked[index]
        }
    }

    private func mayComeNext(_ index: Int) -> Bool {
        if isUseless[index] { return false }
        if let before = predecessors[index], !placed[before] { return false }
        guard isOptional[index] else { return true }
        // It is too late if a later write of its request, or an operation that began after its end,
        // is already placed.
        if laterWrites[index].contains(where: { placed[$0] }) { return false }
        var later = operations.count - 1
        while later > index, invoked[later] > returned[index] {
            if placed[later] { return false }
            later -= 1
        }
        return true
    }

    private func result(_ operation: RegisterOperation, _ value: Int) -> Int {
        switch operation.effect {
        case .none: value
        case .set(let new): new
        case .clear: -1
        case .keep(let touch): stored(value) + (touch + 1) * values.count
        case .add(let delta): max(value, 0) + delta
        }
    }

    // Extracts the value's index from a state. A state is -1 for an absent key. Otherwise it is
    // `index + (touch + 1) * values.count`, where `touch` is -1 before any touch.

    private func stored(_ state: Int) -> Int {
        state < 0 || values.isEmpty ? state : state % values.count
    }

    /// When the current value was written or touched, and when it expires; nil: never.
    private func expiry(_ state: Int) -> (since: Instant, range: ClosedRange<WallTime>)? {
        guard !values.isEmpty else { return nil }
        let touch = state / values.count
        guard touch == 0 else {
            return touches[touch - 1].expiry.map { (touches[touch - 1].invoked, $0) }
        }
        return values[state].expiry.map { (values[state].invoked, $0) }
    }

    private func admits(_ operation: RegisterOperation, _ value: Int) -> Bool {
        for observation in operation.observations {
            let isRight =
                switch observation {
                case .anything: true
                case .absent: mayBeAbsent(operation, value)
                case .present: mayBePresent(operation, value)
                case .value(let wanted):
                    stored(value) == wanted && mayBePresent(operation, value)
                case .oneOf(let wanted):
                    wanted.contains(stored(value)) && mayBePresent(operation, value)
                case .noneOf(let refused):
                    !refused.contains(stored(value)) || mayBeAbsent(operation, value)
                case .expiring(let told): expires(value, at: told)
                }
            if !isRight { return false }
        }
        return true
    }

    private func mayBePresent(_ operation: RegisterOperation, _ value: Int) -> Bool {
        guard value >= 0 else { return false }
        guard let expiry = expiry(value)?.range else { return true }
        return operation.wall.lowerBound < expiry.upperBound
    }

    private func expires(_ value: Int, at told: WallTime?) -> Bool {
        guard value >= 0 else { return false }
        guard let expiry = expiry(value)?.range else { return told == nil }
        return told.map { expiry.contains($0) } ?? false
    }

    /// Once the clock has passed its expiry a value may be gone for good, even if the clock is set
    /// back.
    private func mayBeAbsent(_ operation: RegisterOperation, _ value: Int) -> Bool {
        guard value >= 0 else { return true }
        guard let (since, expiry) = expiry(value) else { return false }
        let until = max(operation.wall.upperBound, wallMax(since, operation.invoked))
        return until >= expiry.lowerBound
    }
}

extension RegisterOperation {
    fileprivate var changes: Bool {
        if case .none = effect { false } else { true }
    }

    fileprivate var isRead: Bool { !changes && !isOptional }

    /// True if the operation does not depend on the current value.
    fileprivate var isBlind: Bool {
        if case .add = effect { return false }
        return observations.allSatisfy { if case .anything = $0 { true } else { false } }
    }
}
