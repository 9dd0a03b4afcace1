// The ends of waits for two-phase commits, and the keys that they may name.
import Base
import Node
import Testing
import Transactions

@Suite struct CommitWaitsTests {
    @Test func aWriteThatWaitsAgainKeepsItsEnd() {
        var waits = CommitWaits()
        let (write, end) = (WriteTask.Handle(number: 1), Instant.origin + .seconds(1))
        waits.begin(write, for: .verdict(Key([1])), until: end, at: .origin)
        waits.begin(write, for: .newLocks, until: end + .seconds(1), at: .origin)
        let early = waits.overdue(at: .origin) { _ in true }
        #expect(early?.waits.count == 0 && early?.next == end)
        let due = waits.overdue(at: end) { _ in true }
        #expect(due?.waits.map(\.reason) == [.newLocks])
        let gone = waits.overdue(at: end) { _ in false }
        #expect(gone == nil)
    }

    @Test func aWaitNeverEndsAtALockThatTheTransactionHas() {
        let keys = [Key([1]), Key([2]), Key([3])]
        var locks = [LockedKey(keys[0], .update), LockedKey(keys[1], .shared), LockedKey(keys[2])]
        for place in 0..<2 { locks[place].since = Timestamp(rawValue: 1) }
        var work = Transaction(
            then: keys.map { .put($0, [], timeToLive: nil, returnPrevious: false) })
        work.hold = KeyHold(.commit, locks, by: OpenID(anchor: keys[0]))
        #expect(CommitWaits.Reason.newLocks.keys(of: work) == [keys[2]])
        #expect(CommitWaits.Reason.unlockedWrites.keys(of: work) == [keys[1], keys[2]])
    }
}
