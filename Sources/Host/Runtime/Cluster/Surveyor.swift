/// Carries out the surveys of load, sizes and health, and answers those of other stores.
///
/// Their messages go from hub to hub and reach no unit, because a survey changes no data.
internal import API
internal import Base
internal import Logging
internal import NIOCore
internal import Node
internal import Peers
internal import Placement
internal import Raft
internal import Replication
internal import Telemetry

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class Surveyor: @unchecked Sendable {
    private struct Open {
        var survey: Survey
        var timer: Scheduled<Void>
        var done: @Sendable (Survey) -> Void
    }

    /// How often a connection that is opening is looked at.
    private static let connectPause = Duration.milliseconds(10)

    let reader: ClusterReader
    let restart: RestartCheck
    let scraper: Scraper
    var reach = LeaderReach()
    /// What the gateways were told last.
    var serviceProblem: String?
    /// This store counts as about to stop until then; see `approveStop`.
    var stopsUntil = Instant.origin
    private let meter: SizeMeter
    private var open: [UInt64: Open] = [:]
    /// Those that wait for the next count of copies; nil while none runs.
    private var nextCount: [@Sendable (CopyCount) -> Void]?
    private var shouldExamineFiles = false
    private var archive = ArchiveMemory()
    private var archiveEvents = ArchiveEvents()
    private var copyEvents = CopyGoalEvents()
    var peers: PeerHub { reader.peers }
    var diagnosis: NodeDiagnosis { scraper.diagnosis }

    init(_ reader: ClusterReader, meter: SizeMeter, restart: RestartCheck, scraper: Scraper) {
        self.scraper = scraper
        self.restart = restart
        self.reader = reader
        self.meter = meter
        reader.peers.surveyor = self
    }

    // MARK: Asking

    func load(keyCount: Int, _ reply: @escaping ClusterReader.Reply) throws(Problem) {
        try checkRoom()
        begin(.load, among: stores, wait: Limits.loadSurveyWait) { survey in
            let missing = survey.missing.sorted()
            reply(.success(.load(survey.sum.load, keyCount: keyCount, missing: missing)))
        }
    }

    func sizes(_ query: SizeQuery, _ reply: @escaping ClusterReader.Reply) throws(Problem) {
        let asked = reader.state == nil ? [] : stores
        try checkRoom()
        begin(.sizes(query.storedRanges), among: asked, wait: Limits.sizeSurveyWait) { survey in
            reply(.success(.sizes(survey.sum.sizes, isPartial: !survey.isComplete)))
        }
    }

    func addHealth(
        to report: StoresReport, examiningFiles: Bool = false,
        _ done: @escaping @Sendable (StoresReport) -> Void
    ) {
        countCopies(examiningFiles: examiningFiles) { [peers] copies in
            guard let core = peers.switchboard.all.first else { return }
            var report = report
            let planned = report.overview.map { ($0.toleratedFailures, $0.regionsLackingReplicas) }
            report.health = core.inspect { $0.health(by: copies, planned: planned) }
            done(report)
        }
    }

    /// Counts the copies by what their leaders see after this call. Callers share a survey.
    func countCopies(examiningFiles: Bool = false, _ done: @escaping @Sendable (CopyCount) -> Void)
    {
        if examiningFiles { shouldExamineFiles = true }
        if nextCount?.append(done) == nil { beginCount(for: [done]) }
    }

    private func beginCount(for callers: [@Sendable (CopyCount) -> Void]) {
        nextCount = []
        let failed = stores.filter { !reader.reaches($0) && peers.clients[$0]?.hasFailed != false }
        var question = CopyQuestion(absent: Set(failed))
        (question.examinesFiles, shouldExamineFiles) = (shouldExamineFiles, false)
        question.archive = archive.report(at: Clocks.monotonic())
        count(question, triesLeft: Limits.healthSurveysMax) { [self] copies in
            peers.switchboard.post(0, [.shard(.placement(.surveyed(copies)))])
            follow(copies)
            for done in callers { done(copies) }
            if let next = nextCount.take(), !next.isEmpty { beginCount(for: next) }
        }
    }

    private func count(
        _ question: CopyQuestion, triesLeft: Int, done: @escaping @Sendable (CopyCount) -> Void
    ) {
        let asked = stores.filter { !question.absent.contains($0) }
        begin(.copies(question), among: asked, wait: Limits.healthSurveyWait) { [self] in
            var copies = $0.sum.copies
            // The leaders of the previous release judge only the zones.
            copies.protection.levels = levels.filter { $0.label == FailureLevel.zone || isUpgraded }
            let next = copies.close(question, silent: $0.missing)
            guard !copies.isComplete, triesLeft > 1 else { return done(copies) }
            _ = peers.loop.schedule(at: Clocks.monotonic() + Limits.healthSurveyRetry) {
                self.count(next, triesLeft: triesLeft - 1, done: done)
            }
        }
    }

    private func follow(_ copies: CopyCount) {
        let report = copies.protection.archive
        archive.learn(report, at: Clocks.monotonic())
        guard peers.switchboard.all.first?.groupStatus?.isServing == true else { return }
        var notes = report.map { archiveEvents.follow($0) } ?? []
        if copies.isComplete, copies.weakRegions == 0 {
            notes += copyEvents.follow(copies.protection)
        }
        for note in notes {
            peers.logger.log(
                level: note.isWarning ? .warning : .notice, "\(note.text)",
                metadata: ["event": "\(note.event)"])
        }
    }

    /// The cluster records labels only once it is active. Until then all stores greet each other.
    private var levels: [FailureLevel] {
        let recorded = reader.state?.stores
        var labels: [StoreID: [String: String]] = [:]
        for store in stores {
            let reported = recorded?[store]?.labels ?? [:]
            labels[store] = reported.isEmpty ? peers.labels[store] : reported
        }
        labels[reader.own] = diagnosis.settings.labels
        let spreadBy = peers.switchboard.all.first?.inspect { $0.spreadBy } ?? []
        return FailureLevel.all(of: labels, spreadBy: spreadBy)
    }

    var isUpgraded: Bool { peers.switchboard.all.first?.inspect { $0.hasFinishedUpgrade } == true }

    var stores: [StoreID] {
        if let state = reader.state { return Array(state.stores.keys) }
        return peers.switchboard.all.first?.groupStatus?.membership.everyone.map(\.store) ?? []
    }

    func checkRoom() throws(Problem) {
        guard open.count >= Limits.surveysMax else { return }
        throw Problem(.overloaded, "Too many requests are waiting for other stores. Try again.")
    }

    func begin(
        _ question: Survey.Question, among stores: [StoreID], includingOwn: Bool = true,
        wait: Duration, done: @escaping @Sendable (Survey) -> Void
    ) {
        let (number, own) = (peers.drawOrigin(), reader.own)
        let timer = peers.loop.schedule(at: Clocks.monotonic() + wait) { self.finish(number) }
        let asked = Set(includingOwn ? stores + [own] : stores)
        open[number] = Open(survey: Survey(question, to: asked), timer: timer, done: done)
        for store in stores where store != own {
            send(SurveyMessage(number: number, .question(question)), to: store)
        }
        if includingOwn { answer(question) { self.take($0, from: own, for: number) } }
    }

    private func take(_ answer: Survey.Answer?, from store: StoreID, for number: UInt64) {
        open[number]?.survey.take(answer, from: store)
        if open[number]?.survey.isFinished == true { finish(number) }
    }

    private func finish(_ number: UInt64) {
        guard let ended = open.removeValue(forKey: number) else { return }
        ended.timer.cancel()
        ended.done(ended.survey)
    }

    // MARK: Answering

    func receive(_ message: SurveyMessage, from store: StoreID) {
        switch message.body {
        case .answer(let answer): take(answer, from: store, for: message.number)
        case .question(let question):
            answer(question) {
                self.send(SurveyMessage(number: message.number, .answer($0)), to: store)
            }
        }
    }

    private func answer(
        _ question: Survey.Question, done: @escaping @Sendable (Survey.Answer?) -> Void
    ) {
        guard let first = peers.switchboard.all.first else { return done(nil) }
        let cores = peers.switchboard.all[...]
        switch question {
        case .load: collect(question, from: cores, into: .init(), done: done)
        case .inquiry(let inquiry): answer(inquiry, done: done)
        case .leaders(let stores): done(leaders(among: stores, on: first))
        case .sizes(let ranges): measure(ranges, on: first, done: done)
        case .stop(let notice):
            note(notice)
            done(Survey.Answer())
        case .copies(var asked):
            archive.learn(asked.archive, at: Clocks.monotonic())
            asked.levels = levels
            let count: RestartCheck.Caller = { [self, asked] in
                collect(.copies(asked), from: cores, into: condition(on: first), done: done)
            }
            if asked.examinesFiles { restart.examine(then: count) } else { count() }
        }
    }

    /// What this store reports about itself. `checkReach` keeps trying the links.
    private func condition(on first: Core) -> Survey.Answer {
        var answer = Survey.Answer()
        answer.copies.restartProblems[reader.own] = restart.problem
        answer.copies.protection.isEncrypted[reader.own] = diagnosis.info.encryptionKeyID != nil
        answer.copies.protection.archive = archive.report(at: Clocks.monotonic())
        if scraper.workers.writeWait >= DiskEvents.stopNotice {
            answer.copies.stopped = [reader.own]
        }
        if Clocks.monotonic() < stopsUntil { answer.copies.stopping = [reader.own] }
        answer.copies.links[reader.own] = first.inspect {
            $0.linkReport(with: peers.shownRoundTrips)
        }
        for store in first.inspect({ $0.neighbours }) where peers.clients[store]?.isBroken == true {
            answer.copies.brokenLinks.insert(StoreLink(reader.own, store))
        }
        return answer
    }

    private func measure(
        _ ranges: [KeyRange], on first: Core, done: @escaping @Sendable (Survey.Answer?) -> Void
    ) {
        let isAlone = reader.state == nil
        meter.measure(ranges, in: first.inspect { $0.spansToMeasure(isAlone: isAlone) }, done: done)
    }

    private func collect(
        _ question: Survey.Question, from cores: ArraySlice<Core>, into sum: Survey.Answer,
        done: @escaping @Sendable (Survey.Answer?) -> Void
    ) {
        guard let core = cores.first else { return peers.later { _ in done(sum) } }
        core.inspectLater { shard in
            var sum = sum
            if case .copies(let asked) = question {
                guard let copies = shard.countCopies(asked, at: Clocks.monotonic()) else {
                    return self.peers.later { _ in done(nil) }
                }
                sum.copies.add(copies)
                sum.copies.protection.add(core.units.gateway.protection(at: Clocks.monotonic()))
            } else {
                sum.load.add(shard.load(at: Clocks.monotonic()))
                sum.load.add(core.units.gateway.load(at: Clocks.monotonic()))
            }
            self.collect(question, from: cores.dropFirst(), into: sum, done: done)
        }
    }

    // MARK: Sending

    /// Gives the connection a moment to open, because stores without a common region have none.
    private func send(_ message: SurveyMessage, to store: StoreID, since start: Instant? = nil) {
        let now = Clocks.monotonic()
        let start = start ?? now
        if let client = peers.client(for: store) {
            client.use(until: now)
            client.want()
            if !client.isOpen, now < start + Limits.surveyConnectWait {
                _ = peers.loop.schedule(at: now + Self.connectPause) {
                    self.send(message, to: store, since: start)
                }
                return
            }
            if client.send(.survey(message)) { return }
        }
        if case .question = message.body { take(nil, from: store, for: message.number) }
    }
}
