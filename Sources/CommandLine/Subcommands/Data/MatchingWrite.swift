/// Deletes or patches the rows that match a condition, in steps that follow `next`.
///
/// Each step is a transaction with an `Idempotency-Key` of its own. A failure names the position of
/// its step, because a run from the start would apply a patch such as an increment twice.
internal import API
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import JSONBytes
internal import MartletClient
internal import QueryEngine
internal import QuerySyntax
internal import Settings
internal import Terminal

struct MatchingWrite {
    /// The raw value is the name in a request.
    enum Operation: String {
        case delete, merge, patch

        fileprivate var participle: String { self == .delete ? "removed" : "patched" }
    }

    /// Maximum number of rows that a step changes. Other writers of the range wait for it.
    private static let rowsPerStep = 1_000

    /// The part of the help that both commands share.
    static let help = """
        It prints their number. Each step of up to \(rowsPerStep) rows is atomic, and a failure
        says how to go on. Count with --dry-run first, because a misspelt column reads
        as NULL in every row.
        """

    private let options: MatchingOptions
    private let reader: QueryReader
    /// The keys that this run examines.
    private let range: KeyRange
    /// The option with which an undo names these keys; nil if it cannot.
    private let undoOption: String?
    private var server: NodeClient { reader.server }

    /// - Parameter options: have passed `check`.
    init(
        _ options: MatchingOptions, prefix: String?, form: TextForm, json: Bool,
        at server: NodeClient
    ) throws(CommandFailure) {
        var range = try Self.range(options, prefix: prefix, form: form)
        let reader = QueryReader(
            server: server, prefix: prefix, start: options.start, end: options.end, form: form,
            json: json)
        if let start = options.resume?.start {
            guard range.contains(start) else {
                throw CommandFailure(
                    .usage, "invalid_range", "the position of --resume is outside the range",
                    advice: "the same with the range of the run that has failed")
            }
            range.start = start
        }
        (self.options, self.reader, self.range) = (options, reader, range)
        undoOption = options.resume == nil ? prefix.map { form.option("--prefix", $0) } : nil
    }

    private static func range(_ options: MatchingOptions, prefix: String?, form: TextForm)
        throws(CommandFailure) -> KeyRange
    {
        if let prefix { return KeyRange(prefix: Key(try form.key(prefix).bytes)) }
        let range = KeyRange(
            start: Key(try form.key(options.start ?? "").bytes),
            end: Key(try form.key(options.end ?? "").bytes))
        guard range.isEmpty else { return range }
        throw CommandFailure(
            .usage, "invalid_range", "--end does not follow --start, so the range has no key",
            advice: "the same with a greater --end   # the range excludes that key")
    }

    /// The dry run.
    func count(_ operation: Operation) async throws {
        var (count, reader) = (0, reader)
        let text = try await query()
        if options.resume != nil { reader.remainder = range }
        let missing = try await reader.readPages(of: text, at: nil, limit: nil) { _, page in
            for row in page.rows {
                guard let cell = row.first, let rows = UInt64(decimal: cell ?? []) else {
                    throw server.unreadable("count")
                }
                count += Int(rows)
            }
        }
        reader.warn(ofMissing: missing)
        show(count, "would be \(operation.participle)", isDryRun: true, version: nil)
    }

    /// - Parameters:
    ///   - value: the patch.
    ///   - name: the user's name for the run, from which those of the steps follow.
    func run(_ operation: Operation, value: Bytes? = nil, name: String? = nil) async throws {
        let matching = try await query().matchingOfTransaction
        var position =
            options.resume
            ?? StepPosition(run: name ?? KeyedWrite.newName(), number: 0, start: range.start)
        var (count, firstVersion, version) = (0, UInt64?.none, String?.none)
        var progress = ProgressLine(isWanted: !reader.json)
        defer { progress.clear() }
        while true {
            let step: Step
            do throws(CommandFailure) {
                step = try await send(operation, value, matching, at: &position)
            } catch {
                let done = "\(counted(count)) \(operation.participle)"
                throw explained(error, at: position, done: done)
            }
            (count, version) = (count + step.count, step.version)
            if step.count > 0 { firstVersion = firstVersion ?? UInt64(step.version) }
            guard let next = step.next else { break }
            (position.number, position.start) = (position.number + 1, next)
            progress.show("\(counted(count)) \(operation.participle)")
        }
        progress.clear()
        show(count, operation.participle, isDryRun: false, version: version)
        guard !reader.json, let undoOption, let firstVersion, firstVersion > 0 else { return }
        let undo = server.keyCommand(
            "undo --to \(firstVersion - 1) \(undoOption)",
            because: "takes back this, and all other writes there since")
        writeLine("     undo: \(undo)", to: STDERR_FILENO)
    }

