// The locks of a SQL transaction: in the cluster, in their mirrors, and across savepoints.
import Base
import SQLSession
import Testing

private final class Mirrors: MirrorTable {
    let capacity = 100
    var subtransaction: UInt32 = 1
    private(set) var held: [String] = []

    func take(_ name: LockName, milliseconds: Int?) -> Bool {
        held.append(text(name.key.bytes))
        return true
    }

    func release(_ name: LockName) { held.removeAll { $0 == text(name.key.bytes) } }
    func hasHolder(against name: LockName) -> Bool { false }
}

@Suite struct RowLocksTests {
    private static let free = #"{"found":false}"#
    private static let busy = #"{"error":{"code":"lock_timeout"}}"#
    private let mirrors = Mirrors()
    private let transport = ScriptedTransport([])

    private func step(_ results: String..., status: Int = 200) -> Step {
        .reply(status, #"{"txn_id":"T","results":[\#(results.joined(separator: ","))]}"#)
    }

    private func begin(_ script: Step...) throws -> RowLocks {
        transport.script = script + [.unreachable]
        return try #require(transport.begin(lockTable: mirrors).locks)
    }

    /// Returns whether one request has locked and read all keys.
    private func lock(_ keys: String..., in locks: RowLocks) throws -> Bool {
        try locks.lock(keys: keys.map { Key(utf8: $0) }, of: nil) != nil
    }

    private var operations: [[String]] { transport.requests.map { $0.list("ops") } }

    @Test func freeKeysTakeOneRequestAndTheEndAnother() throws {
        let locks = try begin(step(Self.free, Self.free, status: 201), step())
        #expect(try lock("a", "b", in: locks) && mirrors.held == ["a", "b"])
        locks.end()
        #expect(
            transport.requests.map(\.target) == ["/v1/txns?wait_seconds=0", "/v1/txns/T/rollback"])
    }

    /// History: (1) A and B insert the same keys in the same order; (2) each batch gets a part of
    /// them, and they deadlock. So the keys after a busy one are released, and locked one by one.
    @Test func aLaterKeyIsReleasedBeforeTheWaitForAnEarlierOne() throws {
        let locks = try begin(
            step(Self.busy, Self.free, status: 201), step(), step(Self.free), step(Self.free))
        #expect(try !lock("a", "b", in: locks) && mirrors.held == ["a", "b"])
        #expect(
            operations.dropFirst() == [
                ["op=unlock key=b"], ["op=get key=a lock=update"], ["op=get key=b lock=update"],
            ])
    }

    @Test func aSavepointReleasesOnlyTheLocksThatFollowIt() throws {
        let locks = try begin(step(Self.free, status: 201), step(Self.free, Self.free), step())
        #expect(try lock("a", in: locks))
        mirrors.subtransaction = 2
        #expect(try lock("a", "b", in: locks))
        try locks.rollBack(subtransaction: 2)
        #expect(mirrors.held == ["a"] && operations.last == ["op=unlock key=b"])
    }

    @Test func anExpiredHolderIsReplacedAndADeadlockFails() throws {
        let begun = step(Self.free, status: 201)
        let locks = try begin(
            begun, .problem(410, "txn_expired"), begun, .problem(409, "txn_deadlock"))
        #expect(try lock("a", in: locks) && lock("b", in: locks))
        #expect(state { try lock("c", in: locks) } == "40P01")
    }

    @Test func aRefusalToBeginFailsTheStatement() throws {
        let locks = try begin(.problem(404, "route_not_found"))
        #expect(state { try lock("a", in: locks) } == "08P01")
        #expect(mirrors.held.isEmpty && transport.requests.count == 1)
    }
}
