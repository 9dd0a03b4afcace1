// Transactions on an engine against a model that keeps every state of the store as a dictionary.
import Base
import Storage
import Testing
import Transactions

/// The versioned space as a person would write it down.
private struct Model {
    struct Value: Equatable {
        var value: Bytes
        var version: Timestamp
        var expiresAt: WallTime?
    }

    /// What each commit left, the newest last.
    var states: [(version: Timestamp, values: [Key: Value])] = [(.zero, [:])]

    func state(at version: Timestamp, wall: WallTime) -> [Key: Value] {
        let state = states.last { $0.version <= version }?.values ?? [:]
        return state.filter { $0.value.expiresAt.map { $0 > wall } ?? true }
    }

    mutating func commit(_ writes: [(Key, Value?)], at version: Timestamp) {
        var values = states.last?.values ?? [:]
        for (key, value) in writes { values[key] = value }
        states.append((version, values))
    }
}

@Suite struct TransactionRulesTests {
    private static let keys = ["a", "a\0", "a/1", "a/2", "a/2/x", "b", "b/1", "longer than eight"]
        .map {
            Key(utf8: $0)
        }

    private static func read(
        _ engine: MemoryEngine, _ transaction: Transaction, at version: Timestamp, _ wall: WallTime
    ) throws -> TransactionDecision {
        let reader = VersionReader(engine.view(), at: version, wall: wall, tier: .disk)
        guard case .decided(let decision) = try transaction.decide(with: reader) else {
            throw DecodeError(expected: "a decision", offset: 0)
        }
        return decision
    }

    /// Forty versions of some keys, so that scans jump over them in both directions.
    @Test(arguments: 0..<40 as Range<UInt64>)
    func everyReadSeesTheStateOfItsVersion(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let engine = MemoryEngine()
        var model = Model()
        var version = Timestamp(WallTime(milliseconds: 1_000))
        for _ in 0..<120 {
            version.rawValue += UInt64.random(in: 1...(1 << 18), using: &generator)
            var pending = PendingWrites()
            var changes: [(Key, Model.Value?)] = []
            for _ in 0..<Int.random(in: 1...3, using: &generator) {
                // Half of all writes go to one key.
                let isHot = Bool.random(using: &generator)
                let place = isHot ? 3 : Int.random(in: 0..<Self.keys.count, using: &generator)
                let key = Self.keys[place]
                guard !changes.contains(where: { $0.0 == key }) else { continue }
                switch Int.random(in: 0..<4, using: &generator) {
                case 0:
                    pending.write(key, .delete)
                    changes.append((key, nil))
                case 1:
                    pending.write(key, .put([1], .after(1)))
                    let end = version.wall.adding(seconds: 1)
                    changes.append((key, Model.Value(value: [1], version: version, expiresAt: end)))
                default:
                    let value = Bytes("\(version.rawValue)".utf8)
                    pending.write(key, .put(value, .never))
                    changes.append((key, Model.Value(value: value, version: version)))
                }
            }
            var batch = WriteBatch()
            pending.store(at: version, into: &batch)
            try engine.write(batch, sync: false)
            model.commit(changes, at: version)
        }
        for _ in 0..<60 {
            let place = Int.random(in: 0..<model.states.count, using: &generator)
            let at = model.states[place].version
            let state = model.state(at: at, wall: at.wall)
            for key in Self.keys {
                let decision = try Self.read(
                    engine, Transaction(then: [.get(key)]), at: at, at.wall)
                let expected: OperationResult =
                    state[key].map {
                        .found(
                            VersionedValue(
                                value: $0.value, version: $0.version, expiresAt: $0.expiresAt))
                    } ?? .missing
                #expect(decision.results == [expected])
            }
            try checkScans(engine, state, at: at, &generator)
        }
    }

    private func checkScans(
        _ engine: MemoryEngine, _ state: [Key: Model.Value], at version: Timestamp,
        _ generator: inout SeededGenerator
    ) throws {
        let bounds = (0..<2).map { _ in Self.keys.randomElement(using: &generator) ?? .least }
        let end = Bool.random(using: &generator) ? bounds.max() : nil
        let range = KeyRange(start: bounds.min() ?? .least, end: end)
        let expected = state.keys.filter { range.contains($0) }.sorted()
        for reverse in [false, true] {
            var scan = Transaction.Scan(range: range)
            scan.reverse = reverse
            scan.limit = Int.random(in: 1...4, using: &generator)
            var found: [Key] = []
            var rest: KeyRange? = range
            while let next = rest {
                scan.range = next
                let transaction = Transaction(then: [.scan(scan), .count(range)])
                let decision = try Self.read(engine, transaction, at: version, version.wall)
                guard case .page(let page) = decision.results[0] else {
                    Issue.record("a scan gives a page")
                    return
                }
                #expect(decision.results[1] == .counted(expected.count))
                #expect(page.count <= scan.limit)
                for entry in page.entries {
                    let key = Key(Bytes(page.arena[entry.key]))
                    #expect(state[key]?.value == Bytes(page.arena[entry.value]))
                    #expect(state[key]?.version == entry.version)
                    found.append(key)
                }
                rest = page.rest
            }
            #expect(found == (reverse ? expected.reversed() : expected))
        }
    }

