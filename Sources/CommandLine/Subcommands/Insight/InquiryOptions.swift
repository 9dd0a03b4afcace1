/// The options of the commands that list the requests or the events of all stores.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Placement
internal import Settings
internal import Terminal

struct InquiryOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Ask only this store. [all]", valueName: "id"))
    var store: UInt32?

    @Option(help: ArgumentHelp("The most entries to list, up to 1000. [100]", valueName: "n"))
    var limit: Int?

    @Option(
        help: ArgumentHelp(
            "The earliest time, as in 12h or 2026-12-24T18:00:00Z.", valueName: "time"),
        transform: Self.time)
    var since: WallTime?

    @Option(help: ArgumentHelp("The latest time.", valueName: "time"), transform: Self.time)
    var until: WallTime?

    func validate() throws {
        if let limit, !(1...Limits.findingsMax).contains(limit) {
            throw ValidationError("--limit must be from 1 to \(Limits.findingsMax).")
        }
        if let since, let until, until < since {
            throw ValidationError("--until is earlier than --since. Swap them.")
        }
    }

    /// The query of the request with its `?`, or an empty string.
    func query(_ others: [String: String?] = [:]) -> String {
        let own = [
            "store": store.map { "\($0)" }, "limit": limit.map { "\($0)" }, "since": since?.text,
            "until": until?.text,
        ]
        let pairs = own.merging(others) { $1 }.compactMap { name, value in
            value.map { "\(name)=\(percentEncoded($0))" }
        }
        return pairs.isEmpty ? "" : "?" + pairs.sorted().joined(separator: "&")
    }

    /// Says how to continue a list that the default limit has cut.
    func warnIfCut(count: Int, oldest: String?) {
        guard limit == nil, count == Limits.findingsDefault, let oldest else { return }
        report(
            Diagnosis(
                .warning, "list_cut", "only the newest \(count) are listed",
                advice:
                    "add --limit \(Limits.findingsMax), or --until \(TextTable.printable(oldest))"),
            format: .text)
    }

    /// An age counts from the local clock, because the cluster's clock needs a majority.
    private static func time(_ text: String) throws -> WallTime {
        switch try Moment(option: text) {
        case .age(let seconds): WallTime.current.subtracting(seconds: UInt64(seconds))
        case .time(let time): time
        case .version(let version): Moment.time(ofVersion: version)
        }
    }
}

extension NodeClient {
    /// Fails a command that has printed a partial result, so that no script takes it for the whole.
    /// The message goes to standard error also with `--json`, whose document is complete.
    func incomplete(_ code: String, _ fact: String) -> CommandFailure {
        let advice = command("stores", because: "if all are up, repeat the command")
        report(Diagnosis(.error, code, TextTable.printable(fact), advice: advice), format: .text)
        return CommandFailure(.tryAgain)
    }

    /// Fails after a result that lacks the parts of these stores.
    func requireAnswers(of missing: [String]) throws(CommandFailure) {
        guard !missing.isEmpty else { return }
        let stores = (missing.count == 1 ? "store " : "stores ") + missing.joined(separator: ", ")
        throw incomplete("stores_missing", "\(stores) did not answer")
    }

    /// Prints a response to which every store contributes, as a document or with `printTable`.
    func show(
        _ body: Bytes, _ output: OutputOptions, printTable: (AnswerObject) -> Void
    ) throws(CommandFailure) {
        let answer = try AnswerObject(body, of: origin)
        if output.isDocument { try output.emitDocument(body) } else { printTable(answer) }
        try requireAnswers(of: answer.texts("missing_stores"))
    }
}
