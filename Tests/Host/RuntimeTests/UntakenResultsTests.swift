/// The limit for the results of reads that wait for an event loop.
import Runtime
import Synchronization
import Testing

struct UntakenResultsTests {
    @Test func readsWaitAboveTheLimitAndContinueInOrder() {
        let results = UntakenResults()
        let resumed = Mutex<[Int]>([])
        func numbers() -> [Int] { resumed.withLock { $0 } }
        results.add(bytes: UntakenResults.bytesMax - 1)
        #expect(!results.holdBack {})
        results.add(bytes: 1)
        for number in 0..<20 {
            let isHeld = results.holdBack { resumed.withLock { $0.append(number) } }
            #expect(isHeld)
        }
        results.remove(bytes: 1)
        #expect(numbers() == Array(0..<UntakenResults.resumedMax))

        results.add(bytes: 1)
        results.beginResumed()
        #expect(numbers().count == UntakenResults.resumedMax)

        // Reads with small results report no bytes, so each has to resume the next one.
        results.remove(bytes: UntakenResults.bytesMax)
        for _ in 1..<20 { results.beginResumed() }
        #expect(numbers() == Array(0..<20))
    }
}
