// A buffer passes its elements on in their order, and can be used again.
import Base
import Testing

@Suite struct ArrayDrainTests {
    @Test(arguments: 0..<5) func orderAndCapacityStay(count: Int) {
        var buffer = Array(0..<count)
        var taken: [Int] = []
        buffer.drain { taken.append($0) }
        #expect(taken == Array(0..<count))
        #expect(buffer.isEmpty && buffer.capacity >= count)
    }
}
