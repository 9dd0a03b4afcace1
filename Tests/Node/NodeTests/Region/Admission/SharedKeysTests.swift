// Commits that only read a key go together, and its writers still get their turn.
import Base
import Commands
import Node
import Replication
import Storage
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

    /// Two readers that both went on to write the key would wait for each other. So the access is
    /// fixed before the first wait, and a two-phase commit rolls back before its second branch.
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

// MARK: Across regions

extension SharedKeysTests {
    private static func part(_ start: UInt64) -> Prewrite {
        var prewrite = Part.prewrite("k", start: start)
        prewrite.work = reader("own/\(start)")
        return prewrite
    }

    private mutating func unlock(_ start: UInt64) {
        room.admission.unlock(Self.part(start).id, on: &room.work)
        room.run()
        #expect(room.admission.locks.inconsistency == nil)
    }

    @Test(arguments: [[1, 2], [2, 1]] as [[UInt64]])
    mutating func aWriterWaitsForEachSharedLockAndStopsLaterReaders(order: [UInt64]) {
        room.lock(Self.part(1))
        room.lock(Self.part(2))
        var writes = enter(Self.put, Self.reader("a"))
        writes.append(room.enter(.commitStep(.prewrite(Self.part(3)))))
        for start in order {
            #expect(begun(writes) == [false, false, false])
            unlock(start)
        }
        #expect(begun(writes) == [true, false, false])
        room.leave(writes[0])
        #expect(begun(writes) == [true, true, true])
    }

    @Test mutating func readersShareALockAgainWhenItsWaiterGivesUp() {
        room.lock(Self.part(1))
        let writes = enter(Self.put, Self.reader("a"))
        room.leave(writes[0], isWithdrawn: true)
        #expect(room.turns[writes[1]] == .begins)
    }

    /// The writer waits for both transactions, so the second part must not wait for the writer.
    @Test mutating func aSecondPartNeitherJoinsTheReadersNorWaitsForTheWriter() {
        room.lock(Self.part(1))
        room.lock(Part.prewrite("a", start: 2))
        var second = Self.part(2)
        second.id.part = 1
        var writes = enter(Part.update("a", "k"))
        writes.append(room.enter(.commitStep(.prewrite(second))))
        #expect(begun(writes) == [false, false])
        unlock(1)
        #expect(begun(writes) == [false, true])
    }

    @Test mutating func aReadWaitsOnlyForTheWrittenKeysOfALock() {
        room.lock(Self.part(1))
        let waits = [Part.keys("j", "l"), Part.keys("j", "p")].map { range in
            VersionReads().plan(
                [.transaction(Transaction(then: [.count(range)]))], of: Part.request(0),
                at: Part.version(9), after: 0, among: room.admission.locks
            ).locks.count
        }
        #expect(waits == [0, 1])
    }

    @Test(arguments: [[1, 2], [2, 1]] as [[UInt64]])
    mutating func theNextLeaderRemembersEachReader(order: [UInt64]) throws {
        let empty = VersionReader(
            MemoryEngine().view(), at: .newest, wall: Part.wall(0), tier: .disk)
        var stored: [PartLock] = []
        for part in [Self.part(1), Self.part(2)] {
            guard case .stepped(let step) = try part.decide(with: empty) else { continue }
            let record = try #require(step.batch.operations.last)
            stored.append(try PartLock(decoding: Bytes(step.batch.arena[record.value])))
        }
        // Earlier programs remember several locks only for a range.
        #expect(stored.map(\.footprint.keys) == [[Part.key("own/1")], [Part.key("own/2")]])
        room.admission.setLocks(stored, at: .origin, on: &room.work)
        let writes = enter(Self.put)
        for start in order {
            #expect(begun(writes) == [false])
            unlock(start)
        }
        #expect(begun(writes) == [true])
    }
}
