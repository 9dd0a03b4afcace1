// The checkers of two-phase commit, optimistic transactions and repeated requests. Each rejects a
// hand-written history, and accepts a similar correct one.
import Base
import Simulation
import Testing

private let a = Key(utf8: "a")
private let b = Key(utf8: "b")
private let primary = CommitPart(start: 5, number: 0)
private let secondary = CommitPart(start: 5, number: 1)

private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
}

private func entry(
    _ version: UInt64, _ keys: [Key], _ value: String = "own", _ records: [CommitRecord] = []
) -> VersionedChange {
    var change = VersionedChange(
        writes: keys.map { .init($0, version: version, Bytes(value.utf8)) })
    change.commitRecords = records
    return change
}

private func call(putting keys: [Key], _ reply: VersionedReply, name: String? = nil)
    -> VersionedCall
{
    var request = VersionedRequest(then: keys.map { .put($0, Bytes("own".utf8), seconds: nil) })
    request.name = name
    return VersionedCall(request, from: at(0), to: at(1), reply)
}

private func checkers(_ changes: [VersionedChange], _ calls: VersionedCall...) -> Set<CheckerName> {
    let history = VersionedHistory(calls: calls, changes: changes)
    return Set(history.violations(historyKept: .seconds(1)).map(\.checker))
}

@Suite struct CommitCheckerTests {
    private let written = VersionedReply.done(version: 20, mismatch: nil, [.written])

    @Test func anInsertMakesOneKeyAfterThoseOfEarlierInserts() {
        func insert(_ name: String, as key: Key, at version: UInt64) -> VersionedCall {
            VersionedCall(
                VersionedRequest(then: [.insert(prefix: Key(utf8: "p/"), Bytes(name.utf8))]),
                from: at(version), to: at(version + 1),
                .done(version: version, mismatch: nil, [.inserted(key)]))
        }
        func found(_ first: Key, _ second: Key, more: [VersionedChange] = []) -> Set<CheckerName> {
            checkers(
                [entry(10, [first], "x"), entry(20, [second], "y")] + more,
                insert("x", as: first, at: 10), insert("y", as: second, at: 20))
        }
        let keys = (1...3).map { Key(utf8: "p/\($0)") }
        #expect(found(keys[0], keys[1]) == [])
        #expect(found(keys[1], keys[0]) == [.timestamps])
        #expect(found(keys[0], keys[1], more: [entry(30, [keys[2]], "y")]) == [.exactlyOnce])
    }

