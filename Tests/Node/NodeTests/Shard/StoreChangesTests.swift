// What becomes of the changes of stores that are asked of one store: by events alone.

import API
import Base
import ClusterAdmin
import Node
import Placement
import Raft
import Raw
import Replication
import Testing

struct StoreChangesTests {
    private var changes = StoreChanges()
    private var now = Instant.origin

    private typealias Asker = StoreChanges.Asker

    private static func view(
        _ voters: [UInt32], learners: [UInt32] = [], next: UInt32 = 2, leads: Bool = true
    ) throws -> StoreChanges.View {
        let group = try GroupHost(1...3)
        let leader = try #require(group.leader)
        var status = try #require(leader.status)
        status.replica = ReplicaID(on: StoreID(1))
        status.leader = ReplicaID(on: StoreID(leads ? 1 : 2))
        status.role = leads ? .leader : .follower
        status.isServing = leads
        status.membership = Membership(
            voters: voters.map { ReplicaID(on: StoreID($0)) },
            learners: learners.map { ReplicaID(on: StoreID($0)) })
        var table = StoreTable()
        table.next = next
        var view = StoreChanges.View(own: StoreID(1), status: status, cluster: nil, table: table)
        (view.ownAddress, view.addresses) = ("http://one", [StoreID(2): "http://two"])
        return view
    }

    private static func asker(_ token: HostTicket) -> Asker { Asker(core: 0, token: token) }

    private mutating func step(_ event: StoreChanges.Event) -> [StoreChanges.Effect] {
        changes.step(event, at: now)
    }

    private mutating func expect(_ event: StoreChanges.Event, makes wanted: [StoreChanges.Effect]) {
        let effects = step(event)
        #expect(effects == wanted)
    }

    @Test mutating func aStoreWithoutRegionOneDrainsAndYields() throws {
        var cluster = ClusterState()
        cluster.stores = [StoreID(1): StoreRecord(), StoreID(4): StoreRecord()]
        let view = StoreChanges.View(own: StoreID(4), status: nil, cluster: cluster, table: .init())
        let (first, second) = (GroupChangeID(1), GroupChangeID(2))
        expect(
            .asked(.drain(StoreID(4)), Self.asker(1), view),
            makes: [.change(.first, first, .yield, nil)])
        let again = step(.asked(.drain(StoreID(4)), Self.asker(2), view))
        #expect(Self.refusal(again)?.code == .changeInProgress)
        expect(.told(first, .done), makes: [.done(Self.asker(1), .stores())])
        expect(.ends(nil, cluster), makes: [.change(.first, second, .stop, nil)])
        expect(.told(second, .done), makes: [.yielded])
    }

    @Test mutating func onlyAFormerMemberMayStopUnchecked() throws {
        var view = try Self.view([1, 2])
        (view.table[view.own], view.table.next) = ("http://one", 4)
        func ask(_ store: UInt32) -> StoreChanges.Event {
            .asked(.mayStop(StoreID(store)), Self.asker(1), view)
        }
        expect(ask(1), makes: [.done(Self.asker(1), .stores(ifSafeToStop: view.own))])
        expect(ask(3), makes: [.done(Self.asker(1), .stores())])
        // The table changes first, so store 2 still votes.
        for store: UInt32 in [2, 4] {
            let effects = step(ask(store))
            #expect(Self.refusal(effects)?.code == .storeNotFound)
        }
        view.isExcluded = true
        expect(ask(1), makes: [.done(Self.asker(1), .stores())])
    }

    @Test mutating func aRegionWithoutALocalReplicaIsReferredToItsLeader() throws {
        var view = try Self.view([1])
        view.status = nil
        let command = StoreCommand.transfer(region: 2, to: StoreID(2))
        expect(.asked(command, Self.asker(1), view), makes: [.refer(Self.asker(1), to: GroupID(2))])
    }

    @Test(arguments: [true, false])
    mutating func onlyAnActiveClusterNeedsThePlanner(isActive: Bool) throws {
        var view = try Self.view([1, 2, 3])
        view.table[view.own] = "http://one"
        view.cluster = isActive ? ClusterState() : nil
        let join = StoreCommand.join(address: "http://x", nonce: nil, shown: .clear)
        for command in [.undrain(view.own), join] {
            guard case .call(let call)? = step(.asked(command, Self.asker(1), view)).last else {
                Issue.record("the planner is not asked: \(command)")
                continue
            }
            let effects = step(.answered(call, .unanswered, view))
            #expect(Self.refusal(effects)?.code == (isActive ? .outcomeUnknown : nil))
            #expect(isAddition(effects) == (command == join && !isActive))
        }
    }

