// The planner on a small instance of the model of a large cluster.

import Simulation
import Testing

@Suite struct PlacementModelTests {
    @Test(arguments: PlacementModel.Change.allCases)
    func thePlannerMovesLittleMoreThanItMust(_ change: PlacementModel.Change) throws {
        var model = try PlacementModel(change, stores: 12, regions: 600, seed: 1) { .zero }
        let result = try model.run()
        #expect(result.isGood && result.moves + result.transfers > 0, "\(result)")
        #expect(result.emptiestPercent >= 94 && result.fullestPercent <= 105, "\(result)")
    }
}
