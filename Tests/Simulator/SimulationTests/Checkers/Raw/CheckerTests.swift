// Each checker of a history on a bad one, written by hand, and on the good one beside it: a checker
// that cannot fail proves nothing.
import Base
import Raw
import Simulation
import Testing

/// A history as a table: who asked what from when to when, in milliseconds, and was told what.
private struct SampleHistory {
    private(set) var calls: [Call] = []
    var borders: [Key] = []

    mutating func add(
        _ request: Int, _ times: ClosedRange<UInt64>, scan: Int? = nil, _ command: RawCommand,
        _ answer: Answer
    ) {
        calls.append(
            Call(
                id: calls.count, client: request, request: request, scan: scan, command,
                from: SampleHistory.at(times.lowerBound), to: SampleHistory.at(times.upperBound),
                answer,
                settledAt: SampleHistory.at(times.upperBound)))
    }

    static func at(_ milliseconds: UInt64) -> Instant {
        Instant(nanoseconds: (milliseconds + 1) * 1_000_000)
    }

    var checkers: Set<CheckerName> {
        Set(HistoryCheckers(calls: calls, borders: borders).violations().violations.map(\.checker))
    }
}

private func bytes(_ text: String) -> Bytes { Bytes(text.utf8) }

private func put(_ key: String, _ value: String, ttl: UInt64? = nil) -> RawCommand {
    .put(RawPut(key: Key(utf8: key), value: bytes(value), timeToLive: ttl))
}

private func get(_ key: String) -> RawCommand { .get(Key(utf8: key)) }

private func saw(_ value: String?, until: UInt64? = nil) -> Answer {
    let expiresAt = until.map { WallTime(milliseconds: $0) }
    return .read(value.map { .value(bytes($0), expiresAt: expiresAt) } ?? .absent)
}

private let done = Answer.written(previous: nil)
private let everything = RawCommand.deleteRange(.all, dryRun: false)

/// The keys a and z are in different regions.
@Suite struct CrossRegionCheckerTests {
    private var history = SampleHistory()

    init() {
        history.borders = [Key(utf8: "b")]
        history.add(1, 0...1, put("a", "1"), done)
        history.add(2, 2...3, put("z", "2"), done)
    }

    private func page(_ entries: [String: String]) -> Answer {
        .page(
            entries.sorted { $0.key < $1.key }.map {
                PageEntry(key: Key(utf8: $0), value: bytes($1), expiresAt: nil)
            }, cursor: nil)
    }

    @Test(arguments: [true, false], [Answer.rangeDeleted(2), .unknown("crash")])
    mutating func aRangeDeleteIsNotSeenInOneRegionFirst(readsOverlap: Bool, answer: Answer) {
        history.add(3, 10...50, everything, answer)
        history.add(4, 20...(readsOverlap ? 35 : 25), get("a"), saw(nil))
        history.add(5, 30...40, get("z"), saw("2"))
        #expect(history.checkers == (readsOverlap ? [] : [.rangeDeletes]))
    }

    @Test(arguments: 0...2) mutating func aCountSeesAllOfARangeDeleteOrNothing(count: Int) {
        history.add(3, 10...50, everything, .rangeDeleted(2))
        history.add(4, 20...30, .count(.all), .counted(count))
        #expect(history.checkers == (count == 1 ? [.rangeDeletes] : []))
    }

    @Test(arguments: [[:], ["z": "2"], ["a": "1", "z": "2"]])
    mutating func aPageSeesAllOfARangeDeleteOrNothing(entries: [String: String]) {
        history.add(3, 10...50, everything, .rangeDeleted(2))
        history.add(4, 20...30, .scan(RawScan(range: .all, limit: 9)), page(entries))
        #expect(history.checkers == (entries.count == 1 ? [.rangeDeletes] : []))
    }

    @Test(arguments: ["a", "z"]) mutating func aPageHasOneStatePerRegion(border: String) {
        history.borders = [Key(utf8: border)]
        history.add(
            3, 10...50, .scan(RawScan(range: .all, limit: 9)), page(["a": "1", "z": "4"]))
        history.add(4, 20...21, put("a", "3"), done)
        history.add(5, 30...31, put("z", "4"), done)
        #expect(history.checkers == (border == "a" ? [.order] : []))
    }
}

