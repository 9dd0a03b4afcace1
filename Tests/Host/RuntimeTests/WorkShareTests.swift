/// The share of time for the verification of JWTs.
import Base
import Runtime
import Testing

struct WorkShareTests {
    @Test func endlessWorkGetsItsShareAndOneBurstAfterAnyRest() {
        let (second, step): (UInt64, UInt64) = (1_000_000_000, 100_000)
        var share = WorkShare(oneIn: 8)
        for start in [0, 3600 * second] {
            var work: UInt64 = 0
            for time in stride(from: start, to: start + 8 * second, by: Int(step)) {
                guard share.nextStart.nanoseconds <= time else { continue }
                share.charge(nanoseconds: step, at: Instant(nanoseconds: time))
                work += step
            }
            #expect(work == second + WorkShare.burstNanoseconds)
        }
    }
}
