// Each checker of versions and transactions on a bad history, written by hand, and on the good one
// beside it.
import API
import Base
import Simulation
import Testing

private typealias Write = VersionedChange.Write

private let a = Key(utf8: "a")
private let b = Key(utf8: "b")

private func bytes(_ text: String) -> Bytes { Bytes(text.utf8) }

/// The first version of a millisecond.
private func version(_ milliseconds: UInt64) -> UInt64 { milliseconds << 18 }

private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
}

/// Requests take a millisecond each.
private struct SampleHistory {
    var history = VersionedHistory()

    /// One entry of the log: a commit of these values.
    mutating func commits(
        _ milliseconds: UInt64, _ values: [Key: String?], expiresAt: UInt64? = nil
    ) {
        let expiry = expiresAt.map { WallTime(milliseconds: $0) }
        let writes = values.keys.sorted().map { key in
            Write(
                key, version: version(milliseconds), (values[key] ?? nil).map(bytes),
                expiresAt: expiry)
        }
        history.changes.append(VersionedChange(writes: writes))
    }

    mutating func submit(
        _ request: VersionedRequest, from start: UInt64, _ reply: VersionedReply
    ) {
        history.calls.append(VersionedCall(request, from: at(start), to: at(start + 1), reply))
    }

    var checkers: Set<CheckerName> {
        Set(history.violations(historyKept: .milliseconds(1_000)).map(\.checker))
    }
}

private func done(
    _ milliseconds: UInt64, mismatch: Int? = nil, _ results: VersionedResult...
) -> VersionedReply {
    .done(version: version(milliseconds), mismatch: mismatch, results)
}

private func entry(_ key: Key, _ value: String, _ milliseconds: UInt64) -> VersionedEntry {
    VersionedEntry(key, bytes(value), version: version(milliseconds))
}

@Suite struct VersionCheckerTests {
    /// A page at 15 shows `a` as of 10 and `b` as of 10, and not what came later.
    @Test(arguments: [(10, true), (20, false)] as [(UInt64, Bool)])
    func versionReads(secondIsOf written: UInt64, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(10, [a: "1", b: "1"])
        sample.commits(20, [a: "2", b: "2"])
        let scan = VersionedRequest(
            then: [.scan(.all, reverse: false, limit: 9)], version: version(15))
        let entries = [entry(a, "1", 10), entry(b, written == 10 ? "1" : "2", written)]
        sample.submit(scan, from: 30, done(15, .page(entries, goesOn: false)))
        #expect(sample.checkers == (isGood ? [] : [.readsAtVersion]))
    }

    /// What has expired or was deleted by then is not counted.
    @Test(arguments: [(15, 2), (25, 1), (35, 0)] as [(UInt64, Int)])
    func countsAtVersion(milliseconds: UInt64, count: Int) {
        for answer in 0...2 {
            var sample = SampleHistory()
            sample.commits(10, [a: "1"])
            sample.commits(11, [b: "1"], expiresAt: 25)
            sample.commits(30, [a: nil])
            let request = VersionedRequest(then: [.count(.all)], version: version(milliseconds))
            sample.submit(request, from: 50, done(milliseconds, .counted(answer)))
            #expect(sample.checkers == (answer == count ? [] : [.readsAtVersion]))
        }
    }

    /// Write skew: each transaction reads the key that the other one writes. One of them must see
    /// the other's write.
    @Test(arguments: [("1", true), ("0", false)]) func serializability(seen: String, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(10, [a: "0", b: "0"])
        sample.commits(20, [a: "1"])
        sample.commits(21, [b: "1"])
        let first = VersionedRequest(then: [.get(b), .put(a, bytes("1"), seconds: nil)])
        let second = VersionedRequest(then: [.get(a), .put(b, bytes("1"), seconds: nil)])
        sample.submit(first, from: 30, done(20, .entry(entry(b, "0", 10)), .written))
        let found = entry(a, seen, seen == "1" ? 20 : 10)
        sample.submit(second, from: 30, done(21, .entry(found), .written))
        #expect(sample.checkers == (isGood ? [] : [.serializability]))
    }

    /// A comparison that held must hold at the version of the commit.
    @Test(arguments: [(nil, true), (15, false)] as [(UInt64?, Bool)])
    func serializabilityOfComparisons(changedAt: UInt64?, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(10, [a: "free"])
        if let changedAt { sample.commits(changedAt, [a: "taken"]) }
        sample.commits(20, [b: "job"])
        let request = VersionedRequest(
            comparisons: [.init(a, .value(bytes("free")))],
            then: [.put(b, bytes("job"), seconds: nil)])
        sample.submit(request, from: 30, done(20, .written))
        #expect(sample.checkers == (isGood ? [] : [.serializability]))
    }

    /// Of a list to which each transaction appends, no element is lost.
    @Test(arguments: [("12", true), ("2", false)]) func appends(list: String, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(10, [a: "1"])
        sample.commits(20, [a: list])
        let request = VersionedRequest(
            comparisons: [.init(a, .exists(list == "2" ? false : true))],
            then: [.put(a, bytes(list), seconds: nil)])
        sample.submit(request, from: 30, done(20, .written))
        #expect(sample.checkers == (isGood ? [] : [.serializability]))
    }