@Suite struct CheckerTests {
    @Test(arguments: [("2", true), ("1", false), (nil, false)] as [(String?, Bool)])
    func linearizability(seen: String?, isGood: Bool) {
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "1"), done)
        sample.add(2, 2...3, put("a", "2"), done)
        sample.add(3, 4...5, get("a"), saw(seen))
        #expect(sample.checkers == (isGood ? [] : [.linearizability]))
    }

    /// Two that swap one value for another cannot both win.
    @Test func linearizabilityOfConditions() {
        func swap(_ value: String) -> RawCommand {
            .compareAndSwap(
                RawCompareAndSwap(
                    key: Key(utf8: "a"), expected: bytes("1"),
                    replacement: .put(bytes(value), timeToLive: nil)))
        }
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "1"), done)
        sample.add(2, 2...9, swap("2"), .swapped)
        #expect(sample.checkers.isEmpty)
        sample.add(3, 2...9, swap("3"), .swapped)
        #expect(sample.checkers == [.linearizability])
    }

    /// Of two increments, one behind the other, the second sees the first.
    @Test(arguments: [(2, true), (1, false), (3, false)] as [(Int64, Bool)])
    func linearizabilityOfACounter(sum: Int64, isGood: Bool) {
        let add = RawCommand.increment(RawIncrement(key: Key(utf8: "b/count"), delta: 1))
        var sample = SampleHistory()
        sample.add(1, 0...1, add, .incremented(1))
        sample.add(2, 2...3, add, .incremented(sum))
        #expect(sample.checkers == (isGood ? [] : [.linearizability]))
        // One whose outcome is unknown may have come between.
        sample.add(3, 0...1, add, .unknown("outcome_unknown"))
        #expect(sample.checkers == (sum != 1 ? [] : [.linearizability]))
    }

    /// What was touched lives on, and shows its new expiry.
    @Test(
        arguments: [("1", 10_003, true), ("1", 1_001, false), (nil, nil, false)]
            as [(String?, UInt64?, Bool)])
    func linearizabilityOfATouch(seen: String?, until: UInt64?, isGood: Bool) {
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "1", ttl: 1), done)
        sample.add(
            2, 2...3, .touch(RawTouch(key: Key(utf8: "a"), timeToLive: 10)),
            .touched(Fingerprint(of: bytes("1")), expiresAt: WallTime(milliseconds: 10_003)))
        sample.add(3, 2_000...2_001, get("a"), saw(seen, until: until))
        #expect(sample.checkers == (isGood ? [] : [.linearizability]))
    }

    /// A value that has expired comes back only if it is written again, whatever a clock says.
    @Test(arguments: [(false, false), (true, true)]) func expiredStaysGone(
        isWrittenLater: Bool, isGood: Bool
    ) {
        var sample = SampleHistory()
        sample.add(1, (isWrittenLater ? 20...21 : 0...1), put("a", "1", ttl: 1), done)
        sample.add(2, 10...11, get("a"), saw(nil))
        sample.add(3, 30...31, get("a"), saw("1", until: 9_000))
        let violations = ExpiredStaysGone(calls: sample.calls).violations()
        #expect(violations.map(\.checker) == (isGood ? [] : [.expiry]))
    }

    /// An unknown outcome may have come about or not, but not come and go.
    @Test func linearizabilityOfWhatIsUnknown() {
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "1"), .unknown("outcome_unknown"))
        sample.add(2, 2...3, get("a"), saw("1"))
        #expect(sample.checkers.isEmpty)
        sample.add(3, 4...5, get("a"), saw(nil))
        #expect(sample.checkers == [.linearizability])
    }

    /// In one request, neighbouring reads of one key may not go back.
    @Test(arguments: [(["1", "2"], true), (["2", "1"], false)])
    func linearizabilityWithinARequest(seen: [String], isGood: Bool) {
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "1"), done)
        sample.add(2, 2...8, get("a"), saw(seen[0]))
        sample.add(2, 2...8, get("a"), saw(seen[1]))
        sample.add(3, 3...4, put("a", "2"), done)
        #expect(!sample.checkers.contains(.linearizability) == isGood)
    }

    /// In one request, a read may not go back behind what one of another key saw.
    @Test(arguments: [("1", "1", true), ("1", "2", true), ("2", "2", true), ("2", "1", false)])
    func order(first: String, second: String, isGood: Bool) {
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "a1"), done)
        sample.add(1, 0...1, put("b", "b1"), done)
        sample.add(2, 2...9, get("b"), saw("b" + first))
        sample.add(2, 2...9, get("a"), saw("a" + second))
        sample.add(3, 3...4, put("a", "a2"), done)
        sample.add(3, 5...6, put("b", "b2"), done)
        #expect(sample.checkers == (isGood ? [] : [.order]))
    }

    @Test func expiry() {
        var sample = SampleHistory()
        sample.add(1, 0...10, put("a", "1", ttl: 1), done)
        sample.add(2, 20...21, get("a"), saw("1", until: 1_005))
        #expect(sample.checkers.isEmpty)
        var changed = sample
        changed.add(3, 30...31, get("a"), saw("1", until: 1_006))
        #expect(changed.checkers == [.expiry], "another expiry in another answer")
        var late = sample
        late.add(3, 1_100...1_101, get("a"), saw("1", until: 1_005))
        #expect(late.checkers.contains(.expiry), "shown after its expiry")
        sample.add(3, 1_100...1_101, get("a"), saw(nil))
        #expect(sample.checkers.isEmpty)
    }

    @Test(arguments: [
        (["a", "b"], true), (["b"], false), (["b", "a"], false), (["a", "a", "b"], false),
        (["a", "b", "z"], false),
    ])
    func scans(keys: [String], isGood: Bool) {
        let scan = RawScan(range: KeyRange(start: Key(utf8: "a"), end: Key(utf8: "c")), limit: 2)
        var sample = SampleHistory()
        for key in ["a", "b", "z"] { sample.add(1, 0...1, put(key, "of \(key)"), done) }
        let entries = keys.map {
            PageEntry(key: Key(utf8: $0), value: bytes("of \($0)"), expiresAt: nil)
        }
        sample.add(2, 2...3, scan: 1, .scan(scan), .page(entries, cursor: nil))
        #expect(sample.checkers.contains(.scans) == !isGood)
    }

    @Test(arguments: [(1, false), (2, true), (3, false)])
    func counts(count: Int, isGood: Bool) {
        var sample = SampleHistory()
        for key in ["a", "b"] { sample.add(1, 0...1, put(key, "of \(key)"), done) }
        sample.add(2, 2...3, .count(.all), .counted(count))
        #expect(sample.checkers == (isGood ? [] : [.counts]))
    }

    /// Values that no client wrote, or that were written to another key.
    @Test func foreignValues() {
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "1"), done)
        sample.add(2, 2...3, get("b"), saw("1"))
        #expect(sample.checkers.contains(.atomicity))
    }

    @Test(
        arguments: [("2", true), ("1", false), (nil, false), ("3", true), ("4", false)]
            as [(String?, Bool)])
    func durability(stored: String?, isGood: Bool) {
        var sample = SampleHistory()
        sample.add(1, 0...1, put("a", "1"), done)
        sample.add(2, 2...3, put("a", "2"), done)
        sample.add(3, 4...9, put("a", "3"), .unknown("connection broken"))
        sample.add(4, 4...5, put("a", "4"), .refused("disk_full"))
        let found = HistoryCheckers.afterCrash(
            calls: sample.calls, stored: stored.map { [Key(utf8: "a"): bytes($0)] } ?? [:],
            crashedAt: SampleHistory.at(9))
        #expect(found.map(\.checker) == (isGood ? [] : [.durability]))
    }

    @Test(
        arguments: [([], true), (["a", "b"], true), (["a"], false), (["b"], false)]
            as [([String], Bool)])
    func atomicity(left: [String], isGood: Bool) {
        var sample = SampleHistory()
        for key in ["a", "b"] { sample.add(1, 0...1, put(key, "of \(key)"), done) }
        sample.add(2, 4...9, everything, .unknown("connection broken"))
        let stored = left.map { (Key(utf8: $0), bytes("of \($0)")) }
        let found = HistoryCheckers.afterCrash(
            calls: sample.calls, stored: Dictionary(uniqueKeysWithValues: stored),
            crashedAt: SampleHistory.at(9))
        #expect(found.map(\.checker) == (isGood ? [] : [.atomicity]))
    }
}
