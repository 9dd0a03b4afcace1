/// Reads versioned keys of several regions at one version.
///
/// Region 1 names the version. Each transaction then runs its comparisons, and the operations of
/// the branch that follows from them. The state at a version never changes, so the regions are read
/// in parallel, and need no timestamp of their own (`Transaction.isIssued`). A scan reads its first
/// region alone, which usually fills its page, and which names the version if region 1 is led
/// elsewhere. It continues with `ScanPieces`, or beside other operations one region at a time.
///
/// Replicas need no version from region 1 if the read names one. After no leader was found, each
/// region is first asked for the highest version that it has, and the least of those is chosen. A
/// second round checks that no region has collected it, before the first page promises the others.
internal import Base
internal import Commands
internal import Replication
internal import Transactions

struct CrossRegionVersionRead: Sendable {
    /// A comparison or an operation, with the keys that it has not read yet.
    struct Item: Sendable {
        var index: Int
        var range: KeyRange
        /// The keys that a scan reads next, if its page is not full by then.
        var rest = KeyRange.empty
        /// For one of the `ScanPieces`: the position of its transaction, which may end without it.
        var owner: Int?
        /// Whether it was sent beside many others, whose values may take the room for its reply.
        var isCrowded = false
    }

    private enum Phase: Sendable {
        case askingForVersion
        case probing([Transaction.Operation], isCheck: Bool)
        case comparing
        case reading([Transaction.Operation])
    }

    private let transactions: [Transaction]
    /// One for each transaction that has ended, in their order.
    private(set) var outcomes: [Outcome] = []
    private var version = Timestamp.zero
    private var phase = Phase.askingForVersion
    /// The last item is next.
    private var waiting: [Item] = []
    /// Whether returned items have disturbed the order of `waiting`.
    private var isDisordered = false
    private var inFlight = 0
    private var mismatch: TransactionOutcome.Mismatch?
    private var results: [JoinedResult] = []
    private var resultBytes = 0
    private var failure: Outcome?
    private let rule: ReadRule?
    /// Whether a leader has issued or accepted `version`. Never with a rule.
    private var isIssued = false
    private var pieces: ScanPieces?
    /// Set for a batch of gets, which are sent together: the outcomes that wait for an earlier one.
    /// Each get remains a part of its own, so that it fails alone.
    private var earlyGets: [Int: Outcome]?
    private var partsAtOnce = Limits.regionsCountedAtOnce

    /// Returns nil unless the commands are versioned reads. All of them name the same snapshot.
    init?(_ commands: [Command], rule: ReadRule?, options: CrossRegionCoordinator.ReadOptions) {
        guard case .transaction(let first) = commands[0], !first.isWrite else { return nil }
        transactions = commands.compactMap {
            if case .transaction(let one) = $0 { one } else { nil }
        }
        self.rule = rule
        if let named, rule?.isLastResort == false {
            (version, isIssued) = (named, rule == nil)
            beginTransaction()
        } else if rule != nil {
            version = .newest
            let probes = transactions.flatMap(\.then).map(\.probe)
            begin(.probing(probes, isCheck: false), probes.map { $0.extent ?? .empty })
        } else if !options.hasOracle, transactions.count == 1, first.comparisons.isEmpty,
            first.then.loneScan != nil, first.asOf == .latest || named != nil
        {
            beginTransaction()
        } else {
            return
        }
        while !isDone, waiting.isEmpty { endPhase() }
    }

    var isDone: Bool { outcomes.count == transactions.count }
    private var current: Transaction { transactions[outcomes.count] }
    private var isCrowded: Bool { partsAtOnce == Limits.regionsReadAtOnce }

