// Transactions and their outcomes between two stores come back as they were.
import Base
import Commands
import JSONPatches
import Node
import Peers
import ProcessSupport
import QueryEngine
import QuerySyntax
import Testing
import Transactions

@Suite struct TransactionRecordTests {
    private static let key = Key([0, 255, 97])
    private static let versions = [Timestamp(rawValue: 3), .newest]

    private static let transactions: [Transaction] = {
        var scan = Transaction.Scan(range: KeyRange(start: key))
        (scan.reverse, scan.keysOnly, scan.limit) = (true, true, 7)
        (scan.delimiter, scan.prefixCount) = ([47], 2)
        return [
            Transaction(then: []),
            Transaction(then: [.get(key)], asOf: .version(.zero)),
            Transaction(then: [], asOf: .time(WallTime(milliseconds: 7))),
            Transaction(then: [], asOf: .age(seconds: 0)),
            Transaction(
                then: [.undo(.init(range: KeyRange(start: key), until: versions[0], dryRun: true))],
                asOf: .version(versions[0])),
            Transaction(
                then: [
                    .configure(.init()), .configure(.init(historySeconds: 60)),
                    .expire(
                        .init(
                            key: key, version: versions[0], expiresAt: WallTime(milliseconds: 9))),
                ]),
            Transaction(
                then: [.delete(key, returnPrevious: false)],
                readSet: .init(version: .zero, keys: [key, key], ranges: [.all])),
            Transaction(
                then: [],
                identity: .init(
                    anchor: key, name: [97], fingerprint: Fingerprint(high: 0, low: 7))),
            Transaction(then: [], identity: .init(anchor: .least, name: [97])),
            Transaction(
                then: [],
                identity: .init(
                    anchor: key, name: [97],
                    subject: .init(
                        fingerprint: Fingerprint(high: 0, low: 7),
                        receivedAt: WallTime(milliseconds: 9)))),
            Transaction(
                comparisons: Transaction.Comparison.Order.allCases.map {
                    .init(key, .number($0, .min))
                }, then: []),
            Transaction(
                comparisons: [
                    .init(key, .otherValue(than: [1])), .init(key, .number(.less, 0)),
                    .init(key, .present), .init(key, .absent), .init(key, .value([])),
                    .init(key, .anyVersion(of: versions)), .init(key, .noVersion(of: [])),
                ],
                then: [
                    .put(key, [], timeToLive: 0, returnPrevious: true),
                    .put(key, [1, 2], timeToLive: nil, returnPrevious: false),
                    .delete(key, returnPrevious: true), .scan(scan), .count(.all),
                ],
                otherwise: [
                    .deleteRange(KeyRange(prefix: key), dryRun: true),
                    .increment(key, delta: .min, timeToLive: 4), .touch(key, timeToLive: nil),
                ]),
        ]
    }()

    private static let outcomes: [TransactionOutcome] = {
        let value = VersionedValue(
            value: [1], version: versions[0], expiresAt: WallTime(milliseconds: 9))
        var page = VersionedPage()
        Bytes([5, 6]).withUnsafeBytes { bytes in
            page.append(key: bytes, value: bytes, version: versions[0], expiresAt: nil)
        }
        page.append(commonPrefix: key)
        page.rest = KeyRange(start: key)
        var undone = UndoResult(target: versions[0])
        (undone.restored, undone.deleted, undone.kept) = (1, 2, 3)
        undone.changes = [.init(key: key, isDeletion: true), .init(key: key, isDeletion: false)]
        undone.rest = KeyRange(start: key, end: key.successor)
        return [
            TransactionOutcome(version: .zero, results: []),
            TransactionOutcome(conflicts: [
                Conflict(key, .put, at: versions[0]), Conflict(key, .expire, at: versions[1]),
            ]),
            TransactionOutcome(
                version: versions[1], mismatch: .init(index: 0, actual: nil), results: [.missing]),
            TransactionOutcome(
                version: versions[0], mismatch: .init(index: 2, actual: versions[0]),
                results: [
                    .found(value), .page(page), .counted(3), .written(previous: value),
                    .written(previous: nil), .deleted(previous: value),
                    .incremented(-8, .never), .incremented(1, .at(WallTime(milliseconds: 9))),
                    .touched(.never), .touched(.at(WallTime(milliseconds: 9))),
                    .rangeDeleted(count: 2, dryRun: true), .undone(undone),
                    .expired, .settings(.init(settings: .init(), oldest: .zero)),
                    .settings(.init(settings: .init(historySeconds: 60), oldest: versions[0])),
                ]),
        ]
    }()

    private static let failures: [TransactionOutcome.Failure] = [
        .notIncremented(nil), .notIncremented(0), .notIncremented(.min), .cancelled, .nameReused,
        .notIncremented(nil, key: key), .notIncremented(.max, key: key), .forgotten,
        .notPatched(PatchFailure(.testFailed, step: 0), key: key), .keyMissing(key), .keyTaken,
        .notPatched(PatchFailure(.commitTooLarge), key: nil), .entriesTooLarge,
        .notUnique(index: "mail", key: key), .notIndexable(index: "mail", key: key),
        .notMatchable(key, fact: "has 7 in name"), .tooManyRows,
    ]