    @Test mutating func aTransferNeedsAReplicaOnItsTarget() throws {
        var view = try Self.view([1, 2, 3], next: 5)
        view.status?.membership.number = 1
        view.table[StoreID(4)] = "http://four"
        let effects = step(.asked(.transfer(region: 1, to: StoreID(4)), Self.asker(1), view))
        #expect(Self.refusal(effects)?.detail.hasSuffix("move 1 --from 1 --to 4.") == true)
    }

    private static func refusal(_ effects: [StoreChanges.Effect]) -> Problem? {
        guard effects.count == 1, case .refused(_, let problem) = effects[0] else { return nil }
        return problem
    }

    private static func id(_ effects: [StoreChanges.Effect]) throws -> GroupChangeID {
        let ids = effects.compactMap { effect -> GroupChangeID? in
            if case .change(_, let id, _, _) = effect { id } else { nil }
        }
        return try #require(ids.count == 1 ? ids[0] : nil)
    }

    /// History: a drain took the place of a join in hand, whose caller was never answered.
    @Test mutating func aDrainLeavesTheJoinInHandAlone() throws {
        let view = try Self.view([1, 2])
        let asked = StoreCommand.join(address: "http://x", nonce: nil, shown: .clear)
        let join = try Self.id(step(.asked(asked, Self.asker(1), view)))
        let drain = step(.asked(.drain(StoreID(1)), Self.asker(2), view))
        let problem = try #require(Self.refusal(drain))
        #expect(problem.code == .changeInProgress)
        #expect(problem.code.retryAfter == 1)
        expect(
            .told(join, .done),
            makes: [
                .learn(StoreID(3), address: "http://x"), .done(Self.asker(1), .joined(StoreID(3))),
            ])
        _ = try Self.id(step(.asked(.drain(StoreID(1)), Self.asker(3), view)))
    }

    @Test mutating func whoJoinsTakesThePlaceOfWhoIsGone() throws {
        var view = try Self.view([1, 2, 3], next: 4)
        view.addresses[StoreID(3)] = "http://three"
        let join = StoreChanges.Event.asked(
            .join(address: "http://three", nonce: "n", shown: .clear), Self.asker(1), view)
        // Reached, it is another that says so of itself.
        #expect(isAddition(step(join)))
        changes = StoreChanges()
        // It may be starting, or come from somewhere else.
        view.absent = [StoreID(3)]
        let again = StoreChanges.Event.asked(
            .join(address: "http://three", nonce: "n", shown: .clear), Self.asker(1), view)
        #expect(Self.refusal(step(again))?.code == .changeInProgress)
        now = now + Limits.storeGoneAfter
        let effects = step(again)
        guard case .change(_, let id, .remove(StoreID(3)), _)? = effects.first else {
            Issue.record("\(effects)")
            return
        }
        let told = step(.told(id, .done))
        #expect(told.first == .forget(StoreID(3)))
        #expect(Self.refusal(Array(told.dropFirst()))?.code == .changeInProgress)
        let next = try Self.view([1, 2], next: 4)
        let last = step(
            .asked(.join(address: "http://three", nonce: "n", shown: .clear), Self.asker(2), next))
        #expect(isAddition(last))
    }

    private func isAddition(_ effects: [StoreChanges.Effect]) -> Bool {
        if case .change(_, _, .add(StoreID(4)), _)? = effects.first { true } else { false }
    }

    /// History: with one of three dead, the other follower was removed by mistake, and the leader
    /// waited for the dead one.
    @Test mutating func noRemovalLeavesTooFew() throws {
        var view = try Self.view([1, 2, 3])
        view.absent = [StoreID(2)]
        let problem = Self.refusal(step(.asked(.remove(StoreID(3)), Self.asker(1), view)))
        #expect(problem?.code == .membershipConflict)
        #expect(problem?.detail.contains("martlet stores --remove 2") == true)
        _ = try Self.id(step(.asked(.remove(StoreID(2)), Self.asker(2), view)))
    }

    /// History: (1) a join was refused, (2) another leader gave the number to another store, (3)
    /// the first leader called that store at the address of the refused one.
    @Test mutating func whoIsNotTakenLeavesNoAddress() throws {
        let join = StoreCommand.join(address: "http://x", nonce: nil, shown: .clear)
        for result in [GroupChangeResult.overloaded, .notLeader(nil), .underWay, .unknown] {
            let asked = step(.asked(join, Self.asker(1), try Self.view([1, 2])))
            let told = step(.told(try Self.id(asked), result))
            #expect(!(asked + told).contains(.learn(StoreID(3), address: "http://x")))
        }
    }

