/// Splits a history by key into operations on one register each.
///
/// The check is sound but incomplete. A range delete counts as a separate delete of each key, and a
/// page as a separate read of each key that it covers. `CountChecker` checks counts.
internal import Base
internal import Raw

/// The observations and the effect of one operation on a register.
struct RegisterOperation {
    enum Observation {
        /// The operation observes nothing.
        case anything
        case absent
        case present
        /// Exactly this value.
        case value(Int)
        /// One of these values, or, negated, none of them.
        case oneOf([Int])
        case noneOf([Int])
        /// The expiry time of the current value; nil: never.
        case expiring(WallTime?)
    }

    enum Effect {
        case none
        case set(Int)
        case clear
        /// Keeps the value and sets its expiry to that of `touches` at this index.
        case keep(Int)
        /// Adds to the stored number. An absent key counts as 0.
        case add(Int)
    }

    var call: Int
    var invoked: Instant
    /// The latest instant at which it can have taken effect.
    var returned: Instant
    var observations: [Observation]
    var effect: Effect
    /// True if the outcome is unknown, so the operation may not have happened.
    var isOptional: Bool
    /// The operation before it in its request, on the same key: an index into the key's operations.
    var predecessor: Int?
    /// The position of its effect in `EffectOrder`.
    var place: UInt64
    /// The range of wall times during the operation.
    var wall: ClosedRange<WallTime>
}

/// A value that a command may have stored. Every command stores a different value.
struct StoredValue {
    var key: Key
    var bytes: Bytes
    var invoked: Instant
    /// The expiry time: exact if a read returned it, else estimated from the time of the write.
    var expiry: ClosedRange<WallTime>?
}

/// The expiry time that a touch set.
struct Touch {
    var invoked: Instant
    var expiry: ClosedRange<WallTime>?
}

struct KeyHistories {
    let history: History
    private(set) var touches: [Touch] = []
    private let touchedKeys: Set<Key>
    private(set) var values: [StoredValue] = []
    private var valueIndex: [Bytes: Int] = [:]
    private var tagIndex: [Fingerprint: Int] = [:]
    fileprivate(set) var operations: [Key: [RegisterOperation]] = [:]
    /// Messages about values that were read under a key to which no client wrote them.
    private(set) var foreignValues: [String] = []
    private let wall: (Call) -> ClosedRange<WallTime>
    private let order: EffectOrder
    private var lastOfRequest: [Key: (request: Int, index: Int)] = [:]
    /// For each key, maps the id of a writing call to its index in `operations`.
    private var writes: [Key: [Int: Int]] = [:]

    init(
        _ history: History, order: EffectOrder, wall: @escaping (Call) -> ClosedRange<WallTime>
    ) {
        self.history = history
        self.order = order
        self.wall = wall
        touchedKeys = history.touchedKeys
        for call in history.calls { addValue(of: call) }
        for call in history.calls { noteExpiry(in: call) }
        for call in history.calls { add(call) }
        for key in SimKeys.sorted { sort(key) }
    }

    // MARK: Values

    private mutating func addValue(of call: Call) {
        guard let (key, bytes, ttl) = call.command.storedValue else { return }
        let index = values.count
        let range = wall(call)
        let expiry = ttl.map {
            range.lowerBound.adding(seconds: $0)...range.upperBound.adding(seconds: $0)
        }
        values.append(
            StoredValue(key: key, bytes: bytes, invoked: call.invokedAt, expiry: expiry))
        valueIndex[bytes] = index
        tagIndex[Fingerprint(of: bytes)] = index
    }

    private mutating func noteExpiry(in call: Call) {
        for (key, seen) in call.seenValues where !touchedKeys.contains(key) {
            guard case .value(let bytes, let expiresAt) = seen, let index = valueIndex[bytes],
                let expiresAt, values[index].expiry != nil
            else { continue }
            values[index].expiry = expiresAt...expiresAt
        }
    }

    private mutating func index(of bytes: Bytes, _ key: Key, _ call: Call) -> Int? {
        if let index = valueIndex[bytes], values[index].key == key { return index }
        foreignValues.append(
            "call \(call.id) \(call.command.shown) saw \(bytes.shownValue) (\(bytes.count) bytes) "
                + "under \(key.shown), which no client wrote there")
        return nil
    }

    // MARK: Operations

