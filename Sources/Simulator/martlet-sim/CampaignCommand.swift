/// `martlet-sim campaign`: runs worlds of every kind on all cores, and lists the bad ones.
///
/// Each world has its own process, because a broken invariant ends it.
internal import ArgumentParser
internal import Glibc
internal import Simulation

struct CampaignCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "campaign",
        abstract: "Run worlds of every kind in turns; exit 1 if one of them is bad.")

    /// A world that computes for longer is stuck. The slowest, a sweep, needs half a minute.
    private static let processorSecondsMax: rlim_t = 900
    /// The lines of a bad world's report that name its violations; the replay prints the rest.
    private static let reportLines = 8

    @Option(help: "Run new seeds for this long; by default the fixed seeds.")
    var minutes: UInt16?
    @Option(help: "With --minutes: the first seed; by default it follows from the clock.")
    var seed: UInt64?
    @Option(help: "Only the kinds whose arguments contain this text, such as merges.")
    var only: String?
    @Option(help: "At most so many of the fixed seeds of each kind.") var atMost: UInt64?
    @OptionGroup var jobs: JobOptions

    private var kinds: [WorldKind] {
        WorldKind.all.filter { kind in only.map { kind.arguments.contains($0) } ?? true }
            .map { WorldKind($0.arguments, fixedSeeds: min($0.fixedSeeds, atMost ?? .max)) }
    }

    func validate() throws {
        guard minutes != nil || seed == nil else { throw ValidationError("--seed needs --minutes") }
        guard atMost != 0, minutes == nil || atMost == nil else {
            throw ValidationError("--at-most is at least 1, and excludes --minutes")
        }
        guard !kinds.isEmpty else {
            throw ValidationError("no kind matches --only; WorldKind.swift lists the kinds")
        }
    }

    func run() throws {
        let first = seed ?? UInt64(time(nil)) * 1_000
        if minutes != nil { print("the first seed is \(first)") }
        var campaign = Campaign(
            kinds, seeds: minutes.map { .from(first, for: .seconds(60 * Int($0))) } ?? .fixed)
        var running: [pid_t: (turn: Campaign.Turn, child: SimProcess)] = [:]
        let start = ContinuousClock.now
        try SimProcess.limitProcessorTime(seconds: Self.processorSecondsMax)
        while true {
            flushStandardOutput()
            while running.count < jobs.count, let turn = campaign.next(after: .now - start) {
                let child = try SimProcess(turn.arguments.split(separator: " ").map(String.init))
                running[child.pid] = (turn, child)
            }
            guard !running.isEmpty else { break }
            let before = ProcessorTime.ofChildren
            let (pid, status) = try SimProcess.waitForAny()
            guard let (turn, child) = running.removeValue(forKey: pid) else { continue }
            campaign.finish(turn, after: ProcessorTime.ofChildren - before, isGood: status == 0)
            guard status != 0 else { continue }
            let cause = status == nil ? " (a broken invariant, or no end)" : ""
            print("BAD martlet-sim \(turn.arguments)\(cause)")
            for line in child.output.split(separator: "\n").prefix(Self.reportLines) { print(line) }
        }
        for line in campaign.summary { print(line) }
        if !campaign.bad.isEmpty { throw ExitCode(1) }
    }
}

struct JobOptions: ParsableArguments {
    @Option(help: "How many processes run at once; by default one for each core.") var jobs: Int?

    var count: Int { jobs ?? max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))) }

    func validate() throws {
        guard count > 0 else { throw ValidationError("--jobs is at least 1") }
    }
}
