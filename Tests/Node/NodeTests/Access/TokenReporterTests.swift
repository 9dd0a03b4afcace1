// A store's copy of the tokens.
import API
import Base
import Node
import Replication
import Testing
import TokenRules

@Suite struct TokenReporterTests {
    private static let leader = StoreID(1)

    private struct Host {
        var reporter: TokenReporter
        var sent: [AccessMessage] = []
        var saves: [UInt64] = []

        init(_ table: TokenTable?) { reporter = TokenReporter(table, cores: 2) }

        mutating func step(_ event: TokenReporter.Event, at time: UInt64) {
            var effects: [TokenReporter.Effect] = []
            reporter.step(event, leader: leader, at: accessTime(time).instant, into: &effects)
            for effect in effects {
                if case .send(let message, _) = effect { sent.append(message) }
                if case .save(let table) = effect { saves.append(table.revision) }
            }
        }

        mutating func reply(
            to time: UInt64, _ table: TokenTable, withChanges: Bool = true, at now: UInt64
        ) {
            let message = AccessMessage.reply(
                sentAt: accessTime(time).instant, revision: table.revision,
                withChanges ? [table.whole] : [])
            step(.received(message, from: leader), at: now)
        }

        var confirmed: UInt64? {
            if case .report(_, _, let revision)? = sent.last { revision } else { nil }
        }
    }

    @Test func aStoreConfirmsWhatItsFileAndAllItsGatewaysHave() {
        var host = Host(nil)
        host.step(.deadlineReached, at: 0)
        #expect(host.sent.isEmpty && host.reporter.nextDeadline == .distantFuture)
        host.step(.received(.nudge, from: Self.leader), at: 1)
        host.reply(to: 1, .of(), at: 2)
        host.step(.adopted(revision: 10, core: 0), at: 3)
        host.step(.saved(revision: 10), at: 4)
        #expect(host.saves == [10] && host.confirmed == 0)
        host.step(.adopted(revision: 10, core: 1), at: 5)
        #expect(host.confirmed == 10)
    }

    @Test func theAgeCountsFromTheSendingOfAReportOfThisStart() {
        var host = Host(.of())
        host.step(.deadlineReached, at: 100)
        host.reply(to: 50, .of(), at: 110)
        host.reply(to: 500, .of(), at: 120)
        host.reply(to: 100, .of(revision: 11), withChanges: false, at: 130)
        #expect(host.reporter.copy?.confirmedAt == nil)
        host.reply(to: 100, .of(), at: 9_000)
        #expect(host.reporter.copy?.confirmedAt == accessTime(100).instant)
    }

    @Test func oneSaveRunsAtATimeAndAFailedOneIsRepeated() {
        var host = Host(.of())
        host.step(.deadlineReached, at: 0)
        for revision in [11, 12, 13] as [UInt64] {
            host.reply(to: 0, .of(revision: revision), at: 1)
        }
        host.step(.saved(revision: 11), at: 2)
        host.step(.saved(revision: nil), at: 3)
        #expect(host.saves == [11, 13])
        host.reply(to: 0, .of(revision: 13), at: 4)
        #expect(host.saves == [11, 13, 13])
    }

    @Test func aLeaderWithAnOlderTableIsOfferedTheCopy() {
        var host = Host(.of(revision: 20))
        host.step(.deadlineReached, at: 0)
        host.reply(to: 0, .of(revision: 10), withChanges: false, at: 1)
        #expect(host.sent.last == .offer(TokenTable.of(revision: 20).whole))
        #expect(host.reporter.copy?.confirmedAt == nil)
    }
}
