// Each part that checks its own state, with a state that it accepts and one that it reports.
import Base
import Node
import Raw
import Replication
import Storage
import Testing
import Transactions

@Suite struct ConsistencyTests {
    private var admission = Admission(settings: ShardSettings())
    private var work = CoreWork()
    private var groups = WriteGroups()

    @Test(arguments: [("b", false), ("a", true)])
    mutating func aKeyHasOneExclusiveLock(second: String, isReported: Bool) {
        let locks = [Part.prewrite("a", start: 1).claim, Part.prewrite(second, start: 2).claim]
        admission.setLocks(locks, at: .origin, on: &work)
        #expect((admission.locks.inconsistency != nil) == isReported)
    }

    @Test(arguments: [(LockMode.shared, false), (.update, true)])
    func theHoldersOfAKeyDoNotConflict(mode: LockMode, isReported: Bool) throws {
        let key = Part.key("k")
        let grants = [1, 2].map {
            LockHandover.Grant(OpenID(anchor: key, startedAt: Part.wall($0)), mode)
        }
        var locks = KeyLocks(lease: .seconds(2))
        let record = LockHandover(lines: [.init(key, grants: grants)]).encoded
        var found = try #require(try LockInheritance(.found(record), of: .all, in: 1))
        try found.goOn(.max, at: .origin)
        locks.inherit(found, at: .origin)
        #expect((locks.inconsistency != nil) == isReported)
    }

    @Test mutating func theMembersOfAGroupHoldTheirLatches() {
        let put = Part.put("k", if: .present)
        let place = CommandPlace(request: Part.request(0), index: 0)
        for expected in [nil, "a member of a group lacks a latch"] {
            let write = work.writes.insert(WriteTask(put, at: place, in: 0, until: .distantFuture))
            _ = admission.enter(write, put, splitBorder: nil, at: .origin, on: &work)
            _ = groups.add([write])
            #expect(groups.inconsistency(among: work.writes) == expected)
        }
    }

    @Test(arguments: [(3, false), (2, true)])
    mutating func aGroupAsksForATimestampForEachMember(count: Int, isReported: Bool) {
        var client = OracleClient(number: 0)
        _ = client.add(.group(groups.add([1, 2, 3].map(Part.write)), count: count, []))
        #expect((client.inconsistency(with: groups) != nil) == isReported)
    }
}
