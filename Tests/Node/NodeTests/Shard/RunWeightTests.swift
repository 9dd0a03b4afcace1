// A run is one step of its receiver, so it ends after a bounded amount of work.
import Base
import Commands
import Node
import Raw
import Testing

@Suite struct RunWeightTests {
    @Test(arguments: [(1, 10, 128), (1, 300_000, 4), (1, 1 << 20, 1), (50, 10, 3), (2_048, 0, 1)])
    func largeRequestsFillARunEarlier(commands: Int, valueBytes: Int, members: Int) {
        let put = RawPut(key: Key([1]), value: Bytes(repeating: 0, count: valueBytes))
        let request = RegionRequest(
            number: 1, deadline: .distantFuture,
            commands: Array(repeating: .raw(.put(put)), count: commands))
        let address = UnitAddress(core: 0, unit: .shard)
        var runs = Runs()
        for _ in 0..<members {
            #expect(!runs.isFull)
            runs.add(request, from: address, to: address)
        }
        #expect(runs.isFull)
        var sent: [Int] = []
        runs.send { sent.append($0.members.count) }
        #expect(sent == [members])
        #expect(runs.isEmpty && !runs.isFull)
    }
}
