// Where the cross-node reader asks, without a world.
import Base
import Simulation
import Testing

@Suite struct CrossNodeReaderTests {
    @Test func itAsksADeposedLeaderOrSometimesAnotherNode() throws {
        var shape = Shape()
        shape.nodes = 3
        #expect(CrossNodeReader(shape: shape) == nil)
        shape.hasCrossNodeReader = true
        let reader = try #require(CrossNodeReader(shape: shape))
        var generator = SeededGenerator(seed: 1)
        func asked(deposed: Int?) -> Set<Int?> {
            Set(
                (0..<100).map { _ in reader.drawNode(after: 1, deposed: deposed, from: &generator) }
            )
        }
        #expect(asked(deposed: 1) == [1])
        #expect(asked(deposed: nil) == [nil, 0, 2])
    }
}