    @Test(arguments: [5, 3]) func aPatchAddsToTheLatestValue(sum: Int) {
        let patch = VersionedRequest(then: [.patch(a, 3, seconds: nil)])
        let changes = [entry(10, [a], #"{"n":2}"#), entry(20, [a], #"{"n":\#(sum)}"#)]
        let found = checkers(changes, VersionedCall(patch, from: at(0), to: at(1), written))
        #expect(found == (sum == 5 ? [] : [.serializability]))
    }

    @Test(arguments: [true, false]) func onlyTheHighestPartMayWait(ascends: Bool) {
        var order = WaitOrder()
        let first = order.notePrewrite(of: primary, at: ascends ? a : b, canWait: false)
        let second = order.notePrewrite(of: secondary, at: ascends ? b : a, canWait: true)
        #expect(first == nil && (second == nil) == ascends)
    }

    @Test(arguments: [0, 2] as [UInt64]) func noHolderStopsARepetition(askedAt: UInt64) {
        let first = call(putting: [a], written, name: "K")
        var second = VersionedCall(
            first.request, from: at(askedAt), to: at(3), .refused("deadline_exceeded"))
        second.hasMetHolder = true
        #expect(checkers([entry(20, [a])], first, second) == (askedAt == 0 ? [] : [.exactlyOnce]))
    }

    @Test func aLockEndsWithinOneResolutionOfItsTimeToLive() {
        var locks = LockLifetime(timeToLive: .seconds(2))
        locks.apply(.locked(secondary), at: at(0))
        #expect(locks.violation(at: at(3_500)) == nil)
        #expect(locks.violation(at: at(3_501)) != nil)
        locks.apply(.unlocked(primary), at: at(3_000))
        #expect(locks.violation(at: at(3_501)) != nil)
        locks.apply(.unlocked(secondary), at: at(3_000))
        #expect(locks.violation(at: at(9_000)) == nil)
    }

    @Test func onlyItsOwnHeartbeatsAndOutagesExtendALock() {
        var locks = LockLifetime(timeToLive: .seconds(2))
        locks.apply(.locked(secondary), at: at(0))
        locks.noteHeartbeat(of: 6, at: at(1_000))
        #expect(locks.violation(at: at(4_500)) != nil)
        locks.noteHeartbeat(of: 5, at: at(1_000))
        #expect(locks.violation(at: at(4_500)) == nil)
        locks.noteOutage(at: at(4_000))
        #expect(locks.violation(at: at(7_500)) == nil)
        #expect(locks.violation(at: at(7_501)) != nil)
    }

    @Test func allPartsFollowThePrimary() {
        func found(_ records: CommitRecord...) -> Set<CheckerName> {
            checkers([entry(0, [], "", records)])
        }
        let commit = CommitRecord.verdict(primary, version: 20)
        #expect(found(commit, .verdict(secondary, version: 20)).isEmpty)
        #expect(found(.verdict(secondary, version: nil), .verdict(primary, version: nil)).isEmpty)
        #expect(found(commit, .verdict(secondary, version: nil)) == [.atomicity])
        #expect(found(commit, .verdict(secondary, version: 21)) == [.atomicity])
        #expect(found(.verdict(secondary, version: nil), commit) == [.atomicity])
        #expect(found(.verdict(secondary, version: 20), commit) == [.atomicity])
        #expect(found(commit, .locked(primary)) == [.atomicity])
    }

    @Test func aPartMayFollowHigherVersionsOfOtherKeysOnly() {
        let first = entry(20, [a], "own", [.verdict(primary, version: 20)])
        let second = entry(20, [b], "own", [.verdict(secondary, version: 20)])
        #expect(checkers([first, entry(30, [a]), second]).isEmpty)
        #expect(checkers([first, entry(30, [b]), second]) == [.timestamps])
        #expect(checkers([first, VersionedChange(safePoint: 25), second]) == [.versionCleanup])
    }

    @Test func aRequestWithoutAResponseWritesAllKeysOrNone() {
        let lost = call(putting: [a, b], .unknown("connection broken"))
        #expect(checkers([], lost).isEmpty)
        #expect(checkers([entry(20, [a, b])], lost).isEmpty)
        #expect(checkers([entry(20, [a])], lost) == [.atomicity])
    }

    @Test func aRepeatedRequestTakesEffectOnce() {
        let lost = call(putting: [a], .unknown("connection broken"), name: "K")
        let first = call(putting: [a], written, name: "K")
        var replayed = first
        replayed.isReplayed = true
        #expect(checkers([entry(20, [a])], lost, first, replayed).isEmpty)
        #expect(checkers([entry(20, [a])], first, first) == [.exactlyOnce])
        #expect(checkers([entry(10, [a]), entry(20, [a])], lost, first) == [.exactlyOnce])
    }

    @Test func aReportedOutcomeIsFinal() {
        let denied = call(putting: [a], .notCommitted, name: "K")
        let late = call(putting: [a], written, name: "K")
        #expect(checkers([], denied).isEmpty)
        #expect(checkers([entry(20, [a])], denied) == [.serializability])
        #expect(checkers([entry(20, [a])], denied, late) == [.exactlyOnce])
        #expect(
            checkers([], call(putting: [a], .committed(version: 20), name: "K")) == [.atomicity])
    }

    /// Another client writes `b` between the read version and the commit.
    @Test(arguments: [([], []), ([b], []), ([], [.all])] as [([Key], [KeyRange])])
    func exactlyTheListedReadsConflict(keys: [Key], ranges: [KeyRange]) {
        let isSnapshot = keys.isEmpty && ranges.isEmpty
        let other = entry(15, [b], "other")
        var commit = call(putting: [a], written)
        commit.request.readSet = .init(version: 10, keys: keys, ranges: ranges)
        #expect(checkers([other, entry(20, [a])], commit) == (isSnapshot ? [] : [.isolation]))
        commit.reply = .conflict([b])
        #expect(checkers([other], commit) == (isSnapshot ? [.isolation] : []))
    }

    @Test func theWorkloadsDetectLostAppendsAndWriteSkew() {
        let list = [Key(utf8: "list/0")]
        #expect(checkers([entry(10, list, "x,"), entry(20, list, "x,y,")]).isEmpty)
        #expect(checkers([entry(10, list, "x,"), entry(20, list, "y,")]) == [.isolation])
        let taken = entry(10, [Key(utf8: "seat/0")])
        #expect(checkers([taken]).isEmpty)
        #expect(checkers([taken, entry(20, [Key(utf8: "seat/1")])]) == [.isolation])
    }
}
