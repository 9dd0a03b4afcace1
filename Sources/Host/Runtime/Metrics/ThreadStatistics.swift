/// Reads the names and CPU clocks of the threads of this process.
///
/// It finds them in /proc, because RocksDB starts its own, and a busy or hanging thread could not
/// report its time.
private import Glibc
private import Synchronization
internal import Telemetry

enum ThreadStatistics {
    /// TASK_COMM_LEN of Linux.
    private static let nameBytes = 16
    private static let times = Mutex(ThreadTimes())

    /// Must run on the event loop of core `index`, because it reads the clock of its own thread.
    static func measureLoop(ofCore index: Int, into scrape: inout Scrape) {
        guard let time = time(of: CLOCK_THREAD_CPUTIME_ID) else { return }
        scrape.add(.loopCPU, real: time / .seconds(1), [String(index)])
    }

    /// Omits the series if the threads cannot be read, as `ProcessStatistics` does.
    static func measurePools(into scrape: inout Scrape) {
        times.withLock { times in
            guard let process = time(of: CLOCK_PROCESS_CPUTIME_ID),
                let threads = readThreads(known: times.ids)
            else { return }
            times.note(threads, process: process)
            times.measure(into: &scrape)
        }
    }

    /// Returns all threads or nil, because an omitted one would be counted from its start again.
    /// The listing can skip a thread while another one ends, so the known ones are read too.
    private static func readThreads(known: Set<Int32>) -> [Int32: ThreadTimes.Reading]? {
        guard let folder = opendir("/proc/self/task") else { return nil }
        defer { closedir(folder) }
        var ids = known
        while let entry = readdir(folder) {
            let id = withUnsafePointer(to: &entry.pointee.d_name) {
                atoi(UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if id > 0 { ids.insert(id) }
        }
        var threads: [Int32: ThreadTimes.Reading] = [:]
        for id in ids {
            let pool = pool(of: id, in: dirfd(folder))
            // A thread that has ended meanwhile has no clock.
            guard let time = time(of: clock(ofThread: id)) else { continue }
            guard let pool else { return nil }
            threads[id] = (pool, time)
        }
        return threads
    }

    private static func pool(of id: Int32, in folder: Int32) -> ThreadPoolName? {
        let file = openat(folder, "\(id)/comm", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var name = [UInt8](repeating: 0, count: nameBytes)
        let count = read(file, &name, nameBytes)
        return count < 0 ? nil : ThreadPoolName(ofThread: name[..<count])
    }

    /// The clock that pthread_getcpuclockid(3) returns on Linux. /proc counts only in 10 ms.
    private static func clock(ofThread id: Int32) -> clockid_t { ~id << 3 | 6 }

    private static func time(of clock: clockid_t) -> Duration? {
        var time = timespec()
        guard clock_gettime(clock, &time) == 0 else { return nil }
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}