    /// A transaction for one region that may be sent now.
    mutating func nextPart(by map: RegionMap) -> (command: Command, items: [Item])? {
        guard !isDone, inFlight < partsAtOnce else { return nil }
        var part = Transaction(then: [], asOf: .version(version), use: current.useOfParts)
        part.isIssued = isIssued
        if rule == nil, !isIssued { part.asOf = current.asOf }
        if earlyGets != nil {
            guard var item = waiting.popLast() else { return nil }
            (item.isCrowded, part.then) = (isCrowded, transactions[item.index].then)
            inFlight += 1
            return (.transaction(part), [item])
        }
        if let scan = pieces?.next(by: map) {
            part.then = [.scan(scan)]
            return (.transaction(part), [Item(index: 0, range: scan.range, owner: outcomes.count)])
        }
        let items = takeItems(by: map)
        switch phase {
        case .askingForVersion where inFlight == 0: break
        case .probing(let probes, let isCheck) where !items.isEmpty:
            part.then = items.map { probes[$0.index].restricted(to: $0.range) }
            if !isCheck { part.asOf = .latest }
        case .comparing where !items.isEmpty:
            part.comparisons = items.map { current.comparisons[$0.index].restricted(to: $0.range) }
        case .reading(let operations) where !items.isEmpty:
            part.then = items.map { operations[$0.index].restricted(to: $0.range) }
        case .askingForVersion, .probing, .comparing, .reading: return nil
        }
        inFlight += 1
        return (.transaction(part), items)
    }

    /// - Parameter outcome: nil if the region has split, so that the items have to be cut again.
    mutating func receive(_ outcome: Outcome?, of items: [Item]) {
        if let item = items.first, let owner = item.owner {
            if owner == outcomes.count { receive(outcome, ofPiece: item.range) }
            return
        }
        inFlight -= 1
        var outcome = outcome
        if case .refused(.overloaded)? = outcome, items.first?.isCrowded == true {
            (outcome, partsAtOnce) = (nil, 1)
        }
        if earlyGets != nil { return receive(outcome, ofGet: items[0]) }
        if case .transaction(let found)? = outcome, found.failure == nil {
            if failure == nil { take(found, of: items) }
        } else if let outcome {
            failure = failure ?? outcome
        } else {
            waiting += items
            isDisordered = true
        }
        endFinishedPhases()
    }

    private mutating func receive(_ outcome: Outcome?, ofPiece range: KeyRange) {
        pieces?.receive(outcome, of: range)
        guard pieces?.isDone == true, let ended = pieces.take() else { return }
        (results, failure) = ([ended.joined], ended.failure)
        endFinishedPhases()
    }

    private mutating func receive(_ outcome: Outcome?, ofGet item: Item) {
        guard let outcome else { return waiting.append(item) }
        earlyGets?[item.index] = outcome
        for index in outcomes.count..<transactions.count {
            guard let next = earlyGets?.removeValue(forKey: index) else { break }
            outcomes.append(next)
        }
    }

    private mutating func endFinishedPhases() {
        if failure != nil { (waiting, pieces) = ([], nil) }
        while !isDone, inFlight == 0, waiting.isEmpty, pieces == nil { endPhase() }
    }

    /// The next items that begin in one region, cut at its borders.
    private mutating func takeItems(by map: RegionMap) -> [Item] {
        // A gateway without local replicas gets all items back at first, and would then send each
        // in a part of its own.
        if isDisordered, map.last.isSystem {
            waiting.sort { $0.range.start > $1.range.start }
            isDisordered = false
        }
        var items: [Item] = []
        var later: [Item] = []
        var place: RegionMap.Place?
        while var item = waiting.last {
            var scan: Transaction.Scan?
            if case .reading(let operations) = phase, case .scan(let one) = operations[item.index] {
                scan = one
            }
            let reverse = scan?.reverse == true
            let piece = map.firstPiece(of: item.range, in: .versioned, reverse: reverse)
            let own = map.place(ofVersioned: piece.start)
            guard own == place ?? own else { break }
            place = own
            waiting.removeLast()
            if let scan {
                item.rest = piece.isEmpty ? .empty : scan.range.rest(after: piece, reverse: reverse)
            } else if piece != item.range {
                later.append(Item(index: item.index, range: item.range.rest(after: piece)))
            }
            (item.range, item.isCrowded) = (piece, isCrowded)
            items.append(item)
        }
        waiting += later
        // A region reports the first comparison that fails.
        return items.sorted { $0.index < $1.index }
    }

