/// `martlet-sim placement-model`: measures the planner on a model of a large cluster.
import ArgumentParser
import Glibc
import Simulation

extension PlacementModel.Change: ExpressibleByArgument {}

struct PlacementModelCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "placement-model",
        abstract: "Run the planner on a large cluster without Raft; exit 1 if it moves badly.")

    @Option(help: "What happens to the cluster; by default each in turn.")
    var change: PlacementModel.Change?
    @Option(help: "The number of stores.") var stores = 1_000
    @Option(help: "The number of regions.") var regions = 1_000_000
    @Option(help: "The seed of the regions' sizes and places.") var seed: UInt64 = 1

    func validate() throws {
        let counts = PlacementModel.storeCounts
        guard counts.contains(stores) else {
            throw ValidationError("--stores is from \(counts.lowerBound) to \(counts.upperBound)")
        }
        guard (50 * stores...3_000 * stores).contains(regions) else {
            throw ValidationError("--regions is from 50 to 3000 times --stores")
        }
    }

    func run() throws {
        var isGood = true
        for change in change.map({ [$0] }) ?? PlacementModel.Change.allCases {
            var model = try PlacementModel(change, stores: stores, regions: regions, seed: seed) {
                ProcessorTime.ofProcess
            }
            let result = try model.run()
            var usage = rusage()
            getrusage(RUSAGE_SELF.rawValue, &usage)
            print(
                "\(change.rawValue): \(result); the process has used \(usage.ru_maxrss >> 10) MiB")
            isGood = isGood && result.isGood
        }
        if !isGood { throw ExitCode.failure }
    }
}