    private mutating func add(_ call: Call) {
        if case .refused = call.answer { return }
        if !call.isAcknowledged, !call.command.isWrite { return }
        switch call.command {
        case .get(let key):
            guard case .read(let seen) = call.answer else { return }
            var observations = [observation(seen, key, call)]
            if case .value(_, let expiresAt) = seen, touchedKeys.contains(key) {
                observations.append(.expiring(expiresAt))
            }
            append(call, key, observations, .none)
        case .put(let put):
            let index = valueIndex[put.value] ?? 0
            addConditional(call, put.key, put.condition, .set(index))
        case .delete(let delete): addConditional(call, delete.key, delete.condition, .clear)
        case .compareAndSwap(let swap): addSwap(call, swap)
        case .deleteRange(let range, dryRun: false):
            for key in SimKeys.sorted where range.contains(key) {
                append(call, key, [], .clear)
            }
        case .scan(let scan): addPage(call, scan)
        case .touch(let touch): addTouch(call, touch)
        case .increment(let increment):
            let delta = Int(increment.delta)
            guard case .incremented(let sum) = call.answer else {
                return append(call, increment.key, [], .add(delta))
            }
            let before = Int(sum) - delta
            append(call, increment.key, [before == 0 ? .absent : .value(before)], .add(delta))
        case .count, .deleteRange: break
        }
    }

    private mutating func addTouch(_ call: Call, _ touch: RawTouch) {
        let range = wall(call)
        var expiry = touch.timeToLive.map {
            range.lowerBound.adding(seconds: $0)...range.upperBound.adding(seconds: $0)
        }
        var seen = RegisterOperation.Observation.present
        switch call.answer {
        case .conditionFailed: return addConditional(call, touch.key, touch.condition, .none)
        case .touched(let tag, let expiresAt):
            seen = .oneOf([tagIndex[tag] ?? -1])
            // Only a possible expiry time is accepted, so reads of an impossible one fail.
            if let expiresAt, expiry?.contains(expiresAt) == true { expiry = expiresAt...expiresAt }
        case nil, .unknown, .read, .written, .deleted, .swapped, .notSwapped, .page, .counted,
            .rangeDeleted, .incremented, .refused:
            break
        }
        touches.append(Touch(invoked: call.invokedAt, expiry: expiry))
        append(
            call, touch.key, observations(of: touch.condition) + [seen], .keep(touches.count - 1))
    }

    private mutating func addConditional(
        _ call: Call, _ key: Key, _ condition: RawCondition, _ effect: RegisterOperation.Effect
    ) {
        let held = observations(of: condition)
        switch call.answer {
        case .written(let previous), .deleted(let previous):
            let seen = previous.map { [observation($0, key, call)] } ?? []
            append(call, key, held + seen, effect)
        case .conditionFailed(let actual):
            let seen: RegisterOperation.Observation =
                actual.map { .oneOf([tagIndex[$0] ?? -1]) } ?? .absent
            append(call, key, [failed(condition), seen], .none)
        case nil, .unknown, .read, .swapped, .notSwapped, .page, .counted, .rangeDeleted, .touched,
            .incremented, .refused:
            append(call, key, held, effect)
        }
    }

    /// The observations that a satisfied condition implies.
    private func observations(of condition: RawCondition) -> [RegisterOperation.Observation] {
        switch condition {
        case .none: [.anything]
        case .absent: [.absent]
        case .present: [.present]
        case .matchesAny(let tags): [.oneOf(tags.compactMap { tagIndex[$0] })]
        case .matchesNone(let tags): [.noneOf(tags.compactMap { tagIndex[$0] })]
        case .presentMatchingNone(let tags):
            [.present, .noneOf(tags.compactMap { tagIndex[$0] })]
        }
    }

    /// The observation that a failed condition implies, besides the tag in the response.
    private func failed(_ condition: RawCondition) -> RegisterOperation.Observation {
        switch condition {
        case .none, .presentMatchingNone: .anything
        case .absent: .present
        case .present: .absent
        case .matchesAny(let tags): .noneOf(tags.compactMap { tagIndex[$0] })
        case .matchesNone(let tags): .oneOf(tags.compactMap { tagIndex[$0] })
        }
    }

    private mutating func addSwap(_ call: Call, _ swap: RawCompareAndSwap) {
        let expected: RegisterOperation.Observation =
            swap.expected.map { bytes in valueIndex[bytes].map { .value($0) } ?? .oneOf([]) }
            ?? .absent
        let effect: RegisterOperation.Effect =
            if case .put(let value, _) = swap.replacement {
                .set(valueIndex[value] ?? 0)
            } else {
                .clear
            }
        guard case .notSwapped(let seen) = call.answer else {
            append(call, swap.key, [expected], effect)
            return
        }
        let differs: RegisterOperation.Observation =
            swap.expected.map { .noneOf([valueIndex[$0] ?? -1]) } ?? .present
        append(call, swap.key, [differs, observation(seen, swap.key, call)], .none)
    }