    @Test mutating func aNewStoreGetsAnUnusedNumber() throws {
        for (next, number) in [(2, 8), (8, 8), (9, 9)] as [(UInt32, UInt32)] {
            changes = StoreChanges()
            let view = try Self.view([1, 2], learners: [7], next: next)
            let join = StoreCommand.join(address: "http://x", nonce: nil, shown: .clear)
            let effects = step(.asked(join, Self.asker(1), view))
            guard effects.count == 1,
                case .change(_, _, .add(StoreID(number)), let table?) = effects[0]
            else {
                Issue.record("\(effects)")
                continue
            }
            #expect(table.next == number + 1)
            #expect(table[StoreID(number)] == "http://x")
            #expect(table[StoreID(1)] == "http://one")
        }
    }

    /// A leader whose address is recorded first asks the planner, which is not active here.
    private mutating func ask(
        _ join: StoreCommand, _ token: HostTicket, _ view: StoreChanges.View
    ) -> [StoreChanges.Effect] {
        let effects = step(.asked(join, Self.asker(token), view))
        guard case .call(let call)? = effects.first else { return effects }
        return step(.answered(call, .notActive, view))
    }

    /// A container listens on [::], to which other stores cannot connect.
    @Test mutating func noNodeJoinsAStoreThatCannotBeCalled() throws {
        let join = StoreCommand.join(address: "http://x", nonce: nil, shown: .clear)
        var view = try Self.view([1])
        view.ownAddress = nil
        let problem = try #require(Self.refusal(ask(join, 1, view)))
        #expect(problem.code == .membershipConflict)
        #expect(problem.detail.contains("--advertise"))
        // Addresses from before a restart are still valid.
        view.table[StoreID(1)] = "http://known"
        guard case .change(_, _, _, let table?) = ask(join, 2, view).last
        else {
            Issue.record("it is not asked for")
            return
        }
        #expect(table[StoreID(1)] == "http://known")
    }