    @Test func laterOperationsSeeTheWritesBeforeThem() throws {
        let engine = MemoryEngine()
        var batch = WriteBatch()
        var first = PendingWrites()
        for key in ["a", "c", "e"] { first.write(Key(utf8: key), .put([0], .never)) }
        first.store(at: Timestamp(rawValue: 5), into: &batch)
        try engine.write(batch, sync: false)

        let transaction = Transaction(
            comparisons: [.init(Key(utf8: "a"), .anyVersion(of: [Timestamp(rawValue: 5)]))],
            then: [
                .put(Key(utf8: "b"), [1], timeToLive: nil, returnPrevious: true),
                .delete(Key(utf8: "c"), returnPrevious: true),
                .put(Key(utf8: "f"), [2], timeToLive: nil, returnPrevious: false),
                .scan(Transaction.Scan(range: .all)),
                .deleteRange(KeyRange(start: Key(utf8: "b"), end: Key(utf8: "f")), dryRun: false),
                .count(.all), .get(Key(utf8: "f")),
            ])
        let decision = try Self.read(engine, transaction, at: .newest, WallTime(milliseconds: 0))
        #expect(decision.mismatch == nil)
        let outcome = decision.outcome(at: Timestamp(rawValue: 9))
        #expect(outcome.results[0] == .written(previous: nil))
        let old = VersionedValue(value: [0], version: Timestamp(rawValue: 5))
        #expect(outcome.results[1] == .deleted(previous: old))
        guard case .page(let page) = outcome.results[3] else {
            Issue.record("a scan gives a page")
            return
        }
        #expect(
            page.entries.map { Bytes(page.arena[$0.key]) }
                == ["a", "b", "e", "f"].map { Bytes($0.utf8) })
        #expect(page.entries.map(\.version.rawValue) == [5, 9, 5, 9])
        #expect(outcome.results[4] == .rangeDeleted(count: 2, dryRun: false))
        #expect(outcome.results[5] == .counted(2))
        #expect(
            outcome.results[6]
                == .found(VersionedValue(value: [2], version: Timestamp(rawValue: 9))))
    }

    @Test func aFailedComparisonNamesWhatIsThere() throws {
        let engine = MemoryEngine()
        var batch = WriteBatch()
        var first = PendingWrites()
        first.write(Key(utf8: "a"), .put([7], .never))
        first.store(at: Timestamp(rawValue: 5), into: &batch)
        try engine.write(batch, sync: false)
        let expectations: [(Transaction.Comparison.Expectation, Bool)] = [
            (.present, true), (.absent, false), (.value([7]), true), (.value([8]), false),
            (.anyVersion(of: [Timestamp(rawValue: 5)]), true),
            (.anyVersion(of: [Timestamp(rawValue: 4)]), false),
            (.noVersion(of: [Timestamp(rawValue: 5)]), false), (.noVersion(of: []), true),
        ]
        for (expectation, holds) in expectations {
            let transaction = Transaction(
                comparisons: [.init(Key(utf8: "a"), expectation)],
                then: [.delete(Key(utf8: "a"), returnPrevious: false)],
                otherwise: [.get(Key(utf8: "b"))])
            let decision = try Self.read(
                engine, transaction, at: .newest, WallTime(milliseconds: 0))
            #expect((decision.mismatch == nil) == holds, "\(expectation)")
            #expect(decision.writes.isEmpty == !holds)
            if !holds {
                #expect(decision.mismatch == .init(index: 0, actual: Timestamp(rawValue: 5)))
                #expect(decision.results == [.missing])
            }
        }
    }

    /// A request of a few kilobytes must not become a log entry of gigabytes.
    @Test func whatIsTouchedCounts() throws {
        let engine = MemoryEngine()
        var batch = WriteBatch()
        var writes = PendingWrites()
        let keys = (0..<3).map { Key(utf8: "k\($0)") }
        let value = Bytes(repeating: 1, count: Limits.batchAnswerBytes / 2)
        for key in keys { writes.write(key, .put(value, .never)) }
        writes.store(at: Timestamp(rawValue: 5), into: &batch)
        try engine.write(batch, sync: false)
        let reader = VersionReader(
            engine.view(), at: .newest, wall: WallTime(milliseconds: 0), tier: .disk)
        let touches = keys.map { Transaction.Operation.touch($0, timeToLive: 60) }
        let two = try Transaction(then: Array(touches.prefix(2))).decide(with: reader)
        let three = try Transaction(then: touches).decide(with: reader)
        guard case .decided = two else { throw DecodeError(expected: "a decision", offset: 0) }
        #expect(three == .answerTooLarge)
    }
}
