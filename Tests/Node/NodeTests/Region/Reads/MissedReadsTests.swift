// Reads that memory lacks are remembered until their requests follow.
import Base
import Commands
import Raw
import Shards
import Testing

@Suite struct MissedReadsTests {
    private func read(_ number: Int) -> Command { .raw(.get(Key(Bytes("k\(number)".utf8)))) }

    @Test func severalMissesWaitForTheirRequests() {
        var missed = MissedReads()
        for number in 1...3 { missed.add(read(number)) }
        let found = [1, 9, 2, 3, 3].map { missed.take(read($0)) }
        #expect(found == [true, false, true, true, false])
    }

    @Test func theirNumberIsBounded() {
        var missed = MissedReads()
        let numbers = 0...MissedReads.countMax
        for number in numbers { missed.add(read(number)) }
        let unknown = numbers.filter { !missed.take(read($0)) }
        #expect(unknown == [MissedReads.countMax])
    }

    @Test func aReadWhoseRequestNeverFollowsIsForgotten() {
        var missed = MissedReads()
        missed.add(read(1))
        missed.forget()
        missed.add(read(2))
        let isKnown = missed.take(read(2))
        #expect(isKnown)
    }
}
