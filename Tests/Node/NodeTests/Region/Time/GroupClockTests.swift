// What time it is in a group: it follows the monotonic clock, whatever the wall clocks show.
import Base
import Node
import Raft
import Testing

/// A machine's two clocks, and the group's time on it.
private struct Machine {
    var clock = GroupClock(ownFor: .seconds(600))
    var now = Now(instant: .origin + .seconds(5), wall: WallTime(milliseconds: 1_700_000_000_000))
    var part = GroupClock.Part.leader

    mutating func read() -> Int64 { Int64(clock.read(now, as: part).wall.milliseconds) }

    mutating func set(bySeconds seconds: Int64) {
        now.wall.milliseconds = UInt64(Int64(now.wall.milliseconds) + 1000 * seconds)
    }

    /// - Returns: the milliseconds by which the group's time went on.
    mutating func pass(seconds: Int) -> Int64 {
        let start = read()
        for _ in 0..<seconds {
            now.instant = now.instant + .seconds(1)
            now.wall = now.wall.adding(seconds: 1)
            _ = read()
        }
        return read() - start
    }
}

private let year: Int64 = 31_536_000

@Suite struct GroupClockTests {
    @Test func itBeginsWithTheWallClock() {
        var machine = Machine()
        #expect(machine.read() == 1_700_000_000_000)
        #expect(machine.pass(seconds: 100) == 100_000)
    }

    @Test(arguments: [0, 1_000], [-year, -3_600, 3_600, 5 * year])
    func aWrongClockForTenSecondsChangesNothing(secondsSinceStart: Int, jump: Int64) {
        var machine = Machine()
        _ = machine.pass(seconds: secondsSinceStart)
        machine.set(bySeconds: jump)
        let passed = machine.pass(seconds: 10)
        #expect((9_000...11_000).contains(passed))
        machine.set(bySeconds: -jump)
        #expect((9_000...11_000).contains(machine.pass(seconds: 10)))
    }

    @Test func itJumpsForwardsOnlySoonAfterAStart() {
        var machine = Machine()
        _ = machine.read()
        machine.set(bySeconds: year)
        #expect(machine.pass(seconds: 100) > 1000 * year, "the machine got the time late")
        _ = machine.pass(seconds: 500)
        machine.set(bySeconds: year)
        #expect(machine.pass(seconds: 1_000) <= 1_100_000)
    }

    @Test func itApproachesTheWallClockByATenth() {
        var machine = Machine()
        _ = machine.pass(seconds: 600)
        machine.set(bySeconds: -100)
        #expect(abs(machine.pass(seconds: 500) - 450_000) < 10)
        #expect(abs(machine.pass(seconds: 1_000) - 950_000) < 10, "it is there after 500 more")
    }

    @Test func itBeginsNoEarlierThanTheRecord() {
        var machine = Machine()
        let recorded = WallTime(milliseconds: 1_700_000_000_000 + 1_000 * UInt64(year))
        machine.clock.raise(to: recorded)
        #expect(machine.read() == Int64(recorded.milliseconds))
        #expect(abs(machine.pass(seconds: 100) - 90_000) < 10)
    }

    @Test func whoHasHeardTheTimeNeverJumps() {
        var machine = Machine()
        machine.part = .follower
        machine.clock.hear(machine.now.wall, leading: 3, at: machine.now.instant)
        _ = machine.read()
        machine.part = .leader
        machine.set(bySeconds: year)
        #expect(machine.pass(seconds: 100) <= 110_000)
    }

    /// The seconds by which each of five clocks is wrong, that of the leader first.
    @Test(arguments: [
        [year, 0, 0, 0, year], [-year, 0, -60, 0, 0], [0, year, 0, year, 0], [60, 0, -60, 0, 0],
    ])
    func aMinorityOfWrongClocksChangesNothing(errors: [Int64]) {
        var machine = Machine()
        let right = GroupClock.offset(of: machine.now.wall, at: machine.now.instant)
        let ids = (1...5 as ClosedRange<UInt64>).map { ReplicaID($0) }
        machine.set(bySeconds: errors[0])
        for (id, error) in zip(ids, errors).dropFirst() {
            let members = Membership(voters: ids)
            machine.clock.voters.hear(right + error * 1_000_000_000, of: id, among: members)
        }
        #expect(machine.read() == 1_700_000_000_000)
        #expect(machine.pass(seconds: 1_000) == 1_000_000)
    }

    @Test func itStandsAtTheRecordUntilRegion1Answers() {
        var machine = Machine()
        machine.clock.guide = .awaited
        machine.clock.raise(to: WallTime(milliseconds: 5_000))
        #expect(machine.pass(seconds: 100) == 0)
        #expect(machine.read() == 5_000)
        let heard = WallTime(milliseconds: 200_000)
        machine.clock.guide = .cluster(GroupClock.offset(of: heard, at: machine.now.instant))
        #expect(machine.read() == 200_000)
        #expect(machine.pass(seconds: 100) == 100_000)
    }

    /// Neither on a follower nor on a leader, nor when one becomes the other.
    @Test func itNeverGoesBack() {
        var generator = SeededGenerator(seed: 7)
        for _ in 0..<200 {
            var machine = Machine()
            var last = machine.read()
            for _ in 0..<200 {
                let milliseconds = Int64(generator.next() % 3_000)
                machine.now.instant = machine.now.instant + .milliseconds(milliseconds)
                machine.now.wall.milliseconds += UInt64(milliseconds)
                switch generator.next() % 6 {
                case 0: machine.part = .leader
                case 1: machine.part = .follower
                case 2: machine.set(bySeconds: Int64(generator.next() % 20_000) - 10_000)
                case 3:
                    let heard = UInt64(last) - 5_000 + generator.next() % 10_000
                    let term = 1 + generator.next() % 3
                    machine.clock.hear(
                        WallTime(milliseconds: heard), leading: term, at: machine.now.instant)
                default: break
                }
                let next = machine.read()
                #expect(next >= last)
                last = next
            }
        }
    }

    @Test func aFollowerGoesOnFromWhatItsLeaderSaid() throws {
        let host = try GroupHost(1...3)
        let leaders = try #require(host.leader?.shard.shownTime(at: host.now))
        for follower in host.followers {
            for wall in [0, 3_600] as [UInt64] {
                var now = host.now
                now.instant = now.instant + .seconds(10)
                now.wall = now.wall.adding(seconds: wall)
                let time = try #require(follower.shard.shownTime(at: now))
                let passed = Int64(time.milliseconds) - Int64(leaders.milliseconds)
                #expect(abs(passed - 10_000) < 100)
            }
        }
    }

    /// Or a compaction would take away what others still show.
    @Test func theTimeIsUnknownBeforeTheFirstHeartbeat() throws {
        var host = try GroupHost(1...3)
        try host.start(4)
        #expect(host[4].shard.shownTime(at: host.now) == nil)
        #expect(host[4].shard.timeOfExpiry(at: host.now) == nil)
    }
}
