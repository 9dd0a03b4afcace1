// Commits that only read a key go together, and its writers still get their turn.
import Base
import Commands
import Node
import Replication
import Testing
import Transactions

@Suite struct SharedKeysTests {
    private var room = AdmissionTests.Room()

    private static let key = Part.key("k")
    private static let put = Transaction(then: [
        .put(key, [], timeToLive: nil, returnPrevious: false)
    ])

    /// Compares `k`, and writes another key.
    private static func reader(_ own: String) -> Transaction {
        Transaction(comparisons: [.init(key, .present)], then: Part.update(own).then)
    }

    private mutating func enter(_ work: Transaction...) -> [WriteTask.Handle] {
        work.map { room.enter(.transaction($0)) }
    }

    private func begun(_ writes: [WriteTask.Handle]) -> [Bool] {
        writes.map { room.turns[$0] == .begins }
    }

    @Test(arguments: [false, true])
    mutating func aWriterComesAfterAllEarlierReadersAndBeforeLaterOnes(readsRange: Bool) {
        let readers = ["a", "b", "c"].map { own in
            readsRange
                ? Transaction(then: [.count(Part.keys("j", "l"))] + Part.update(own).then)
                : Self.reader(own)
        }
        let writes = enter(readers[0], readers[1], Self.put, readers[2])
        for first in writes[..<2] {
            #expect(begun(writes) == [true, true, false, false])
            room.leave(first)
        }
        #expect(begun(writes) == [true, true, true, false])
        room.leave(writes[2])
        #expect(room.turns[writes[3]] == .begins)
    }

    @Test mutating func aWithdrawnWriterWakesTheReadersBehindIt() {
        let writes = enter(Self.reader("a"), Self.put, Self.reader("b"))
        room.leave(writes[1], isWithdrawn: true)
        #expect(room.turns[writes[2]] == .begins)
    }

    @Test mutating func aKeyThatOnlyTheSecondBranchWritesIsExclusive() {
        var creator = Self.reader("b")
        creator.otherwise = Self.put.then
        let writes = enter(Self.reader("a"), creator)
        #expect(begun(writes) == [true, false])
    }

    @Test(arguments: LockMode.allCases)
    mutating func aLockedKeyIsSharedOnlyInAWeakMode(mode: LockMode) {
        var commit = Part.update("b")
        let holder = OpenID(anchor: Self.key, startedAt: Part.wall(1))
        commit.hold = KeyHold(.commit, [LockedKey(Self.key, mode)], by: holder)
        let writes = enter(Self.reader("a"), commit)
        #expect(begun(writes) == [true, mode == .shared || mode == .exists])
    }
}
