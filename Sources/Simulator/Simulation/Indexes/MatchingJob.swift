/// Sends a comparison of a range or a write by a condition, and follows `next` for a few steps.
internal import API
internal import Base

struct MatchingJob: IndexJob {
    struct Write {
        var rows: SimQuery
        /// The members that a merge sets; nil for a delete.
        var members: SimFields?
        var limit: Int?
        var returnsEntries = false
    }

    /// What the client was told about one request.
    enum Outcome {
        case done(version: UInt64, Result?)
        case refused, unknown
    }

    /// The result of the branch `then`.
    struct Result {
        var count = 0
        var entries: [VersionedEntry]?
        var next: Key?
    }

    private static let attemptsMax = 3
    private static let stepsMax = 4

    /// The rows that must not exist.
    var comparison: SimQuery?
    var write: Write?
    /// A put that follows the write.
    var booking: RowChange?
    var isBatch = false
    var isNamed = false
    /// A merge writes it as the member `seen`. No other request has the same.
    private(set) var mark: Int
    private(set) var floor: UInt64
    private(set) var outcome = Outcome.unknown
    private var attempt = 1
    private var stepCount = 1
    private var results: [String] = []

    /// - Parameter number: no other job has the same.
    init(number: Int, after floor: UInt64) {
        (mark, self.floor) = (number * Self.stepsMax, floor)
    }

    var request: IndexRequest {
        let list = SimJSON.objects([write.map(fields), booking?.fields].compactMap(\.self))
        let compare = SimJSON.objects(comparison.map { [$0.range + ["exists": false]] } ?? [])
        var request =
            isBatch
            ? IndexRequest(.post, "/v1/batch", ["ops": list])
            : IndexRequest(.post, "/v1/txn", ["compare": compare, "then": list])
        if isNamed { request.name = "rows\(mark)" }
        return request
    }

    private func fields(of write: Write) -> SimFields {
        var fields = write.rows.range + ["op": write.members == nil ? "delete" : "merge"]
        if let members = write.members {
            fields += ["value_json": .object(members + ["seen": .number(mark)])]
        }
        if let limit = write.limit { fields += ["limit": .number(limit)] }
        if write.returnsEntries {
            fields += [write.members == nil ? "return_previous" : "return_entry": true]
        }
        return fields
    }

    mutating func receive(_ reply: IndexReply, into history: inout IndexHistory)
        throws(UnreadableResponse) -> String?
    {
        let first = reply.members.arrays["results"]?.first
        let top = isBatch ? first?.objects["error"] ?? first ?? reply.members : reply.members
        var expected = ["unique_violation", "type_mismatch"]
        if history.hasClockJumped, isNamed { expected.append("outcome_expired") }
        let code = try top.code(among: expected)
        if code == IndexReply.unknown, isNamed, attempt < Self.attemptsMax {
            attempt += 1
            return nil
        }
        guard code == nil else {
            // After a repetition, a refusal does not show whether an earlier attempt has committed.
            let isUnknown = attempt > 1 || code == IndexReply.unknown || code == "outcome_expired"
            outcome = isUnknown ? .unknown : .refused
            history.matches.append(self)
            return summary(endingWith: code ?? "")
        }
        let version = try top.version()
        let result = top.flags["succeeded"] == false ? nil : try Result(first)
        outcome = .done(version: version, result)
        history.learn(version)
        history.matches.append(self)
        guard let result else {
            history.count("ranges with a match")
            return summary(endingWith: "a row exists")
        }
        history.count(write == nil ? "ranges without a match" : "writes by a condition")
        let shown = write == nil ? "no row exists" : result.shown
        guard let next = result.next, stepCount < Self.stepsMax else {
            return summary(endingWith: shown)
        }
        results.append(shown)
        write?.rows.keys.start = next
        (mark, floor, attempt, stepCount) = (mark + 1, history.told, 1, stepCount + 1)
        return nil
    }

    private func summary(endingWith last: String) -> String {
        "matching: " + (results + [last]).joined(separator: "; ")
    }
}

extension MatchingJob.Result {
    /// - Parameter result: nil if the branch has no operation.
    fileprivate init(_ result: Members?) throws(UnreadableResponse) {
        self.init(count: Int(result?.numbers["count"] ?? 0))
        next = try result?.objects["next"]?.bytes("start").map { Key($0) }
        entries = try result?.arrays["entries"]?.map { (entry) throws(UnreadableResponse) in
            VersionedEntry(
                Key(try entry.bytes("key") ?? []), try entry.bytes("value") ?? [],
                version: try entry.version(), expiresAt: try entry.expiresAt())
        }
    }

    fileprivate var shown: String {
        let keys = entries.map { " (" + $0.map(\.key.shown).joined(separator: ", ") + ")" }
        return "\(count) changed" + (keys ?? "") + (next.map { ", next \($0.shown)" } ?? "")
    }
}
