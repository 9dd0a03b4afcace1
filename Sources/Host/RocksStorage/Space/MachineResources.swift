/// The resources of the machine that this process may use: the minimum of the hardware, the control
/// group and the process limits.
package import Base
private import Glibc

package struct MachineResources: Hashable, Sendable {
    package var memoryBytes: Int
    package var cores: Int
    package var fileDescriptors: Int

    package init(memoryBytes: Int, cores: Int, fileDescriptors: Int) {
        self.memoryBytes = memoryBytes
        self.cores = cores
        self.fileDescriptors = fileDescriptors
    }

    /// The default number of event loops. One core remains for the threads of log and data, the
    /// kernel and clients on the same machine. With an event loop on every core they displace each
    /// other from the processor caches, and a request takes a fifth more time. A container may see
    /// more cores than its memory can supply.
    package var eventLoops: Int {
        max(1, min(cores - 1, (memoryBytes - Self.memoryBytesOfStore) / Self.memoryBytesPerLoop))
    }

    /// The memory that a node needs for the program, the cache and the memtables.
    private static let memoryBytesOfStore = 256 << 20
    /// The memory for an event loop's minimum shares of requests and responses, with their copies
    /// on the way to the disk.
    private static let memoryBytesPerLoop = 256 << 20
    /// With at least this much memory, all limits can be reached at once at their full sizes.
    private static let memoryBytesAmple = 4 << 30

    /// The least memory with which a node survives full load.
    package static func memoryBytesNeeded(eventLoops: Int) -> Int {
        memoryBytesOfStore + eventLoops * memoryBytesPerLoop
    }

    package var memoryScale: MemoryScale {
        MemoryScale(availableBytes: memoryBytes, of: Self.memoryBytesAmple)
    }

    /// - Parameter root: the folder that contains `/proc` and `/sys`.
    package static func measured(root: String = "") -> MachineResources {
        let physical = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
        let cores = allowedCores(root) ?? sysconf(Int32(_SC_NPROCESSORS_ONLN))
        var limit = rlimit()
        let limited = getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0
        return MachineResources(
            memoryBytes: min(physical, controlGroupMemory(root) ?? .max),
            cores: max(1, min(cores, controlGroupCores(root) ?? .max)),
            fileDescriptors: limited ? Int(clamping: limit.rlim_cur) : 1024)
    }

    /// The number of processors that this process may use, from `Cpus_allowed: ff,ffffffff` in its
    /// status; nil if the system does not report it.
    private static func allowedCores(_ root: String) -> Int? {
        guard let status = text(root + "/proc/self/status"),
            let line = status.split(separator: "\n").first(where: {
                $0.hasPrefix("Cpus_allowed:")
            })
        else { return nil }
        let count = line.dropFirst("Cpus_allowed:".count).reduce(0) { sum, digit in
            sum + (digit.hexDigitValue?.nonzeroBitCount ?? 0)
        }
        return count > 0 ? count : nil
    }

    private static func controlGroupMemory(_ root: String) -> Int? {
        // "max" means that there is no limit. The root group of version 2 has no such file.
        // Above `memory.high` the kernel throttles a process until it hardly runs.
        least(of: "memory", root) { group, isUnified in
            (isUnified ? ["max", "high"] : ["limit_in_bytes"])
                .compactMap { text("\(group)/memory.\($0)").flatMap { Int($0) } }.min()
        }
    }

    /// The processor time per period that the control group allows, in processors, rounded up. A
    /// container with two of 64 processors can run on all of them, but more threads only use up its
    /// time sooner.
    private static func controlGroupCores(_ root: String) -> Int? {
        least(of: "cpu", root) { group, isUnified in
            let words =
                isUnified
                ? text(group + "/cpu.max")?.split(separator: " ").map(String.init) ?? []
                : ["quota", "period"].compactMap { text("\(group)/cpu.cfs_\($0)_us") }
            // "max" or -1 means that there is no limit.
            guard words.count == 2, let quota = Int(words[0]), let period = Int(words[1]),
                quota > 0, period > 0
            else { return nil }
            return (quota - 1) / period + 1
        }
    }

    /// The minimum limit of this process's control group and its parents, in version 2 or 1.
    private static func least(
        of controller: String, _ root: String,
        _ limit: (_ group: String, _ isUnified: Bool) -> Int?
    ) -> Int? {
        guard let groups = text(root + "/proc/self/cgroup") else { return nil }
        var least: Int?
        for line in groups.split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isUnified = fields[0] == "0" && fields[1].isEmpty
            guard isUnified || fields[1].split(separator: ",").contains(Substring(controller))
            else { continue }
            let folder = root + "/sys/fs/cgroup" + (isUnified ? "" : "/" + controller)
            var group = String(fields[2])
            while true {
                if let limit = limit(folder + group, isUnified) {
                    least = min(least ?? .max, limit)
                }
                guard group != "/", !group.isEmpty else { break }
                group = SystemFiles.parent(of: group)
            }
        }
        return least
    }

    /// Returns nil if the file does not exist, because not every system has control groups.
    private static func text(_ path: String) -> String? {
        do throws(SystemFailure) {
            var bytes = try SystemFiles.read(path)
            if bytes.last == UInt8(ascii: "\n") { bytes.removeLast() }
            return String(decoding: bytes, as: UTF8.self)
        } catch {
            return nil
        }
    }
}
