/// A delivery on its way to the watches of one core, which may take many steps.
///
/// Its commits are encoded once for each format, and all their clients share those bytes.
internal import API
internal import Base
internal import QueryEngine
internal import Transactions

struct Fanout: Sendable {
    /// The watches that have not got it yet.
    var rest: ArraySlice<Follower>
    /// Whole commits in order. There is at least one.
    let changes: [Change]
    let through: Timestamp
    private(set) var byteCount = 0
    private(set) var commitCount = 0
    private var largestCommitBytes = 0
    /// The bytes of each format, and the number of changes in them so far.
    private var parts: [(format: WatchFormat, bytes: Bytes, count: Int)] = []
    /// The formats that a thread will encode.
    var large: [LargeEvents] = []

    /// Returns nil if the watches have all the commits.
    init?(_ delivery: WatchGroup.Delivery, through: Timestamp) {
        rest = delivery.watches[...]
        changes = delivery.selection.changes()
        self.through = through
        guard !changes.isEmpty else { return nil }
        var commitBytes = 0
        for index in changes.indices {
            if beginsCommit(index) { (commitCount, commitBytes) = (commitCount + 1, 0) }
            commitBytes += changes[index].byteCount
            byteCount += changes[index].byteCount
            largestCommitBytes = max(largestCommitBytes, commitBytes)
        }
    }

    /// The version of a watch that has not got the delivery.
    var before: Timestamp { changes[0].position.version.predecessor }

    /// Whether a row meets the conditions before or after its change, or would fail the query.
    func mayChangeResult(of query: Query) -> Bool {
        var rows = QueryEvaluation(query, as: .elements, limit: nil, outputLimit: .max)
        func counts(_ value: Bytes, of key: Key, at version: Timestamp) -> Bool {
            let goesOn = key.bytes.withUnsafeBytes { key in
                value.withUnsafeBytes { rows.add(key: key, value: $0, version: version.rawValue) }
            }
            return !goesOn || rows.matchedCount > 0
        }
        return changes.contains { change in
            let (key, version) = (change.position.key, change.position.version)
            return change.kind == .put && counts(change.value, of: key, at: version)
                || change.previous.map { counts($0.value, of: key, at: $0.version) } == true
        }
    }

    /// The event of a commit is encoded in one piece, and so is a whole response.
    func needsThread(for format: WatchFormat, within limits: FeedLimits) -> Bool {
        (format.wait == nil ? largestCommitBytes : byteCount) > limits.encodedInlineBytes
    }

    /// Whether a watch with this format would add large events to those that the core holds.
    func needsRoom(for format: WatchFormat, within limits: FeedLimits) -> Bool {
        let isLarge =
            format.wait == nil
            ? byteCount >= Limits.sharedAnswerBytes
            : limits.mayStreamAnswer(ofChangeBytes: byteCount)
        return isLarge && !parts.contains { $0.format == format }
    }

    /// Returns nil if the budget has ended first. The next call continues.
    mutating func encode(as format: WatchFormat, answerLimit: Int, within budget: inout StepBudget)
        -> Bytes?
    {
        let place = parts.firstIndex { $0.format == format } ?? parts.count
        if place == parts.count { parts.append((format, [], 0)) }
        let start = parts[place].count
        guard start < changes.count else { return parts[place].bytes }
        var end = start
        repeat {
            budget.bytes -= changes[end].byteCount
            end += 1
        } while end < changes.count
            && (budget.bytes > 0 || format.wait != nil || !beginsCommit(end))
        let piece = end - start == changes.count ? changes : Array(changes[start..<end])
        let bytes = format.bytes(of: piece, through: through, answerLimit: answerLimit)
        if start == 0 { parts[place].bytes = bytes } else { parts[place].bytes += bytes }
        parts[place].count = end
        return end == changes.count ? parts[place].bytes : nil
    }

    private func beginsCommit(_ index: Int) -> Bool {
        index == 0 || changes[index].position.version != changes[index - 1].position.version
    }
}

/// Commits that another thread encodes, and the watches that wait for them.
struct LargeEvents: Sendable {
    let format: WatchFormat
    let version: Timestamp
    let commitCount: Int
    let changeBytes: Int
    var watches: ArraySlice<ExchangeID> = []
    var bytes = Bytes()

    init(of fanout: Fanout, as format: WatchFormat) {
        self.format = format
        (version, commitCount, changeBytes) = (fanout.through, fanout.commitCount, fanout.byteCount)
    }
}

extension WatchFormat {
    func bytes(of changes: [Change], through version: Timestamp, answerLimit: Int) -> Bytes {
        wait == nil
            ? commits(changes)
            : answer(changes, through: version, byteLimit: answerLimit, requestID: []).body
    }
}
