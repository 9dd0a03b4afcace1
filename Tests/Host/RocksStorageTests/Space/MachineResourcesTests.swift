// What a control group leaves of the machine, told by files as Linux has them.
import Foundation
import RocksStorage
import Testing

@Suite struct MachineResourcesTests {
    private let folder = TemporaryFolder()

    private func write(_ text: String, to path: String) throws {
        let path = folder.path + path
        try FileManager.default.createDirectory(
            atPath: (path as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
        try Data("\(text)\n".utf8).write(to: URL(fileURLWithPath: path))
    }

    private func measure() throws -> MachineResources {
        try write("Name:\tx\nCpus_allowed:\tffffffff,ffffffff", to: "/proc/self/status")
        return MachineResources.measured(root: folder.path)
    }

    @Test func withoutControlGroupsAllProcessorsCount() throws {
        #expect(try measure().cores == 64)
    }

    @Test func oneCoreIsLeftToTheOthers() {
        let loops = [1, 2, 64].map {
            MachineResources(memoryBytes: 16 << 30, cores: $0, fileDescriptors: 1024).eventLoops
        }
        #expect(loops == [1, 1, 63])
    }

    @Test func theMemoryLimitsTheEventLoops() {
        let loops = [64, 512, 1_024, 4_096].map {
            MachineResources(memoryBytes: $0 << 20, cores: 64, fileDescriptors: 1024).eventLoops
        }
        #expect(loops == [1, 1, 3, 15])
    }

    /// History: a container with two of 64 processors got 64 event loops.
    @Test(arguments: [
        ("200000 100000", 2), ("150000 100000", 2), ("5000 100000", 1), ("max 100000", 64),
        ("nonsense", 64),
    ]) func theQuotaOfProcessorTimeCounts(quota: String, cores: Int) throws {
        try write("0::/pod/box", to: "/proc/self/cgroup")
        try write("800000 100000", to: "/sys/fs/cgroup/pod/box/cpu.max")
        try write(quota, to: "/sys/fs/cgroup/pod/cpu.max")
        #expect(try measure().cores == min(cores, 8), "the least of all groups above")
    }

    @Test func theLowerOfBothLimitsOfMemoryCounts() throws {
        try write("0::/unit", to: "/proc/self/cgroup")
        try write("8388608", to: "/sys/fs/cgroup/unit/memory.max")
        try write("max", to: "/sys/fs/cgroup/unit/memory.high")
        #expect(try measure().memoryBytes == 8 << 20)
        try write("4194304", to: "/sys/fs/cgroup/unit/memory.high")
        #expect(try measure().memoryBytes == 4 << 20)
    }

    @Test(arguments: [("300000", 3), ("-1", 64)])
    func soItDoesInVersionOne(quota: String, cores: Int) throws {
        try write("7:cpu,cpuacct:/box\n3:memory:/box", to: "/proc/self/cgroup")
        try write(quota, to: "/sys/fs/cgroup/cpu/box/cpu.cfs_quota_us")
        try write("100000", to: "/sys/fs/cgroup/cpu/box/cpu.cfs_period_us")
        try write("4194304", to: "/sys/fs/cgroup/memory/memory.limit_in_bytes")
        #expect(try measure().cores == cores)
        #expect(try measure().memoryBytes == 4 << 20)
    }
}