    /// The conditions, if the range may be changed. A dry run fails where the write would.
    private func query() async throws -> QueryText {
        try await SQLTables(at: server).refuseSeparation(
            ofRowsIn: range, advice: "use UPDATE or DELETE in PostgreSQL")
        return try await reader.resolvingSpaces(in: options.query(), at: nil)
    }

    /// The JSON has the form of a response of `delete-range`.
    private func show(_ count: Int, _ verb: String, isDryRun: Bool, version: String?) {
        guard reader.json else { return printLine("\(counted(count)) \(verb)") }
        var answer = JSONObject()
        answer.add("count", count)
        answer.add("dry_run", isDryRun)
        if let version { answer.add("version", version) }
        printLine(answer.text)
    }

    private struct Step {
        let count: Int
        let version: String
        /// Where the next step begins; nil after the last.
        let next: Key?
    }

    /// - Parameter position: gets a new name if the cluster has recorded a failure under its own.
    private func send(
        _ operation: Operation, _ value: Bytes?, _ matching: Bytes, at position: inout StepPosition
    ) async throws(CommandFailure) -> Step {
        var fields = JSONObject()
        func add(_ name: String, _ bytes: Bytes?) {
            if let bytes { fields.add(name, String(decoding: Base64.encode(bytes), as: UTF8.self)) }
        }
        fields.add("op", operation.rawValue)
        add("start_base64", position.start.bytes)
        add("end_base64", range.end?.bytes)
        fields.addRaw("matching", String(decoding: matching, as: UTF8.self))
        add("value_base64", value)
        fields.add("limit", Self.rowsPerStep)
        var body = JSONObject()
        body.add("then", [fields])
        let request = ClientRequest(
            "POST", server.target("txn"),
            headers: [ClientHeader("content-type", "application/json")],
            body: Bytes(body.text.utf8), timeout: server.timeout)
        let response = try await RepeatedWrite(request, at: server, name: position.idempotencyKey)
            .send()
        guard (200..<300).contains(response.status) else {
            if KeyedWrite.isOutcome(response) { position.number += 1 }
            throw failure(for: response)
        }
        let answer = try server.answer(response.body)
        guard let result = answer.objects("results").first, let count = result.number("count"),
            let version = answer.text("version")
        else { throw server.unreadable("count") }
        let next = result.object("next").map { Key($0.bytes("start") ?? []) }
        // A position that does not advance would repeat a patch without end.
        if let next, next <= position.start { throw server.unreadable("later position") }
        return Step(count: Int(count), version: version, next: next)
    }

    private func failure(for response: ClientResponse) -> CommandFailure {
        let problem = ServerProblem(response)
        // The usual advice for these is about one key.
        let advice: String? =
            switch ProblemCode(rawValue: problem.code ?? "") {
            case .invalidArgument: "correct the conditions or the patch"
            case .typeMismatch where problem.member("index") == nil:
                "correct that row or the type; or add --invalid-null, which reads it as NULL"
            case .patchFailed, .notJSON: "correct that row, or exclude it with a condition"
            default: nil
            }
        var failure = problem.failure(of: server, changes: .key, advice: advice, json: false)
        let key = problem.member("key") ?? problem.member("key_base64").map { "\($0) in base64" }
        if let key, problem.member("index") == nil, problem.detail?.contains(key) != true {
            failure.diagnosis?.fact += " The key is \(TextTable.printable(key))."
        }
        return failure
    }

    /// Adds what has been done and how to go on, unless no step can have taken effect.
    private func explained(_ cause: CommandFailure, at position: StepPosition, done: String)
        -> CommandFailure
    {
        let isUnknown = cause.status == .outcomeUnknown
        guard isUnknown || options.resume != nil || position.start != range.start,
            let diagnosis = cause.diagnosis
        else { return cause }
        var failure = cause
        failure.diagnosis?.fact = "\(done), then: \(diagnosis.fact)"
        let resume = "the same with --resume \(shellQuoted(position.text))"
        let isTemporary = isUnknown || [.tryAgain, .unreachable].contains(cause.status)
        let reason =
            if isUnknown {
                "within 24 hours, the last step then takes effect once"
            } else if !isTemporary, let advice = diagnosis.advice {
                "goes on; first: \(advice)"
            } else {
                "goes on"
            }
        failure.diagnosis?.advice = "\(resume)   # \(reason)"
        return failure
    }
}
