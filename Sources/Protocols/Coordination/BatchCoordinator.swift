/// Runs the commands of a request in order, in runs of reads, of writes, or of range deletes
/// without common keys.
///
/// The commands of a batch are independent: after a failed one the others still run. A read sees
/// the earlier writes of the batch, and no older state than the earlier reads. Therefore a run of
/// writes is sent together and is durable before the following reads are sent, and the reverse.
/// Within a run of reads the shard keeps the order. A single command is a batch of one.
///
/// Writes of one key keep their order within a run, because they wait for the same latch. A range
/// delete uses another latch, so it gets its own run. History of the error that this prevents: (1)
/// a range delete of another request has locked b to c, (2) a batch deletes everything and then
/// puts z; its delete waits for b to c, (3) the put of z does not wait and is written, and then the
/// earlier command deletes it.
///
/// Memory: ten thousand reads of 4 MiB each would need 40 GiB before the first byte is sent.
/// Therefore only a few reads are sent at a time. When the values exceed the limit of a batch
/// response, the remaining reads are refused.
///
/// Time: reads from memory run on an event loop and delay its other requests. Therefore a run has a
/// weight, which keeps its step short.
internal import Base
package import Commands
internal import Raw
package import Transactions

package struct BatchCoordinator: Sendable {
    /// Maximum weight of the reads that are sent together. It limits the memory to that number of
    /// values above the limit of the response.
    private static let readWeightPerRun = 16

    private var commands: [Command]
    private var answerBytes = 0
    private var sent: Range<Int>
    /// The known outcomes if only a part of the current run was sent again; nil for each command of
    /// that part.
    private var settled: [Outcome?] = []
    /// The outcomes in the order of the commands. They are complete when `nextRun` returns nil.
    package private(set) var outcomes: [Outcome]

    package init(commands: [Command]) {
        self.commands = commands
        sent = 0..<0
        outcomes = []
    }

    /// The next run to send: only reads, only writes, or only range deletes. nil when every command
    /// has an outcome.
    package mutating func nextRun() -> [Command]? {
        invariant(outcomes.count == sent.upperBound, "one run is out at a time")
        let start = sent.upperBound
        guard start < commands.count else { return nil }
        if commands.count == 1 {
            sent = 0..<1
            return commands
        }
        if commands[start].writesRange {
            sent = start..<endOfDisjointRanges(from: start)
        } else if commands[start].isWrite {
            let writes = commands[start...].prefix { $0.isWrite && !$0.writesRange }
            let isCostly = writes.contains(where: \.needsCurrentValue)
            sent = writes.prefix(isCostly ? Limits.costlyWritesPerRun : .max).indices
        } else if answerBytes > Limits.batchAnswerBytes {
            let end = commands[start...].firstIndex(where: \.isWrite) ?? commands.count
            for _ in start..<end { outcomes.append(.refused(.answerTooLarge)) }
            sent = start..<end
            return nextRun()
        } else {
            sent = start..<endOfReads(from: start)
        }
        return Array(commands[sent])
    }

    private func endOfReads(from start: Int) -> Int {
        var weight = 0
        let end = commands[start...].firstIndex { command in
            weight += command.weight
            return command.isWrite || weight > Self.readWeightPerRun
        }
        return end ?? commands.count
    }

    private func endOfDisjointRanges(from start: Int) -> Int {
        var ranges: [KeyRange] = []
        for command in commands[start...].prefix(Limits.rangeDeletesPerRun) {
            guard case .raw(.deleteRange(let range, dryRun: false)) = command,
                !ranges.contains(where: { $0.overlaps(range) })
            else { break }
            ranges.append(range)
        }
        // A write of a range of versioned keys is a run by itself.
        return start + max(ranges.count, 1)
    }

    /// Returns the writes that no leader accepted and that may be sent again; the outcomes of the
    /// others are kept. Returns nil, and keeps nothing, if there are no such writes or they may not
    /// be sent again.
    ///
    /// A leader that transfers its leadership has carried out a part of the run. The order of the
    /// writes to one key is preserved: no write after a refused one was carried out, and no write
    /// before it is still pending.
    package mutating func rest(after run: [Outcome]) -> [Command]? {
        guard sent.count > 1, commands[sent.lowerBound].isWrite else { return nil }
        let merged = merge(run)
        var refused: Set<Key> = []
        var rest: [Command] = []
        for (command, outcome) in zip(commands[sent], merged) {
            // The range deletes of a run have no common keys.
            guard
                let key = command.writtenKey ?? (command.rawRange ?? command.versionedExtent)?.start
            else { return nil }
            switch outcome {
            case _ where outcome.isPostponed:
                refused.insert(key)
                rest.append(command)
            case .refused(.outcomeUnknown): return nil
            // This write was not carried out either, and its outcome is final.
            case .refused(.keyLocked), .refused(.overloaded(.lockWaits)),
                .refused(.allowanceExceeded):
                break
            case .raw, .transaction, .retry, .timestamps, .commitStep, .feed, .rangeDeletion,
                .restore, .index, .open,
                .refused:
                if refused.contains(key) { return nil }
            }
        }
        guard !rest.isEmpty else { return nil }
        settled = merged.map { $0.isPostponed ? nil : $0 }
        return rest
    }

    /// Combines the outcomes of the run with those that were known before.
    private func merge(_ run: [Outcome]) -> [Outcome] {
        guard !settled.isEmpty else { return run }
        var next = run.makeIterator()
        return settled.map { known in
            guard let outcome = known ?? next.next() else {
                invariant(false, "an outcome for each command that was out")
                return .refused(.noLeader)
            }
            return outcome
        }
    }

    /// Takes the outcomes of a run.
    package mutating func received(_ part: [Outcome]) {
        let run = merge(part)
        settled = []
        invariant(run.count == sent.count, "an outcome for each command of the run")
        guard commands.count > 1 else {
            outcomes = run
            return
        }
        for outcome in run { outcomes.append(outcome.counted(in: &answerBytes)) }
    }

    /// Ends the request: every command without an outcome gets this refusal.
    package mutating func abandon(_ refusal: Refusal) {
        outcomes += settled.map { $0 ?? .refused(refusal) }
        settled = []
        while outcomes.count < commands.count { outcomes.append(.refused(refusal)) }
        sent = commands.count..<commands.count
    }
}

