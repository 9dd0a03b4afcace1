// Restores into three regions on three stores.
import API
import Base
import Commands
import Node
import Raw
import Replication
import Testing
import Transactions

/// A backup of another cluster with one block for each key, in both spaces.
private func file(
    _ keys: [String] = ["b", "k", "t"], version: UInt64 = 5, since: UInt64? = nil,
    prefix: String? = nil
) -> String {
    let range = prefix.map { KeyRange(prefix: Key(utf8: $0)) }
    let bounds = range?.end.map { String(decoding: $0.bytes, as: UTF8.self) }
        .map { #","start":"\#(prefix ?? "")","end":"\#($0)""# }
    var text =
        #"{"martlet_backup":1,"cluster":"lost","version":"\#(version)","spaces":["kv","raw"]"#
    text += (since.map { #","since":"\#($0)""# } ?? "") + (bounds ?? "") + "}\n"
    func checksum() -> String {
        var checksum = CRC32()
        checksum.add(Bytes(text.utf8))
        return #""crc32":"\#(checksum.text)"}"# + "\n"
    }
    for number in 0..<2 * keys.count {
        let (isRaw, index) = (number >= keys.count, number % keys.count)
        let end = keys.dropFirst(index + 1).first.map { #","end":"\#($0)""# } ?? ""
        text += #"{"block":\#(number),"space":"\#(isRaw ? "raw" : "kv")"\#(end)}"# + "\n"
        text += #"{"key":"\#(keys[index])","value":"saved"\#(isRaw ? "" : #","version":"1""#)}"#
        text += "\n"
        let sum = checksum()
        text += #"{"checkpoint":\#(number),"entries":1,"# + sum
    }
    let (count, sum) = (2 * keys.count, checksum())
    return text + #"{"complete":true,"blocks":\#(count),"entries":\#(count),"# + sum
}

extension ClusterGateway {
    /// Raw regions begin at `g` and `p`, and store 2 leads the middle one.
    fileprivate static func restoring() throws -> ClusterGateway {
        let cluster = try RegionCluster(3, splitAt: ["g", "p"])
        try cluster.move("g", to: 2)
        return try ClusterGateway(cluster)
    }

    @discardableResult
    fileprivate func restore(_ text: String = file(), _ query: String = "") throws -> ProblemCode? {
        try run(.put, "/v1/restore?" + query, text).problem
    }

    /// The values of the keys in both spaces, or the codes of their problems.
    fileprivate func values(_ keys: [String] = ["b", "k", "t"]) throws -> Set<String> {
        let paths = keys.flatMap { ["/v1/kv/\($0)", "/v1/raw/kv/\($0)"] }
        return Set(try paths.map { try run(.get, $0) }.map { $0.problem?.rawValue ?? $0.text })
    }

    fileprivate func write(_ value: String) throws -> [Int] {
        try ["/v1/kv/k", "/v1/raw/kv/k"].map { try run(.put, $0, value).status }
    }

    fileprivate var hasUnfinished: Bool {
        get throws { try run(.get, "/v1/restores").text.contains("restore_id") }
    }

    /// Begins a restore whose gateway stops after this many commands. Its next commands are held.
    /// - Returns: false if it has ended before.
    fileprivate func interrupt(after count: Int, _ query: String = "") throws -> Bool {
        var left = count
        var late: [Command] = []
        holds = {
            if case .commitStep = $0 { return false }
            left -= 1
            if left < 0 { late.append($0) }
            return left < 0
        }
        try ask(.put, "/v1/restore?" + query, file())
        restart()
        holds = { [late] in late.contains($0) && $0.isOfAttempt }
        return !late.isEmpty
    }
}

extension Command {
    /// Whether a later request cannot send an equal command.
    fileprivate var isOfAttempt: Bool {
        switch self {
        case .restore(.close(let closure)): closure.attempt != .zero
        case .restore(.load(_, _, let dryRun)): !dryRun
        case .transaction(let transaction): transaction.restoringUndo?.dryRun == false
        default: false
        }
    }
}

@Suite struct RestoreTests {
    @Test func aRangeWithKeysNeedsReplace() throws {
        let gateway = try ClusterGateway.restoring()
        try gateway.cluster.put("x", "old")
        #expect(try gateway.restore() == .rangeNotEmpty)
        #expect(try gateway.restore(file(), "replace=true") == nil)
        #expect(try gateway.values() == ["saved"] && gateway.values(["x"]) == ["key_not_found"])
        #expect(try !gateway.hasUnfinished && gateway.isIdle)
    }

    @Test func aFullDiskInAnyRegionLeavesTheRangeOpen() throws {
        let gateway = try ClusterGateway.restoring()
        #expect(try gateway.write("old").allSatisfy { $0 < 300 })
        for store: UInt32 in [2, 3] {
            gateway.cluster[store].inbox.append(.shard(.diskSpace(.seen(free: 10 << 20))))
        }
        #expect(try gateway.restore(file(), "replace=true") == .diskFull)
        #expect(try gateway.values(["k"]) == ["old"] && !gateway.hasUnfinished)
    }

    @Test func aKeyThatArrivesBeforeTheRangeClosesIsKept() throws {
        let gateway = try ClusterGateway.restoring()
        gateway.holds = \.isOfAttempt
        try gateway.ask(.put, "/v1/restore", file())
        try gateway.cluster.put("x", "new")
        gateway.holds = { _ in false }
        try gateway.pass { gateway.isIdle }
        #expect(gateway.responses.map(\.problem) == [.rangeNotEmpty])
        #expect(try gateway.values() == ["key_not_found"] && !gateway.hasUnfinished)
    }

    /// Clients see nothing or all of the backup, and their later writes outlive all late steps.
    @Test func aGatewayMayStopAfterAnyCommand() throws {
        var isRight = true
        for count in 0..<100 where isRight {
            let gateway = try ClusterGateway.restoring()
            guard try gateway.interrupt(after: count, "replace=true") else { break }
            isRight = try gateway.values().subtracting(["restoring"]).count <= 1
            #expect(try gateway.restore(file(), "replace=true") == nil)
            #expect(try gateway.values() == ["saved"] && gateway.write("new") == [200, 200])
            gateway.holds = { _ in false }
            try gateway.pass(seconds: 1)
            isRight = try isRight && gateway.values(["k"]) == ["new"] && !gateway.hasUnfinished
        }
        #expect(isRight)
    }

    @Test func aRepeatedRequestOnlyOpensTheRestOfACompleteRestore() throws {
        let gateway = try ClusterGateway.restoring()
        gateway.holds = {
            if case .restore(.open(let keys, _)) = $0 { keys.space == .raw } else { false }
        }
        try gateway.ask(.put, "/v1/restore", file())
        gateway.restart()
        gateway.holds = { _ in false }
        #expect(try gateway.write("new").first == 200)
        for body in [String(file().dropLast(20)), file().replacing(#""t","v"#, with: #""u","v"#)] {
            #expect(try gateway.restore(body, "replace=true") == .backupInvalid)
            #expect(try gateway.hasUnfinished)
        }
        #expect(try gateway.restore(file(), "replace=true") == nil)
        #expect(try gateway.values(["k"]) == ["new", "saved"] && !gateway.hasUnfinished)
    }

    @Test func aReadThatOutlastsARestoreIsRepeated() throws {
        let cluster = try RegionCluster(1)
        let store = cluster[1]
        store.holdsReads = true
        let number = store.send(.raw(.count(.all)), by: .first)
        try cluster.settle()
        let closure = RestoreRecord.Closure(.all, in: .raw, attempt: Timestamp(rawValue: 7))
        for step in [RestoreStep.close(closure), .open(closure, unreadable: .zero ..< .zero)] {
            _ = try cluster.run(.restore(step), at: "a")
        }
        store.holdsReads = false
        #expect(try cluster.run(.raw(.count(.all)), at: "a").outcomes == [.raw(.counted(0))])
        #expect(store.outcome(number) == .refused(.rangeClosed))
    }

    @Test func keysStayClosedAfterSplitsAndWithOtherLeaders() throws {
        let gateway = try ClusterGateway.restoring()
        try gateway.restore(file(), "more=true")
        try gateway.cluster.split("m")
        try gateway.cluster.move("k", to: 3)
        let stale = try gateway.run(.get, "/v1/raw/kv/k?replica=follower&consistency=stale")
        #expect(stale.problem == .restoring)
        #expect(try gateway.write("new") == [503, 503])
        #expect(try gateway.restore() == nil && gateway.values() == ["saved"])
    }

    @Test func restoresOfOtherKeysInOneRegionDoNotExcludeEachOther() throws {
        let gateway = try ClusterGateway.restoring()
        gateway.holds = {
            if case .restore(.close(let part)) = $0 {
                part.keys.start == Key(utf8: "a") && part.attempt != .zero
            } else {
                false
            }
        }
        try gateway.ask(.put, "/v1/restore", file(["a"], prefix: "a"))
        #expect(try gateway.restore() == .restoreConflict)
        #expect(try gateway.restore(file(["b"], prefix: "b")) == nil)
        gateway.holds = { _ in false }
        try gateway.pass { gateway.isIdle }
        #expect(try gateway.values(["a", "b"]) == ["saved"] && !gateway.hasUnfinished)
    }

    @Test func versionsFromBeforeTheEndAreRefused() throws {
        let gateway = try ClusterGateway.restoring()
        try gateway.restore(file(), "more=true")
        let text = try gateway.run(.get, "/v1/version").text
        let version = try #require(text.firstMatch(of: /\d{9,}/)).0
        try gateway.restore(file(["b"], version: 6, since: 5))
        let commit = #"{"read_version":"\#(version)","ops":[{"op":"delete","key":"x"}]}"#
        let responses = [
            try gateway.run(.get, "/v1/scan?at=\(version)"),
            try gateway.run(.post, "/v1/commit", commit),
        ]
        #expect(responses.map(\.status) == [410, 410])
    }

    @Test func aBackupFromTheFutureIsRefused() throws {
        let gateway = try ClusterGateway.restoring()
        let future = file(version: Timestamp(gateway.cluster.now.wall.adding(seconds: 60)).rawValue)
        #expect(try gateway.restore(future) == .clockBehind)
        #expect(try gateway.restore(future, "ignore_clock=true&replace=true") == nil)
    }

    /// If a file of a chain were left out, old values would stay. So the table of restores has the
    /// versions between which the keys are, and an incremental file must span them.
    @Test func anIncrementalFileNeedsItsBase() throws {
        let gateway = try ClusterGateway.restoring()
        try gateway.restore(file(version: 10), "more=true")
        let code = try gateway.restore(file(version: 30, since: 20), "more=true")
        #expect(code == .backupChain)
        #expect(try gateway.restore(file(version: 9, since: 5)) == .backupChain)
        #expect(try gateway.restore(file(version: 30, since: 7)) == nil)
    }

    @Test func onlyTheLastLineCompletesARestore() throws {
        var request = RestoreRequest()
        request.isDryRun = true
        request.body = Bytes(file().split(separator: "\n").prefix(4).joined(separator: "\n").utf8)
        request.body?.append(0x0A)
        var run = RestoreCoordinator(request, cluster: "")
        var hasSucceeded: Bool?
        while let action = run.next(at: .origin) {
            if case .call(let command) = action {
                run.receive(.restore(.done(UndoResult(target: .zero))), of: command)
            }
            if case .answer(.success) = action { hasSucceeded = true }
            if case .answer(.failure) = action { hasSucceeded = false }
        }
        #expect(hasSucceeded == false)
    }
}