    /// History: a joining node died before it had stored its identity. Two such stores blocked all
    /// further joins.
    @Test mutating func whoAsksAgainGetsTheSameNumber() throws {
        let join = StoreCommand.join(address: "http://x", nonce: "n", shown: .clear)
        var view = try Self.view([1, 2])
        let effects = ask(join, 1, view)
        guard case .change(_, let id, .add(StoreID(3)), let table?) = effects.last else {
            Issue.record("\(effects)")
            return
        }
        _ = step(.told(id, .done))
        view = try Self.view([1, 2], learners: [3])
        view.table = table
        let again = ask(join, 2, view)
        #expect(
            again == [
                .learn(StoreID(3), address: "http://x"), .done(Self.asker(2), .joined(StoreID(3))),
            ])
        // A store that has connected has an identity, so this request comes from another node.
        var called = view
        called.called = [StoreID(3)]
        var voting = try Self.view([1, 2, 3])
        voting.table = table
        var removed = try Self.view([1, 2])
        removed.table = table
        var stranger = view
        stranger.table[StoreID(3)] = nil
        for view in [called, voting, removed, stranger] {
            changes = StoreChanges()
            let effects = ask(join, 1, view)
            guard case .change(_, _, .add(StoreID(4)), _) = effects.last else {
                Issue.record("\(view)")
                continue
            }
        }
    }

    @Test mutating func whatCannotBeginSaysWhyAndLeavesNothing() throws {
        let join = StoreCommand.join(address: "http://x", nonce: nil, shown: .clear)
        let three = try Self.view([1, 2, 3])
        let other = try Self.view([1, 2, 3], leads: false)
        let cases: [(StoreCommand, StoreChanges.View, ProblemCode, String)] = [
            (join, other, .notLeader, "Store 2 leads at http://two"),
            (.remove(StoreID(3)), other, .notLeader, "Store 2 leads at http://two"),
            (.remove(StoreID(9)), three, .storeNotFound, "Store 9"),
            (.remove(StoreID(1)), three, .storeLeads, "martlet transfer-leader 2"),
            (.remove(StoreID(1)), try Self.view([1]), .membershipConflict, "Store 1 is the only"),
            (.drain(StoreID(99)), three, .storeNotFound, "Store 99"),
            (.drain(StoreID(2)), three, .membershipConflict, "ask store 2, at http://two"),
            (.transfer(region: 1, to: StoreID(9)), three, .storeNotFound, "Store 9"),
            (join, try Self.view([1], learners: [5, 6]), .storesJoining, "Stores 5 and 6"),
        ]
        for (change, view, code, words) in cases {
            let answer = step(.asked(change, Self.asker(1), view))
            let problem = try #require(Self.refusal(answer), "\(change)")
            #expect(problem.code == code, "\(change)")
            #expect(problem.detail.contains(words), "\(problem.detail)")
        }
        _ = try Self.id(step(.asked(.remove(StoreID(3)), Self.asker(2), three)))
    }

    /// History: a follower advised repeating the request, and the client did so forever.
    @Test mutating func whoAsksTheWrongStoreIsToldTheRightOne() throws {
        let view = try Self.view([1, 2, 3], leads: false)
        let answer = step(.asked(.remove(StoreID(3)), Self.asker(1), view))
        let problem = try #require(Self.refusal(answer))
        #expect(problem.leader == "http://two")
        #expect(problem.code.retry == "no")
        #expect(problem.code.retryAfter == nil)
    }

    @Test mutating func eachWordOfTheShardHasItsAnswer() throws {
        let cases: [(GroupChangeResult, ProblemCode)] = [
            (.notLeader(StoreID(2)), .notLeader), (.notLeader(nil), .noLeader),
            (.underWay, .changeInProgress), (.overloaded, .overloaded),
            (.impossible("so"), .membershipConflict), (.timedOut, .outcomeUnknown),
            (.unknown, .outcomeUnknown),
        ]
        let view = try Self.view([1, 2, 3])
        for (result, code) in cases {
            let change = try Self.id(step(.asked(.remove(StoreID(3)), Self.asker(4), view)))
            let answered = step(.told(change, result))
            #expect(Self.refusal(answered)?.code == code)
            // A result that is reported twice is answered once.
            expect(.told(change, result), makes: [])
        }
    }

    /// A shutdown waits for obstacles only for a limited time, and other changes continue.
    @Test mutating func theEndAsksAgainAndNotForEver() throws {
        let view = try Self.view([1, 2, 3])
        let other = try Self.id(step(.asked(.remove(StoreID(3)), Self.asker(1), view)))
        let yield = try Self.id(step(.ends(view.status, nil)))
        expect(.told(yield, .underWay), makes: [])
        expect(
            .told(other, .done),
            makes: [.forget(StoreID(3)), .done(Self.asker(1), .stores())])
        now = try #require(changes.nextDeadline)
        let asked = try Self.id(step(.deadlineReached))
        #expect(asked == yield)
        expect(.told(yield, .timedOut), makes: [])
        now = now + Limits.leaderYields
        expect(.deadlineReached, makes: [.yielded])
        #expect(changes.nextDeadline == nil)
        expect(.told(yield, .done), makes: [])
        let again = try Self.id(step(.ends(view.status, nil)))
        expect(.told(again, .done), makes: [.yielded])
    }

    @Test(arguments: [0, 3, 100])
    mutating func theEndWaitsWhileLeadersLeave(periodsWithProgress: Int) throws {
        _ = step(.ends(try Self.view([1, 2, 3]).status, nil))
        for period in 0..<100 {
            expect(.leads(1_000 - min(period, periodsWithProgress)), makes: [])
            if step(.deadlineReached) == [.yielded] { break }
            now = try #require(changes.nextDeadline)
        }
        let wanted = Limits.leaderYields * (periodsWithProgress + 1)
        #expect(now.since(.origin) == min(wanted, Limits.leaderYieldsMax))
    }

    @Test mutating func aChangeThatCopiesDataWaitsAsLongAsItsRequest() throws {
        var view = try Self.view([1, 2, 3])
        view.cluster = ClusterState()
        let (source, asker) = (StoreID(3), Asker(core: 0, token: 1, timeout: .seconds(600)))
        for command in [StoreCommand.move(region: 2, from: source, to: view.own), .remove(source)] {
            let waits = step(.asked(command, asker, view)).map { effect -> Duration? in
                if case .call(let call) = effect { call.wait } else { nil }
            }
            #expect(waits == [.seconds(599)])
        }
    }

    @Test mutating func afterASplitAFollowerOfTheFirstRegionYieldsToo() throws {
        var status = try Self.view([1, 2], leads: false).status
        status?.region =
            RegionSplit(of: .whole, border: RawSpace.key(Key(utf8: "m")), child: GroupID(2)).parent
        expect(.ends(status, nil), makes: [.change(.first, GroupChangeID(1), .stop, nil)])
    }

    @Test mutating func aSplitOrATransferThatTimesOutHasNotHappened() throws {
        let view = try Self.view([1, 2])
        let wanted: [StoreCommand] = [
            .split(region: 1, border: Key(utf8: "rm")), .transfer(region: 1, to: StoreID(2)),
        ]
        for change in wanted {
            let id = try Self.id(step(.asked(change, Self.asker(1), view)))
            let answered = step(.told(id, .timedOut))
            #expect(Self.refusal(answered)?.code == .deadlineExceeded)
        }
    }

    @Test mutating func whoLeadsNothingEndsAtOnce() throws {
        for view in [try Self.view([1, 2], leads: false), try Self.view([1])] {
            expect(.ends(view.status, nil), makes: [.yielded])
        }
    }
}
