/// The consistency options of versioned reads: which of them a replica may serve, and what the
/// response says about its state.
internal import Base
package import Commands
internal import Transactions

extension CommandRequest {
    /// Takes the options of a request of the versioned space.
    // Hot path: every such request, as far as the first guard.
    mutating func takeReplicaOptions(_ fields: Fields) throws(Problem) {
        guard var rule = try fields.readRule() else { return }
        try checkTakesRule(fields)
        guard let read = transaction, !isBatch || read.asOf != .latest else {
            throw fields.mistake(
                .invalidArgument, .at,
                "Required for a batch with replica. GET /v1/version returns a version.")
        }
        (rule.minTimestamp, rule.minVersion) = (Timestamp(rawValue: rule.minVersion), 0)
        if read.asOf != .latest {
            guard fields.names.isDisjoint(with: FieldNames(.versionMin)) || isScanWithCursor else {
                throw fields.mistake(.invalidArgument, .versionMin, "Give at or min_version.")
            }
            // The state at a version has no age.
            (rule.ageMillisecondsMax, rule.minTimestamp) = (ReadRule.anyAge, .zero)
        }
        guard rule.ageMillisecondsMax != nil || rule.replica != .follower else {
            throw fields.mistake(
                .invalidArgument, .replica,
                "In /v1/kv a follower cannot know the newest state. Add consistency=stale, or at.")
        }
        if rule.ageMillisecondsMax == nil { rule.replica = .leader }
        if rule.replica == .leader { commands = commands.map(\.withTimestamp) }
        self.rule = rule
    }

    /// Applies `at` to every operation of a batch.
    mutating func readBatch(at asOf: Transaction.AsOf, _ fields: Fields) throws(Problem) {
        guard asOf != .latest else { return }
        guard commands.allSatisfy(\.suitsReplica) else {
            throw fields.mistake(
                .invalidArgument, .at, "A batch at a version may only get, scan and count.")
        }
        commands = commands.map { command in
            guard case .transaction(var read) = command else { return command }
            read.asOf = asOf
            return .transaction(read)
        }
    }

    /// No leader holds the version of a scan that a replica has begun, so its cursor leads back to
    /// the replicas.
    mutating func keepScanOnReplicas(_ fields: Fields) {
        guard var cursor else { return }
        if cursor.isOfReplicas, !fields.names.contains(.replica), transaction?.asOf != .latest {
            rule = .atVersion
        }
        cursor.isOfReplicas = ruleOfReplicas != nil
        switch answer.lane {
        case .versioned(.page): answer.lane = .versioned(.page(cursor))
        case .versioned(.lines): answer.lane = .versioned(.lines(cursor))
        default: answer.lane = .versioned(.stream(cursor))
        }
    }

    /// The option that replicas get. A leader reads versioned keys without one.
    // Hot path: every request for keys.
    package var ruleOfReplicas: ReadRule? {
        rule?.replica == .leader && transaction != nil ? nil : rule
    }

    /// The option with which the replicas get a read that has found no leader; nil if they do not.
    package var ruleOfLastResort: ReadRule? {
        guard let read = transaction, rule != nil || read.asOf != .latest,
            rule?.replica != .leader, commands.allSatisfy(\.suitsReplica)
        else { return nil }
        var rule = rule ?? .atVersion
        rule.isLastResort = true
        return rule
    }

    var cursor: ScanCursor? {
        switch answer.lane {
        case .versioned(.page(let cursor)), .versioned(.lines(let cursor)),
            .versioned(.stream(let cursor)):
            cursor
        default: nil
        }
    }

    private var isBatch: Bool { answer.lane == .versioned(.batch) }
    private var isScanWithCursor: Bool { cursor?.version != nil }
}

extension Command {
    fileprivate var suitsReplica: Bool {
        if case .transaction(let read) = self { read.suitsReplica } else { false }
    }

    /// The read for a leader: the response to a read with an option names its version.
    package var withTimestamp: Command {
        guard case .transaction(var read) = self else { return self }
        read.requireTimestamp()
        return .transaction(read)
    }
}

extension Response {
    /// Adds the state that a versioned read with an option has seen.
    mutating func nameState(of request: CommandRequest, _ outcome: Outcome, _ stamp: ReplicaStamp) {
        guard case .transaction(let read) = outcome else { return }
        set(.readVersion, String(read.version.rawValue))
        guard request.transaction?.asOf == .latest else { return }
        // A read without an age bound may be older than the data of its replica.
        let hasBound = request.rule?.ageMillisecondsMax != ReadRule.anyAge
        if hasBound { set(.staleness, String(stamp.ageMilliseconds ?? 0)) }
    }
}

extension Problem {
    /// For a read with only `at` that neither a leader nor a replica could serve.
    static func noLeaderNorReplica(_ reason: String) -> Problem {
        Problem(
            .noLeader,
            "There is no leader for this key at the moment, and this replica is too far behind: "
                + "\(reason). Otherwise repeat the request after Retry-After. A leader needs more "
                + "than half of the voters: GET /v1/stores.")
    }
}
