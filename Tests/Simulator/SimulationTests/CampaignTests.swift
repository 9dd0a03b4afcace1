// The order in which `make sim` takes its worlds, and what it reports.
import Foundation
import ProcessSupport
import Simulation
import Testing

@Suite struct CampaignTests {
    private let kinds = [
        WorldKind("slow --seed", fixedSeeds: 1), WorldKind("fast --seed", fixedSeeds: 2),
    ]

    /// Runs one world at a time. A slow one takes ten seconds, and a fast one takes one.
    private func run(_ campaign: inout Campaign, bad: Set<String> = []) -> [String] {
        var (order, elapsed) = ([String](), Duration.zero)
        while order.count < 1_000, let turn = campaign.next(after: elapsed) {
            let time = Duration.seconds(turn.arguments.hasPrefix("slow") ? 10 : 1)
            campaign.finish(turn, after: time, isGood: !bad.contains(turn.arguments))
            order.append(turn.arguments)
            elapsed += time
        }
        return order
    }

    @Test func aBadWorldStopsNoOtherAndIsListed() {
        var campaign = Campaign(kinds, seeds: .fixed)
        let order = run(&campaign, bad: ["fast --seed 1"])
        #expect(order == ["slow --seed 1", "fast --seed 1", "fast --seed 2"])
        let end = ["again: martlet-sim fast --seed 1", "3 worlds of 2 kinds, 1 bad"]
        #expect(campaign.summary.suffix(2) == end)
    }

    @Test func allKindsGetTheSameTime() {
        var campaign = Campaign(kinds, seeds: .from(100, for: .seconds(60)))
        let order = run(&campaign)
        #expect(order.filter { $0.hasPrefix("slow") } == (100..<103).map { "slow --seed \($0)" })
        #expect(order.filter { $0.hasPrefix("fast") } == (100..<130).map { "fast --seed \($0)" })
    }

    @Test func theShortestRunHasEveryKind() {
        var campaign = Campaign(kinds, seeds: .from(7, for: .zero))
        #expect(run(&campaign) == ["slow --seed 7", "fast --seed 7"])
    }

    @Test func freeCoresTakeDifferentKinds() {
        var campaign = Campaign(kinds, seeds: .from(7, for: .seconds(60)))
        let begun = (0..<3).map { _ in campaign.next(after: .zero)?.arguments }
        #expect(begun == ["slow --seed 7", "fast --seed 7", "slow --seed 8"])
    }

    @Test func theCommandRunsItsWorldsAsProcesses() throws {
        var program = Program("campaign", "--minutes", "0", "--seed", "1", "--only", "scenario")
        program.executable = Program.builtFolder.appending(path: "martlet-sim")
        let report = try Tool.succeed(program, within: .seconds(120))
        #expect(report.hasSuffix("\n4 worlds of 4 kinds, 0 bad\n"), "\(report)")
        program.arguments = ["campaign", "--at-most", "2", "--only", "scenario"]
        let fixed = try Tool.succeed(program, within: .seconds(120))
        #expect(fixed.hasSuffix("\n8 worlds of 4 kinds, 0 bad\n"), "\(fixed)")
    }
}
