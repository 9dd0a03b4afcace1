// The messages of open transactions between stores.
import Base
import Commands
import Node
import Peers
import Replication
import Testing
import Transactions

@Suite struct OpenRecordTests {
    private let key = Key(utf8: "k")
    private let id = OpenID(
        anchor: Key(utf8: "a"), startedAt: WallTime(milliseconds: 1), store: 2, core: 3, cluster: 4,
        owner: 5, random: 6)

    @Test func theNameIsFrozen() {
        let words = [(0, 1), (2, 3), (0, 4), (0, 5), (0, 6)] as [(UInt8, UInt8)]
        let expected: Bytes = [2] + words.flatMap { [0, 0, 0, $0, 0, 0, 0, $1] as Bytes }
        #expect(id.name == expected)
        #expect((id.store, id.core, id.cluster, id.owner) == (2, 3, 4, 5))
    }

    @Test func stepsComeBack() throws {
        var call = OpenCall(.step, id)
        (call.work.then, call.lockingReads, call.wait) = ([.get(key)], [0], .seconds(3))
        var take = call.work
        call.work.then.append(.count(KeyRange(only: key)))
        call.unlocks = [1]
        take.hold = KeyHold(
            .take, [LockedKey(key), LockedKey(key, seen: .zero)], by: id, wait: .seconds(1))
        let commands: [Command] = [
            .open(.call(call)), .open(.renew(id, KeyRange(only: key), count: 2)),
            .transaction(take),
            .open(.release(id, KeyRange(only: key), [key])), .open(.findBlocker(KeyUse(id, key))),
        ]
        let request = RegionRequest(number: 1, deadline: Samples.now, commands: commands)
        let read = try PeerEnvelope.read(PeerEnvelope(core: 0, body: .request(request)).encoded())
        let again: [Command] =
            if case .request(let again) = read.body { again.commands } else { [] }
        #expect(again == commands)
        #expect(commands.allSatisfy { $0.level == .health })
    }

    @Test func outcomesComeBack() throws {
        var report = OpenReport(.deadlock, uses: [KeyUse(id, key)])
        (report.version, report.expiresAt) = (.zero, WallTime(milliseconds: 7))
        report.conflicts = [Conflict(key, .put, at: Timestamp(rawValue: 8))]
        report.outcomes = [.commitStep(.held(key)), .commitStep(.blocked)]
        var holder = InspectionReport.Holder(id)
        (holder.keyCount, holder.waiterCount) = (1, 2)
        (holder.firstKey, holder.blocker) = (key, KeyUse(id, key))
        var listing = InspectionReport()
        listing.holders = [holder]
        let outcomes: [Outcome] = [
            .open(report), .open(OpenReport(.open)),
            .transaction(TransactionOutcome(version: .zero, results: [.inspected(listing)])),
        ]
        let reply = RegionReply(number: 1, outcomes: outcomes)
        let read = try PeerEnvelope.read(PeerEnvelope(core: 0, body: .reply(reply)).encoded())
        let again: [Outcome] = if case .reply(let again) = read.body { again.outcomes } else { [] }
        #expect(again == outcomes)
    }
}
