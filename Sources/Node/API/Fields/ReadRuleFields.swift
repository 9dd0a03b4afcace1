/// Reads `consistency`, `max_staleness_seconds`, `replica`, `min_version` and `timeout_ms`, which
/// select the replica, the age of its data and the deadline.
internal import Base
internal import Commands

extension Fields {
    private enum Consistency: String, CaseIterable {
        case linearizable, stale, eventual
    }

    /// Supported for reads only.
    static let ruleNames = FieldNames(.consistency, .stalenessMax, .replica, .versionMin)

    /// Returns nil if there is none of these fields.
    func readRule() throws(Problem) -> ReadRule? {
        guard !names.isDisjoint(with: Self.ruleNames) else { return nil }
        let consistency = try choice(
            .consistency, among: Consistency.allCases.map { ($0.rawValue, $0) })
        let isStale = consistency == .stale
        let seconds = try integer(.stalenessMax, in: 1...Limits.stalenessSecondsMax)
        guard isStale || seconds == nil else {
            throw mistake(.invalidArgument, .stalenessMax, "Goes with consistency=stale only.")
        }
        let version = try integer(.versionMin, in: 0...UInt64.max)
        // A stale read can use the nearest replica.
        let replica: ReadRule.Replica? = try choice(
            .replica, among: [("leader", .leader), ("follower", .follower), ("any", .any)])
        let bound = UInt32(clamping: (seconds ?? Limits.stalenessSecondsDefault) * 1_000)
        let age = isStale ? bound : consistency == .eventual ? ReadRule.anyAge : nil
        return ReadRule(
            replica: replica ?? (age == nil ? .leader : .any), ageMillisecondsMax: age,
            minVersion: version ?? 0)
    }

    func timeout() throws(Problem) -> Duration? {
        guard names.contains(.timeout) else { return nil }
        let longest = Limits.requestTimeoutMax.wholeNanoseconds / 1_000_000
        return try integer(.timeout, in: 1...longest).map { .milliseconds(Int64($0)) }
    }

    /// Returns the meaning of the word in the field; nil if the field is absent.
    private func choice<Meaning>(
        _ name: FieldName, among words: [(word: String, meaning: Meaning)]
    ) throws(Problem) -> Meaning? {
        let given = try text(name) { text in
            words.first { $0.word.utf8.elementsEqual(text) }?.meaning
        }
        guard let given else { return nil }
        guard let meaning = given else {
            let known = words.map(\.word).joined(separator: ", ")
            throw mistake(.invalidArgument, name, "Must be one of \(known).")
        }
        return meaning
    }
}

extension Route {
    /// Parameters that clients often send to the wrong method, or that belong in a header field.
    /// They are refused with an explanation.
    func misplacedParameters(beside allowed: FieldNames) -> FieldNames {
        if self == .query { return FieldNames(.transaction) }
        if kind != .raw || allowed.isSuperset(of: Fields.ruleNames) { return [] }
        return self == .rawValue
            ? Fields.ruleNames.union(FieldNames(.ifEntityTag, .ifAbsent)) : Fields.ruleNames
    }
}

extension Fields {
    /// Refuses a known parameter in the wrong place and explains where it belongs.
    func refuse(_ misplaced: FieldNames) throws(Problem) {
        guard let name = names.intersection(misplaced).names.first else { return }
        let reason =
            switch name {
            case .ifEntityTag: "The condition on a value is a header field: If-Match."
            case .ifAbsent: "The condition on a value is a header field: If-None-Match: *."
            case .transaction:
                "A query cannot be a step of an open transaction. Lock one key that all writers of "
                    + "its rows lock, and send it without txn. Or use matching in POST /v1/txn."
            default: "Supported for reads only, because the leader executes all writes."
            }
        throw mistake(.unknownParameter, name, reason)
    }
}

extension CommandRequest {
    /// Refuses the options in a batch with writes: the leader executes writes, and the reads of the
    /// batch have to see them.
    func checkTakesRule(_ fields: Fields) throws(Problem) {
        guard commands.contains(where: \.isWrite),
            let name = fields.names.intersection(Fields.ruleNames).names.first
        else { return }
        throw fields.mistake(
            .invalidArgument, name,
            "Supported for reads only; this batch contains a write, which the leader executes.")
    }
}
