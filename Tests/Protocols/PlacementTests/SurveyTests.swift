/// The sum of the stores' answers, and their records.
import Base
import Placement
import ProcessSupport
import Replication
import Testing
import Transactions

struct SurveyTests {
    private static let stores: Set = [StoreID(1), StoreID(2), StoreID(3)]
    private static let asked = [range("b", "d"), range("k", "x")]

    private static func range(_ start: String, _ end: String?) -> KeyRange {
        KeyRange(start: Key(utf8: start), end: end.map(Key.init(utf8:)))
    }

    private static func measured(_ spans: KeyRange...) -> Survey.Answer {
        var answer = Survey.Answer()
        (answer.sizes, answer.coverage) = ([1, 10], Coverage(of: spans, around: asked))
        return answer
    }

    private static func load(_ keys: Range<Int>) -> Survey.Answer {
        var answer = Survey.Answer()
        answer.load.regions[GroupID(4)] = .init(reads: 5, writes: 1)
        answer.load.tokens["shop"] = .init(requests: 1, work: 9)
        answer.load.clients["::1"] = .init(requests: 2, work: 11)
        answer.load.subjects["shop u17"] = .init(requests: 1, work: 7)
        for number in keys {
            let target = LoadReport.Target(
                Key(utf8: "\(number)"), in: number % 2 == 0 ? .raw : .versioned, of: GroupID(4),
                isRange: number % 3 == 0)
            answer.load.keys[target] = .init(reads: UInt64(number), writes: 1)
        }
        return answer
    }

    @Test func loadsAreAddedOnceAndTheBusiestKeysStay() {
        var survey = Survey(.load, to: Self.stores)
        survey.take(Self.load(0..<100), from: StoreID(1))
        survey.take(Self.load(0..<100), from: StoreID(1))
        survey.take(Self.load(0..<100), from: StoreID(9))
        survey.take(Self.load(99..<150), from: StoreID(2))
        #expect(!survey.isFinished)
        survey.take(nil, from: StoreID(3))
        #expect(survey.isFinished && survey.missing == [StoreID(3)])
        #expect(survey.sum.load.regions == [GroupID(4): .init(reads: 10, writes: 2)])
        #expect(survey.sum.load.tokens == ["shop": .init(requests: 2, work: 18)])
        let reads = survey.sum.load.busiestKeys.map(\.value.reads)
        #expect(reads.count == Limits.busyKeysMax && reads.prefix(2) == [198, 149])
    }

    @Test func sizesNeedNoStoreThatLeadsOnlyOtherKeys() {
        var survey = Survey(.sizes(Self.asked), to: Self.stores)
        survey.take(Self.measured(Self.range("a", "c"), Self.range("m", "y")), from: StoreID(1))
        #expect(!survey.isFinished)
        survey.take(Self.measured(Self.range("c", "m")), from: StoreID(2))
        #expect(survey.isFinished && survey.isComplete && survey.sum.sizes == [2, 20])
    }

    @Test(arguments: ["l", "n"])
    func aGapOrAnOverlapIsNoticed(start: String) {
        var survey = Survey(.sizes(Self.asked), to: [StoreID(1), StoreID(2)])
        survey.take(Self.measured(Self.range("", "m")), from: StoreID(1))
        survey.take(Self.measured(Self.range(start, nil)), from: StoreID(2))
        #expect(survey.isFinished && !survey.isComplete)
    }

    @Test func messagesSurviveTheWire() throws {
        var zeros = Self.measured(Self.range("c", "m"))
        zeros.sizes = [0, 7, 0]
        var (question, health) = (CopyQuestion(absent: [StoreID(2)]), Survey.Answer())
        (question.brokenLinks, question.examinesFiles) = ([StoreLink(StoreID(3), StoreID(1))], true)
        health.copies.brokenLinks = question.brokenLinks
        health.copies.restartProblems[StoreID(1)] = RestartProblem("x", blocksConnections: true)
        var links = LinkReport()
        (links.majorityRoundTrip, links.isSlow) = (.milliseconds(3), true)
        links.roundTrips = [StoreID(2): .milliseconds(3), StoreID(3): .zero]
        (health.copies.links, health.copies.leadersOutsideZone) = ([StoreID(1): links], 2)
        health.followers = [StoreID(3): StoreID(1)]
        let mark = ArchiveReport.Mark(Timestamp(rawValue: 9), age: .seconds(2))
        var (archive, protection) = (ArchiveReport(contact: mark), Protection())
        question.archive = archive
        (archive.restorable, archive.gap) = (mark, .init(.zero))
        (archive.writer.isEncrypted, archive.writer.flushSeconds) = (false, 5)
        (protection.fewestCopies, health.copies.stopping) = (0, Self.stores)
        protection.needed = [.init("zone", "a"), .init("host", "a/1"), .init("host", "a/2")]
        protection.isEncrypted = [StoreID(1): true, StoreID(2): false]
        (protection.archive, protection.backupSentAt) = (archive, WallTime(milliseconds: 7))
        protection.goal = .init(replicas: 7, possible: 5, voters: 3)
        health.copies.protection = protection
        var (inquiry, change) = (Inquiry(.log), LogChange())
        (change.level, change.slowMilliseconds) = ("debug", 0)
        (inquiry.since, inquiry.until) = (WallTime(milliseconds: 0), WallTime(milliseconds: 9))
        (inquiry.name, inquiry.includesWatches, inquiry.logChange) = ("", true, change)
        health.findings = [Finding(at: WallTime(milliseconds: 7), json: Bytes("{}".utf8))]
        let bodies: [SurveyMessage.Body] = [
            .question(.inquiry(inquiry)), .question(.inquiry(Inquiry(.requests))),
            .question(.copies(question)), .question(.leaders(among: Self.stores)), .answer(health),
            .question(.load), .question(.sizes(Self.asked + [.all, KeyRange(end: .least)])),
            .answer(nil), .answer(Survey.Answer()), .answer(Self.load(0..<7)), .answer(zeros),
            .question(.stop(.proposed)), .question(.stop(.approved)),
        ]
        for message in bodies.map({ SurveyMessage(number: .max, $0) }) {
            let again = try Schema.placement.rewritten("placement.SurveyMessage") {
                message.append(1, to: &$0)
            }
            #expect(try SurveyMessage(reading: again) == message)
        }
    }
}