    private mutating func take(_ found: TransactionOutcome, of items: [Item]) {
        if case .probing = phase {
            version = min(version, found.version)
            return
        }
        (version, isIssued) = (found.version, rule == nil)
        if let own = found.mismatch, items[own.index].index < mismatch?.index ?? .max {
            mismatch = .init(index: items[own.index].index, actual: own.actual)
        }
        for (item, result) in zip(items, found.results) {
            resultBytes -= results[item.index].result.byteCount
            results[item.index].add(result)
            resultBytes += results[item.index].result.byteCount
            guard let rest = results[item.index].wanted?.intersection(item.rest), !rest.isEmpty
            else { continue }
            if case .reading(let operations) = phase, let scan = operations.loneScan {
                pieces = ScanPieces(scan, after: results[0], rest: rest)
            } else {
                waiting.append(Item(index: item.index, range: rest))
            }
        }
        if resultBytes > Limits.batchAnswerBytes { failure = .refused(.answerTooLarge) }
    }

    private mutating func endPhase() {
        switch (phase, failure) {
        case (.probing, .refused(.versionExpired)?) where named != version:
            refuseAll(
                .replicaTooStale(
                    "its regions have no version in common. Without a leader, read one region at "
                        + "a time with consistency=eventual; GET /v1/regions lists their keys"))
        case (.askingForVersion, let failure?), (.probing, let failure?):
            outcomes = transactions.map { _ in failure }
        case (.askingForVersion, nil): beginTransaction()
        case (.probing(let probes, isCheck: false), nil):
            version = min(version, named ?? .newest)
            begin(.probing(probes, isCheck: true), probes.map { $0.extent ?? .empty })
        case (.probing(_, isCheck: true), nil): endProbes()
        case (.comparing, nil):
            let operations = mismatch == nil ? current.then : current.otherwise
            results = operations.map { JoinedResult($0) }
            begin(.reading(operations), operations.map { $0.extent ?? .empty })
        case (.comparing, _?), (.reading, _):
            let outcome = TransactionOutcome(
                version: version, mismatch: mismatch, results: results.map(\.result))
            outcomes.append(failure ?? .transaction(outcome))
            if !isDone { beginTransaction() }
        }
    }

    /// All regions have `version`. How old it is, only their leaders know.
    private mutating func endProbes() {
        let least = named ?? rule?.minTimestamp ?? .zero
        if version < least {
            let reason = "it may lack commits up to version \(least.rawValue)"
            refuseAll(.lacksVersion(because: reason, readable: version))
        } else if rule?.ageMillisecondsMax != ReadRule.anyAge {
            let reason = "only leaders know a recent version of keys in several regions"
            refuseAll(.lacksVersion(because: reason, readable: version))
        } else {
            beginTransaction()
        }
    }

    private var named: Timestamp? { transactions[0].namedVersion }

    private mutating func refuseAll(_ refusal: Refusal) {
        outcomes = transactions.map { _ in .refused(refusal) }
    }

    private mutating func beginTransaction() {
        // `BatchCoordinator` keeps a run of reads short.
        if isIssued, outcomes.isEmpty, transactions.count > 1,
            transactions.allSatisfy({ $0.comparisons.isEmpty && $0.readsOneKey })
        {
            (earlyGets, partsAtOnce) = ([:], Limits.regionsReadAtOnce)
            waiting = transactions.indices.reversed().map { Item(index: $0, range: .empty) }
            return
        }
        (mismatch, failure, results, resultBytes) = (nil, nil, [], 0)
        begin(.comparing, current.comparisons.map(\.extent))
    }

    private mutating func begin(_ next: Phase, _ ranges: [KeyRange]) {
        phase = next
        let areKeys = ranges.allSatisfy { $0 == KeyRange(only: $0.start) }
        partsAtOnce = areKeys ? Limits.regionsReadAtOnce : Limits.regionsCountedAtOnce
        waiting = ranges.enumerated().map { Item(index: $0, range: $1) }
            .sorted { $0.range.start > $1.range.start }
    }
}

extension Transaction.Operation {
    /// The cheapest read for which a replica has to prove the same keys.
    fileprivate var probe: Transaction.Operation {
        if case .get = self { return self }
        var scan = Transaction.Scan(range: extent ?? .empty)
        (scan.limit, scan.keysOnly) = (1, true)
        return .scan(scan)
    }
}

extension [Transaction.Operation] {
    fileprivate var loneScan: Transaction.Scan? {
        if count == 1, case .scan(let scan) = self[0] { scan } else { nil }
    }
}
