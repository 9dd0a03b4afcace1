// The work of a step is counted without any call from the code that does it.
import Glibc
import Runtime
import Testing

@Suite struct StepWorkTests {
    private final class Item {}

    private func largestStep(items: Int, perStep: Int) -> UInt64 {
        _ = StepWork.takeLargest()
        for number in 1...items {
            _ = Item()
            if number.isMultiple(of: perStep) { _ = StepWork.endStep() }
        }
        return StepWork.takeLargest()
    }

    @Test func onlyAStepWithoutABoundGrowsWithItsInput() {
        #expect(largestStep(items: 100_000, perStep: .max) >= 100_000)
        let bounded = largestStep(items: 100_000, perStep: 100)
        #expect((100..<10_000).contains(bounded))
    }

    @Test func allocatedBytesCountAndTimeDoesNot() {
        _ = StepWork.takeLargest()
        usleep(20_000)
        let block = malloc(64 * 5_000)
        let work = StepWork.takeLargest()
        free(block)
        #expect(work == 5_000)
    }
}
