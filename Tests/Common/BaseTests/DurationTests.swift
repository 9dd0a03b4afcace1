// The nanoseconds of short, long and negative durations.
import Base
import Testing

@Suite struct DurationTests {
    /// The attoseconds of 18,446,744,074 ns are the first that exceed 64 bits.
    @Test(arguments: [0, 1, 720_000_000, 18_446_744_073, 18_446_744_074, Int64.max])
    func nanosecondsAreExact(count: Int64) {
        #expect(Duration.nanoseconds(count).wholeNanoseconds == UInt64(count))
        #expect(Duration.nanoseconds(-count).wholeNanoseconds == 0)
    }

    @Test func anExtremeDurationSaturates() {
        #expect(Duration.seconds(Int64.max).wholeNanoseconds == UInt64.max)
    }
}