    @Test func whatWasRefusedHasNotHappened() {
        var sample = SampleHistory()
        sample.commits(10, [a: "1"])
        let request = VersionedRequest(then: [.put(a, bytes("1"), seconds: nil)])
        sample.submit(request, from: 9, .unknown("outcome_unknown"))
        #expect(sample.checkers.isEmpty)
        sample.submit(request, from: 9, .refused("disk_full"))
        #expect(sample.checkers == [.serializability])
    }

    @Test(arguments: [(21, true), (20, false), (19, false)] as [(UInt64, Bool)])
    func timestampsIncreaseInTheLog(second: UInt64, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(20, [a: "1"])
        sample.commits(second, [b: "1"])
        #expect(sample.checkers == (isGood ? [] : [.timestamps]))
    }

    /// A former leader issues 19 after a commit at 20 was acknowledged.
    @Test(arguments: [(20, true), (19, false)] as [(UInt64, Bool)])
    func noTimestampIsLowerThanWhatWasTold(version: UInt64, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(20, [a: "1"])
        let put = VersionedRequest(then: [.put(a, bytes("1"), seconds: nil)])
        sample.submit(put, from: 30, done(20, .written))
        let count = VersionedRequest(then: [.count(KeyRange(start: b))])
        // At the same time as the put, any order is right.
        sample.submit(count, from: 30, done(version, .counted(0)))
        #expect(sample.checkers.isEmpty)
        sample.submit(count, from: 40, done(version, .counted(0)))
        #expect(sample.checkers == (isGood ? [] : [.timestamps]))
    }

    /// A read of the newest version of a key shows nothing older than what was told before.
    @Test(arguments: [(2, true), (1, false)]) func newestVersion(seen: UInt64, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(1, [a: "1"])
        sample.commits(2, [a: "2"])
        sample.submit(VersionedRequest(then: [.count(.all)]), from: 30, done(2, .counted(1)))
        let get = VersionedRequest(then: [.get(a)])
        sample.submit(get, from: 40, done(0, .entry(entry(a, "\(seen)", seen))))
        #expect(sample.checkers == (isGood ? [] : [.timestamps]))
    }

    /// The version may have gone to a watch or to any other client, before the put is answered.
    @Test(arguments: [(30, 2, false), (30, 1, true), (40, 2, true)] as [(UInt64, UInt64, Bool)])
    func aToldVersionCountsForLaterReads(toldAt: UInt64, told: UInt64, isGood: Bool) {
        var sample = SampleHistory()
        sample.commits(1, [a: "1"])
        sample.commits(2, [a: "2"])
        sample.history.told.note(version(told), at: at(toldAt))
        sample.submit(
            VersionedRequest(then: [.get(a)]), from: 40, done(0, .entry(entry(a, "1", 1))))
        #expect(sample.checkers == (isGood ? [] : [.timestamps]))
    }

    @Test(arguments: [
        #"{"entries":[{"key":"a","version":"7"}],"version":"12"}"#,
        #"{"code":"condition_failed","detail":"It is not 99.","actual_version":"12"}"#,
        "event: progress\nid: 12\ndata: {\"version\":\"12\"}\n\n",
    ])
    func aVersionIsFoundInAnyText(_ text: String) {
        #expect(ToldVersions.highest(in: .part(bytes(text))) == 12)
    }

    @Test(
        arguments: [(.entityTag, #""12""#), (.readVersion, "12")] as [(ResponseHeaderName, String)])
    func aVersionIsFoundInAField(_ name: ResponseHeaderName, _ value: String) {
        var response = Response(status: 304, contentType: nil)
        response.set(name, value)
        #expect(ToldVersions.highest(in: response) == 12)
    }

    /// Of the versions 10, 20 and 30, the safe point 25 needs the last two.
    @Test(arguments: [(10, true), (20, false), (30, false)] as [(UInt64, Bool)])
    func cleanupChangesNoRead(removed: UInt64, isGood: Bool) {
        var sample = SampleHistory()
        for milliseconds in [10, 20, 30] as [UInt64] { sample.commits(milliseconds, [a: "1"]) }
        sample.history.changes.append(VersionedChange(safePoint: version(25)))
        let removal = VersionedChange.Removal(a, version: version(removed))
        sample.history.changes.append(VersionedChange(removals: [removal]))
        #expect(sample.checkers == (isGood ? [] : [.versionCleanup]))
    }

    /// A deletion hides older versions: it goes with them or after them.
    @Test(arguments: [true, false]) func aDeletionIsRemovedLast(withOlder: Bool) {
        var sample = SampleHistory()
        sample.commits(10, [a: "1"])
        sample.commits(20, [a: nil])
        sample.history.changes.append(VersionedChange(safePoint: version(25)))
        let versions: [UInt64] = withOlder ? [10, 20] : [20]
        let removals = versions.map { VersionedChange.Removal(a, version: version($0)) }
        sample.history.changes.append(VersionedChange(removals: removals))
        #expect(sample.checkers == (withOlder ? [] : [.versionCleanup]))
    }

    /// History is kept for a second here, measured by clocks that differ by a fifth at most.
    @Test(arguments: [(900, true), (500, false)] as [(UInt64, Bool)])
    func aVersionInUseRemainsReadable(later: UInt64, isGood: Bool) {
        var sample = SampleHistory()
        let count = VersionedRequest(then: [.count(.all)], version: version(10))
        sample.submit(count, from: 100, done(10, .counted(0)))
        sample.submit(count, from: 100 + later, .refused("snapshot_expired"))
        #expect(sample.checkers == (isGood ? [] : [.versionCleanup]))
    }
}