    @Test(arguments: failures) func eachFailureComesBack(_ failure: TransactionOutcome.Failure)
        throws
    {
        var outcome = TransactionOutcome(version: Self.versions[0], results: [])
        outcome.failure = failure
        outcome.isReplayed = true
        try eachOutcomeComesBack(outcome)
    }

    @Test func patchesAndInsertsComeBack() throws {
        let (key, time) = (Self.key, WallTime(milliseconds: 9))
        let merge = PatchWrite(key, try Patch(.merge, Bytes("[]".utf8)))
        var steps = PatchWrite(key, try Patch(.steps, Bytes("[]".utf8)))
        (steps.creates, steps.timeToLive) = (true, 4)
        (steps.returnsEntry, steps.returnsPrevious) = (true, true)
        let tests = [
            try MemberTest(path: [], operation: "is_null", value: nil),
            try MemberTest(path: Bytes("/a".utf8), operation: "ge", value: Bytes("1".utf8)),
        ]
        var transaction = Transaction(
            comparisons: tests.map { .init(key, .member($0)) },
            then: [.patch(merge), .patch(steps), .putExpiring(key, [1], at: time)],
            otherwise: [.insert(Insert(prefix: key, [1], timeToLive: 4))])
        var timestamps: Range<UInt64> = 7..<8
        transaction.drawKeys(from: &timestamps)

        var full = PatchResult(valueBytes: 1, expiry: .at(time))
        (full.value, full.previous) = ([1], VersionedValue(value: [2], version: Self.versions[0]))
        let plain = PatchResult(valueBytes: 2, expiry: .after(4))
        var outcome = TransactionOutcome(
            version: .newest, results: [.patched(full), .patched(plain), .inserted(key)])
        outcome.failure = .notPatched(PatchFailure(.testFailed, step: 0), key: key)
        try passThroughSchema(transaction, outcome)
    }

    @Test func rangesWithConditionsComeBack() throws {
        var text = QueryText()
        try text.add(columns: Bytes("n:int64".utf8))
        try text.add(condition: Bytes("n.gt.3".utf8))
        var rows = MatchingRows(in: KeyRange(prefix: Self.key), matching: try Query(text))
        rows.range.start = Self.key.successor
        var limited = RowsWrite(rows, patch: try Patch(.merge, Bytes("{}".utf8)), limit: 7)
        limited.entryBytes = 100
        var page = VersionedPage()
        page.rest = rows.range
        let changed = ChangedRows(count: 7, valueBytes: 14, page: page)
        let outcome = TransactionOutcome(version: .newest, results: [.rowsChanged(changed)])
        let whole = Transaction(
            comparisons: [
                .init(absenceOf: rows), .init(absenceOf: .init(in: .all, matching: nil)),
            ],
            then: [.changeRows(RowsWrite(rows))])
        try passThroughSchema(whole, outcome)
        try passThroughSchema(Transaction(then: [.changeRows(limited)]), outcome)
    }

    private func passThroughSchema(_ transaction: Transaction, _ outcome: TransactionOutcome) throws
    {
        try eachTransactionComesBack(transaction)
        try eachOutcomeComesBack(outcome)
        let request = RegionRequest(
            number: 1, deadline: Samples.now, commands: [.transaction(transaction)])
        let reply = RegionReply(number: 1, outcomes: [.transaction(outcome)])
        for body in [PeerEnvelope.Body.request(request), .reply(reply)] {
            let bytes = PeerEnvelope(core: 0, body: body).encoded()
            let again = try Schema.peers.rewritten(bytes, as: "PeerEnvelope")
            #expect(try PeerEnvelope.read(again).encoded() == bytes)
        }
    }

    @Test(arguments: transactions) func eachTransactionComesBack(_ sent: Transaction) throws {
        let request = RegionRequest(
            number: 1, deadline: Samples.now, commands: [.transaction(sent)])
        let bytes = PeerEnvelope(core: 0, body: .request(request)).encoded()
        guard case .request(let again) = try PeerEnvelope.read(bytes).body else {
            Issue.record("a request comes back as one")
            return
        }
        #expect(again.commands == request.commands)
    }

    @Test(arguments: outcomes) func eachOutcomeComesBack(_ sent: TransactionOutcome) throws {
        let reply = RegionReply(number: 1, outcomes: [.transaction(sent)])
        let bytes = PeerEnvelope(core: 0, body: .reply(reply)).encoded()
        guard case .reply(let again) = try PeerEnvelope.read(bytes).body else {
            Issue.record("a reply comes back as one")
            return
        }
        #expect(again.outcomes == reply.outcomes)
    }
}
