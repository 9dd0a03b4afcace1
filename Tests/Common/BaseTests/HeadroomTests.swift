// The room beyond a shared limit: who gets it, and that it stays bounded.
import Base
import Testing

@Suite struct HeadroomTests {
    private static let limit = 1_024
    private var holdings = Holdings(beyond: limit)
    private var used = 0

    private func subject(_ number: UInt64) -> Headroom.Caller { .init(owner: 1 << 63 | number) }
    private func token(_ number: UInt64) -> Headroom.Caller { .init(owner: number) }

    /// Returns how much the caller has got.
    @discardableResult
    private mutating func takeAll(for caller: Headroom.Caller) -> Int {
        let before = used
        while used < 2 * Self.limit, holdings.take(1, for: caller, fits: used < Self.limit) {
            used += 1
        }
        return used - before
    }

    @Test mutating func aLoneCallerGetsTheWholeLimitAndNoMore() {
        #expect(takeAll(for: subject(1)) == Self.limit)
        #expect(takeAll(for: .withoutToken) == 0)
    }

    @Test mutating func eachGreedySubjectLeavesRoomForTheNext() {
        let taken = (1...8).map { takeAll(for: subject($0)) }
        #expect(taken.allSatisfy { $0 >= 4 }, "\(taken)")
    }

    @Test mutating func subjectsLeaveHalfToTokens() {
        for number in 1...1_000 as ClosedRange<UInt64> { takeAll(for: subject(number)) }
        #expect(used == Self.limit + Self.limit / 8)
        #expect(takeAll(for: token(1)) > 0)
        for number in 2...1_000 as ClosedRange<UInt64> { takeAll(for: token(number)) }
        #expect(used == Self.limit + Self.limit / 4)
    }

    @Test mutating func whatIsReleasedFreesTheHeadroomFirst() {
        takeAll(for: subject(1))
        let first = takeAll(for: subject(2))
        holdings.release(first, of: subject(1))
        used -= first
        #expect(takeAll(for: subject(1)) == 0)
        #expect(takeAll(for: subject(3)) == first)
        holdings.release(first, of: subject(3))
        #expect(holdings[subject(3)] == 0)
    }

    @Test func aSmallLimitHasAPlaceForEightSubjects() {
        let headroom = Headroom(beyond: 8)
        #expect(headroom.admits(1, to: subject(1), holding: 0, excess: 7))
        #expect(!headroom.admits(1, to: subject(1), holding: 1, excess: 0))
        #expect(!headroom.admits(1, to: subject(1), holding: 0, excess: 8))
    }
}