    /// A page is a read of each key from where it began to its last entry, or to the end of the
    /// range.
    private mutating func addPage(_ call: Call, _ scan: RawScan) {
        guard case .page(let entries, let cursor)? = call.answer else { return }
        var covered = scan.range
        if cursor != nil, let last = entries.last?.key {
            if scan.reverse {
                covered.start = max(covered.start, last)
            } else {
                covered.end = last.successor
            }
        }
        var seen: [Key: RegisterOperation.Observation] = [:]
        for entry in entries {
            seen[entry.key] =
                entry.value.map { observation(.value($0, expiresAt: nil), entry.key, call) }
                ?? .present
        }
        for key in SimKeys.sorted where covered.contains(key) {
            append(call, key, [seen[key] ?? .absent], .none)
        }
    }

    private mutating func observation(
        _ seen: Seen, _ key: Key, _ call: Call
    ) -> RegisterOperation.Observation {
        switch seen {
        case .absent: .absent
        case .value(let bytes, _) where key == SimKeys.counter:
            .value(Int(String(decoding: bytes, as: UTF8.self)) ?? -1)
        case .value(let bytes, _): .value(index(of: bytes, key, call) ?? -1)
        }
    }

    private mutating func append(
        _ call: Call, _ key: Key, _ observations: [RegisterOperation.Observation],
        _ effect: RegisterOperation.Effect
    ) {
        let index = operations[key]?.count ?? 0
        let last = lastOfRequest[key]
        let seen = call.ask?.seenCall.flatMap { writes[key]?[$0] }
        if call.command.isWrite { writes[key, default: [:]][call.id] = index }
        let operation = RegisterOperation(
            call: call.id, invoked: earliest(call, behind: seen, key), returned: call.effectBefore,
            observations: observations,
            effect: effect, isOptional: !call.isAcknowledged,
            predecessor: last?.request == call.request ? last?.index : seen,
            place: order.place(of: call, in: history.region(of: key, during: call)),
            wall: wall(call))
        operations[key, default: []].append(operation)
        lastOfRequest[key] = (call.request, index)
    }
}

// MARK: Stale reads

extension KeyHistories {
    /// The earliest instant whose state the call may have read. For a stale read it allows for a
    /// slow clock, which loses less than a quarter in any simulation.
    private func earliest(_ call: Call, behind write: Int?, _ key: Key) -> Instant {
        guard let age = call.stamp?.ageMilliseconds, call.ask?.staleMilliseconds != nil else {
            return call.invokedAt
        }
        let back = age * 1_250_000
        let from = Instant(
            nanoseconds: call.invokedAt.nanoseconds - min(back, call.invokedAt.nanoseconds))
        guard let write, let before = operations[key]?[write] else { return from }
        return max(from, before.invoked)
    }

    /// Sorts the operations by start. A stale read starts at the oldest state that it may read.
    fileprivate mutating func sort(_ key: Key) {
        guard let all = operations[key] else { return }
        let order = all.indices.sorted { (all[$0].invoked, $0) < (all[$1].invoked, $1) }
        guard order != Array(all.indices) else { return }
        var places = Array(repeating: 0, count: all.count)
        for (place, index) in order.enumerated() { places[index] = place }
        operations[key] = order.map { index in
            var operation = all[index]
            operation.predecessor = operation.predecessor.map { places[$0] }
            return operation
        }
    }
}

extension RawCommand {
    /// The value that the command stores if it succeeds.
    var storedValue: (key: Key, value: Bytes, timeToLive: UInt64?)? {
        switch self {
        case .put(let put): return (put.key, put.value, put.timeToLive)
        case .compareAndSwap(let swap):
            guard case .put(let value, let ttl) = swap.replacement else { return nil }
            return (swap.key, value, ttl)
        case .get, .delete, .scan, .count, .deleteRange, .touch, .increment:
            return nil
        }
    }
}

extension Call {
    /// Every value that its answer showed.
    var seenValues: [(key: Key, seen: Seen)] {
        switch (command, answer) {
        case (.get(let key), .read(let seen)): [(key, seen)]
        case (.put(let put), .written(let seen?)): [(put.key, seen)]
        case (.delete(let delete), .deleted(let seen?)): [(delete.key, seen)]
        case (.compareAndSwap(let swap), .notSwapped(let seen)): [(swap.key, seen)]
        case (_, .page(let entries, _)):
            entries.compactMap { entry in
                entry.value.map { (entry.key, .value($0, expiresAt: entry.expiresAt)) }
            }
        case (.get, _), (.put, _), (.delete, _), (.compareAndSwap, _), (.scan, _), (.count, _),
            (.deleteRange, _), (.touch, _), (.increment, _):
            []
        }
    }
}
