/// `martlet bench URL`: sends a workload, and prints a line per second and percentiles at the end.
///
/// Error responses are counted by status and lost responses by reason; neither is part of the
/// latencies. With `--rate`, latency is measured from the time at which a request was due, which
/// avoids coordinated omission.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import LoadGenerator
internal import Settings
internal import Terminal

struct BenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench",
        abstract: "Measure how many requests per second a node answers, and how fast.",
        discussion: """
            Sends requests for raw keys for some seconds, and prints their rate and
            latencies. --load first writes the keys that are then read. They begin with
            bench: and stay there: martlet raw delete --prefix bench: --yes deletes them.

              martlet bench http://127.0.0.1:7171 --load
              martlet bench http://127.0.0.1:7171 --workload put --connections 64
              martlet bench http://127.0.0.1:7171 --workload ycsb-a --http 2 --streams 32
              martlet bench http://127.0.0.1:7171 --workload get --rate 20000
            """)

    @Argument(help: "The server, as in http://127.0.0.1:7171.") var url: String?

    @Option(
        name: .customLong("url"), help: ArgumentHelp("The same, as an option.", valueName: "url"))
    var urlOption: String?

    @Option(help: "What the requests do: get, put, mixed, scan, batch, or ycsb-a to ycsb-f.")
    var workload = LoadMix.get

    @Option(help: "The version of HTTP: 1 or 2.") var http = 1

    @Option(help: "How many connections are open at once.") var connections = 64

    @Option(help: "How many requests are under way on each connection.")
    var streams = 1

    @Option(help: ArgumentHelp("How long to measure, as in 10s.", valueName: "time"))
    var duration = "10s"

    @Option(
        help: ArgumentHelp(
            "How long to send requests before that, without measuring.", valueName: "time"))
    var warmup = "2s"

    @Option(help: "Send this many requests per second. [as many as are answered]") var rate: Double?

    @Option(help: "How many keys there are.") var keys = 100_000

    @Option(help: "The size of a value in bytes.") var valueSize = 100

    @Option(help: "Which keys are chosen: uniform, zipfian or latest. [depends on the workload]")
    var distribution: Distribution?

    @Option(help: "How many entries a scan returns.") var scanLimit = Self.scanLimitDefault

    @Option(help: "How many values a batch writes.") var batchSize = Self.batchSizeDefault

    @Option(help: "The same seed gives the same requests.") var seed: UInt64 = 1

    @Flag(help: "Write all keys first.") var load = false

    @Option(help: "What is at the URL: martlet, etcd, webdis, or file (GET of the URL itself).")
    var target = LoadTarget.martlet

    @OptionGroup var token: TokenFileOptions
    @OptionGroup var trusted: TrustOptions

    @Flag(help: "Accept any certificate of the node.") var insecure = false

    @Flag(help: "Print the result as JSON.") var json = false

    private static let (scanLimitDefault, batchSizeDefault) = (1000, 100)

    func validate() throws {
        func demand(_ condition: Bool, _ message: String) throws {
            if !condition { throw ValidationError(message) }
        }
        try demand(
            (url == nil) != (urlOption == nil) && (target == .file || !place.contains(",")),
            "Give the server once, as in http://127.0.0.1:7171.")
        try demand(http == 1 || http == 2, "--http is 1 or 2.")
        try demand((1...20_000).contains(connections), "--connections is 1 to 20000.")
        try demand((1...10_000).contains(streams), "--streams is 1 to 10000.")
        try demand(
            connections * streams <= 1_000_000, "--connections times --streams is over 1000000.")
        try demand(rate.map { $0 > 0 && $0 <= 10_000_000 } ?? true, "--rate is over 0.")
        try demand((1...1_000_000_000).contains(keys), "--keys is 1 to 1000000000.")
        try demand(
            (0...Limits.valueBytes).contains(valueSize),
            "--value-size is 0 to \(Limits.valueBytes).")
        try demand(
            (1...Limits.entriesPerPage).contains(scanLimit),
            "--scan-limit is 1 to \(Limits.entriesPerPage).")
        try demand(
            (1...Limits.operationsPerBatch).contains(batchSize),
            "--batch-size is 1 to \(Limits.operationsPerBatch).")
    }

    private var place: String { url ?? urlOption ?? "" }

    func run() async throws {
        let plan = try makePlan()
        try checkOptions(at: plan.origin)
        writeLine(headline(plan), to: STDERR_FILENO)
        let report: LoadOutcome
        do throws(LoadError) {
            report = try await LoadRun.run(plan) { progress in
                writeLine(BenchText.line(progress), to: STDERR_FILENO)
            }
        } catch {
            throw failure(error)
        }
        // A run without a successful request, or with missing keys, is not a measurement.
        let missing = missingKeys(report.record)
        let status = report.record.completed == 0 || missing != nil ? ExitStatus.no : .success
        let text = json ? BenchText.json(plan, report) : BenchText.table(report)
        emit(Bytes(text.utf8), before: status)
        if let missing { CommandSupport.report(missing, format: .text) }
        if status != .success { throw CommandFailure(status) }
    }

    /// A read of a missing key does less work than one that returns a value.
    private func missingKeys(_ record: LoadRecord) -> Diagnosis? {
        guard target == .martlet, let missed = record.statuses[404], missed > 0 else { return nil }
        let share = record.completed == 0 ? "none" : "not all"
        return Diagnosis(
            .error, "keys_missing",
            "the store holds \(share) of the \(keys) keys that it reads: "
                + "\(missed) answers are 404",
            advice: adviceToLoad)
    }

    private var adviceToLoad: String {
        let words = ProgramArguments.words.map(shellQuoted).joined(separator: " ")
        return load ? "--keys \(keys)   # as many as were loaded" : "martlet \(words) --load"
    }

    private func checkOptions(at origin: Origin) throws(CommandFailure) {
        try refuseIgnored(
            [
                "--scan-limit": scanLimit != Self.scanLimitDefault && workload != .scan,
                "--batch-size": batchSize != Self.batchSizeDefault && workload != .batch,
            ], "on this --workload")
        trusted.warnIfUnused(at: [origin])
        if origin.scheme == .https {
            try refuseIgnored(["--tls-ca": trusted.tlsCa != nil && insecure], "with --insecure")
        } else {
            warnOfIgnored(["--insecure": insecure], "on an address without TLS")
        }
    }

    private func makePlan() throws(CommandFailure) -> LoadPlan {
        try ClientFile.requireReadable()
        var plan: LoadPlan
        do throws(ClientError) {
            let (origin, path) = try Origin.parse(place)
            // The path of a file is no base of other paths.
            let server = place.contains("://") ? "\(origin)" : origin.authority
            plan = LoadPlan(origin: try trusted.origins(in: target == .file ? server : place)[0])
            plan.path = path
        } catch {
            throw CommandFailure(
                .usage, "invalid_url", "\(error)", advice: "martlet bench \(trusted.exampleURL)")
        }
        plan.options.version = http == 2 ? .http2 : .http1
        if !insecure { try trusted.check() }
        plan.options.trust = insecure ? .anyone : trusted.trust
        // Another kind of server gets a token only if the option itself names it.
        if target == .martlet || token.tokenFile != nil {
            plan.options.authorization = try token.authorization()
        }
        plan.target = target
        plan.workload = workload
        plan.distribution = distribution
        plan.connections = connections
        plan.streams = streams
        plan.duration = try time(duration, "--duration")
        plan.warmup = try time(warmup, "--warmup")
        plan.rate = rate
        plan.keys = keys
        plan.valueSize = valueSize
        plan.scanEntries = scanLimit
        plan.batchEntries = batchSize
        plan.seed = seed
        plan.loadsKeys = load
        return plan
    }

    private func time(_ text: String, _ option: String) throws(CommandFailure) -> Duration {
        guard let span = TimeSpan(text) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "invalid_time", "\(option) is \"\(TextTable.printable(text))\"",
                    advice: "\(option) 10s"), .usage)
        }
        return span.duration
    }

    private func headline(_ plan: LoadPlan) -> String {
        let pace = plan.rate.map { "open loop at \(BenchText.whole($0))/s" } ?? "closed loop"
        let distribution = plan.distribution ?? plan.workload.distributionDefault
        let kind = target == .martlet ? "raw keys" : "keys"
        return "\(plan.origin) \(plan.workload.rawValue): HTTP/\(http == 2 ? "2" : "1.1"), "
            + "\(plan.connections) connections × \(plan.streams), \(plan.keys) \(kind) "
            + "\(distribution.rawValue), \(plan.valueSize) bytes, \(pace), seed \(plan.seed)"
    }

    private func failure(_ error: LoadError) -> CommandFailure {
        switch error {
        case .unreachable(let reason):
            let status: ExitStatus =
                if case .certificateRejected = reason { .notAllowed } else { .unreachable }
            return CommandFailure(
                Diagnosis(.error, "unreachable", "\(reason)", advice: "curl -v \(place)"), status)
        case .unsupported(let target, let kind):
            return CommandFailure(
                Diagnosis(
                    .error, "unsupported", "\(target.rawValue) has no \(kind.name)",
                    advice: "--workload get"), .usage)
        case .keysMissing:
            return CommandFailure(
                Diagnosis(
                    .error, "keys_missing", "none of the \(keys) keys exists",
                    advice: adviceToLoad), .no)
        case .loadFailed(let reason):
            return CommandFailure(
                Diagnosis(
                    .error, "load_failed", "the keys could not be written: \(reason)",
                    advice: "curl -v -X PUT -d x \(place)/v1/raw/kv/bench:0000000000"), .fault)
        }
    }
}

extension LoadMix: ExpressibleByArgument {}
extension Distribution: ExpressibleByArgument {}
extension LoadTarget: ExpressibleByArgument {}
