/// The options of `kv delete` and `kv patch` for a write by a condition.
///
/// They are stricter than those of `kv query`, where an absent or empty bound means no bound. Here
/// an unset variable of the shell must not widen the write.
internal import ArgumentParser
internal import Base
internal import QueryEngine
internal import QuerySyntax

struct MatchingOptions: RowOptions {
    @Option(
        help: ArgumentHelp(
            "With a condition and --end, in place of --prefix: begin with this key.",
            valueName: "key"))
    var start: String?
    @Option(help: ArgumentHelp("With --start: end before this key.", valueName: "key"))
    var end: String?

    @OptionGroup var filter: FilterOptions

    @Option(
        help: ArgumentHelp(
            "Go on after a failure, from the position that its message names.",
            valueName: "position"),
        transform: StepPosition.init(option:))
    var resume: StepPosition?

    var given: MatchingOptions? {
        let hasFilter = filter.hasCondition || !filter.columns.isEmpty || filter.invalidNull
        return hasFilter || start != nil || end != nil || resume != nil ? self : nil
    }

    /// The query that counts the rows.
    func query() throws -> QueryText {
        try filter.query { $0.add(aggregates: Bytes("count".utf8)) }.text
    }

    /// - Parameter forOneKey: the command's options that need a key, and whether each is given.
    func check(
        prefix: String?, hasKey: Bool, isConfirmed: Bool, forOneKey: KeyValuePairs<String, Bool>
    ) throws {
        guard filter.hasCondition else {
            throw ValidationError(
                "These options need a condition. Add --where or --where-any, as in "
                    + "--where state:text.eq.done.")
        }
        let bounds = [prefix, start, end]
        let isComplete = prefix == nil ? start != nil && end != nil : start == nil && end == nil
        guard !hasKey, isComplete else {
            throw ValidationError(
                "A condition needs either --prefix, or both --start and --end, and no key.")
        }
        if bounds.contains("") {
            throw ValidationError(
                "--prefix, --start and --end have at least one byte. A variable of the shell may "
                    + "be empty.")
        }
        if let option = forOneKey.first(where: \.value)?.key {
            throw ValidationError("\(option) goes with one key, and not with a condition.")
        }
        _ = try query()
        guard isConfirmed else {
            throw ValidationError("A write by a condition needs --yes, or --dry-run to count.")
        }
    }
}

/// Where a step of a write by a condition begins, and its name.
///
/// A run that resumes sends the same bytes under the same name, so a step whose outcome was unknown
/// takes effect once.
struct StepPosition {
    /// The name that all steps share.
    let run: String
    var number: UInt32
    var start: Key

    /// Its length is the same for all steps, so a name that is too long fails before any write.
    var idempotencyKey: String {
        let digits = String(number)
        let zeros = String(repeating: "0", count: String(UInt32.max).count - digits.count)
        return "\(run)-step-\(zeros)\(digits)"
    }

    /// The value of `--resume`.
    var text: String {
        "\(number).\(String(decoding: Base64.encodeForURL(start.bytes), as: UTF8.self)).\(run)"
    }
}

extension StepPosition {
    init(option text: String) throws {
        guard let parts = text.wholeMatch(of: /([0-9]{1,9})\.([^.]+)\.([!-~]+)/),
            let number = UInt32(parts.1),
            // Invalid base64 gets the same advice as any other mistake in a position.
            let start = try? Base64.decode(Bytes(parts.2.utf8))
        else { throw ValidationError("Copy the position from the message of the failed run.") }
        self.init(run: String(parts.3), number: number, start: Key(start))
    }
}