// MARK: The keys of inserts

extension BatchCoordinator {
    /// The request for the keys that inserts still lack; nil if the current run may be sent.
    package var keyRequest: TimestampRequest? {
        var count = 0
        for case .transaction(let one) in commands[sent.lowerBound...] {
            count += one.missingKeyCount
        }
        guard count > 0 else { return nil }
        return TimestampRequest(count: min(count, Limits.timestampsPerGrant), holds: [], writes: [])
    }

    /// The commands of the current run that have no outcome.
    package var currentRun: [Command] {
        settled.isEmpty
            ? Array(commands[sent]) : zip(commands[sent], settled).filter { $1 == nil }.map(\.0)
    }

    package mutating func drawKeys(from first: Timestamp, count: Int) {
        var timestamps = first.rawValue..<first.rawValue + UInt64(count)
        change(sent.lowerBound..<commands.count) { $0.drawKeys(from: &timestamps) }
    }

    /// Keeps the outcomes of a run in which inserts have found their keys taken. These inserts, and
    /// those of later runs, then need new keys. Returns false, and keeps nothing, otherwise.
    package mutating func dropsTakenKeys(after run: [Outcome]) -> Bool {
        guard run.contains(where: \.isKeyTaken) else { return false }
        settled = merge(run).map { $0.isKeyTaken ? nil : $0 }
        let taken = zip(sent, settled).filter { $1 == nil }.map(\.0)
        change(taken + (sent.upperBound..<commands.count)) { $0.dropDrawnKeys() }
        return true
    }

    private mutating func change(_ places: some Sequence<Int>, _ body: (inout Transaction) -> Void)
    {
        for place in places {
            guard case .transaction(var transaction) = commands[place] else { continue }
            body(&transaction)
            commands[place] = .transaction(transaction)
        }
    }
}

extension Outcome {
    /// Whether a write of a run has had no effect, and is sent again with the rest of the run.
    package var isPostponed: Bool { letsSendAgain || refusal == .limitsUsedUp }

    fileprivate var isKeyTaken: Bool {
        if case .transaction(let outcome) = self { outcome.failure == .keyTaken } else { false }
    }
}

extension Command {
    /// A scan on an event loop seeks and then visits dozens of entries.
    fileprivate var weight: Int {
        if case .raw(.scan) = self { 4 } else { 1 }
    }

    fileprivate var writesRange: Bool {
        if case .raw(.deleteRange(_, dryRun: false)) = self { return true }
        guard case .transaction(let transaction) = self else { return false }
        switch transaction.then.first {
        case .deleteRange(_, dryRun: false)?, .changeRows?: return true
        default: return false
        }
    }
}
