// The order of the writes of a batch of which locks stop some.
import Base
import Node
import Testing

@Suite struct StoppedWritesTests {
    private static let key = Key([1])

    @Test(arguments: [KeyLocks.Turn.held(key), .waits, .dismissed])
    func aStoppedWriteStopsOnlyLaterWritesOfItsKey(turn: KeyLocks.Turn) {
        var writes = StoppedWrites()
        #expect(writes.order(turn, at: 1, of: Self.key) == turn)
        #expect(writes.order(.passes, at: 0, of: Self.key) == .passes)
        #expect(writes.order(.passes, at: 2, of: Key([2])) == .passes)
        #expect(writes.order(.passes, at: 3, of: Self.key) == .held(Self.key))
    }

    @Test(arguments: [KeyLocks.Turn.passes, .timedOut(key)])
    func theEndOfAWaitFreesTheNextWriteButNoneBehindAReturnedOne(end: KeyLocks.Turn) {
        var writes = StoppedWrites()
        for position in [1, 0, 3] { _ = writes.order(.waits, at: position, of: Self.key) }
        #expect(writes.order(.passes, at: 2, of: Self.key) == .held(Self.key))
        #expect(writes.order(end, at: 0, of: Self.key) == end)
        #expect(writes.order(.passes, at: 1, of: Self.key) == .passes)
        #expect(writes.order(.passes, at: 3, of: Self.key) == .held(Self.key))
    }
}
