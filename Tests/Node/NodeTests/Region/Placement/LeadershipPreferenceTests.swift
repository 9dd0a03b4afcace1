// What a store does whose disk is full, or slower than those of the others: it leaves the lead to
// them, and takes no more of their entries than it can hold.
import Commands
import Node
import Raw
import Replication
import Testing

@Suite struct LeadershipPreferenceTests {
    // Its writes would be refused for want of space, those of the others need not be.
    @Test func whoHasNoRoomGivesTheLeadAway() throws {
        var group = try GroupHost(1...3)
        let full = try #require(group.leader)
        full.see(free: 0)
        try group.settle()
        let next = try #require(group.leader)
        #expect(next.store != full.store && full.leadsOffered == 1)
        group.cut = [next.store.number]
        try group.pass(.seconds(10))
        let last = try #require(group.leader)
        #expect(last.store != full.store && last.store != next.store, "it stands back")
    }

    @Test func leadershipStaysIfAllDisksAreFull() throws {
        var group = try GroupHost(1...3)
        for _ in 0..<60 {
            for member in group.members { member.see(free: 0) }
            try group.pass(.seconds(1))
        }
        let offers = group.members.map(\.leadsOffered)
        #expect(offers.reduce(0, +) > 0 && offers.allSatisfy { $0 <= 2 }, "\(offers)")
        #expect(group.leader != nil)
    }

    // History: the transfer target lagged far behind, and all writes waited for the transfer.
    @Test func theLeadGoesToOneThatHasRoomAndEverything() throws {
        var group = try GroupHost(1...3)
        let leader = try #require(group.leader)
        let (full, late) = (group.followers[0], group.followers[1])
        late.holdsLog = true
        leader.put("a", "1")
        try group.settle()
        full.see(free: 0)
        // Not so long that its disk counts as slow.
        try group.pass(.milliseconds(400))
        leader.see(free: 0)
        try group.pass(.milliseconds(400))
        #expect(leader.leadsOffered == 0 && group.leader?.store == leader.store)
        late.holdsLog = false
        try group.settle()
        leader.see(free: 0)
        try group.settle()
        #expect(leader.leadsOffered == 1 && group.leader?.store == late.store)
    }

    // History: it took all that the leader sent until its log could not be written out any more.
    @Test func whoHasNoRoomTakesNoEntriesUntilItHas() throws {
        var group = try GroupHost(1...3)
        let leader = try #require(group.leader)
        let full = group.followers[0]
        full.see(free: 0)
        try group.settle()
        let last = full.status?.last
        leader.put("a", "1")
        try group.pass(.seconds(5))
        #expect(leader.outcomes == [.raw(.written(previous: nil))], "there is another one")
        #expect(full.status?.last == last && full.appendsWithoutRoom > 1)
        full.see(free: 1 << 29)
        try group.pass(.seconds(5))
        #expect(full.status?.applied == leader.status?.last)
    }

    // History: its log was quick and acknowledged them, its data was not, and all that lay between
    // the two was in memory.
    @Test func whoseDataIsSlowTakesNoMoreThanItMayHold() throws {
        var group = try GroupHost(1...3, unsyncedBytesLimit: 1_000)
        let leader = try #require(group.leader)
        let slow = group.followers[0]
        slow.holdsApplies = true
        for number in 0..<20 {
            leader.put("k\(number)", String(repeating: "x", count: 400))
            try group.pass(.milliseconds(50))
        }
        #expect(leader.outcomes.count == 20, "there is another one")
        let last = try #require(slow.status).last
        #expect(last < 8 && slow.appendsWithoutRoom > 0)
        slow.holdsApplies = false
        try group.pass(.seconds(5))
        #expect(slow.status?.applied == leader.status?.last)
    }
}
