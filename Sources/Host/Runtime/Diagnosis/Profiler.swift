/// Takes CPU profiles of the process, on a thread of its own. It costs nothing between them.
internal import API
internal import Base
private import CProfiler
internal import Dispatch
private import Glibc
internal import HTTP
internal import Synchronization
internal import Telemetry

package final class Profiler: Sendable {
    /// The timer and the signal belong to the process, which has several nodes in a playground.
    private static let isBusy = Atomic(false)

    private let queue = DispatchQueue(label: "profiler")
    private let interruption = DispatchSemaphore(value: 0)
    private let isStopped = Atomic(false)

    /// Must be called before the process has a second thread.
    package static func prepare() { profiler_prepare() }

    func take(seconds: Int, _ reply: @escaping ClusterReader.Reply) throws(Problem) {
        guard !Self.isBusy.exchange(true, ordering: .acquiring) else {
            throw Problem(
                .overloaded, "This node is taking another profile. Try again when that has ended.")
        }
        // The previous profile may have ended before its interruption arrived.
        while interruption.wait(timeout: .now()) == .success {}
        queue.async {
            let result = Result { () throws(Problem) in try self.sample(seconds: seconds) }
            Self.isBusy.store(false, ordering: .releasing)
            reply(result.map(ClusterReport.profile))
        }
    }

    /// Ends this and every later profile at once, so that none delays the end of the node.
    func stop() {
        isStopped.store(true, ordering: .sequentiallyConsistent)
        interrupt()
    }

    /// Ends the current profile, so that another can begin.
    func interrupt() { interruption.signal() }

    private func sample(seconds: Int) throws(Problem) -> Bytes {
        if let reason = profiler_load() {
            throw Problem(
                .profilerMissing,
                "The profiler cannot be loaded: \(String(cString: reason)). Install gperftools "
                    + "(Debian 12: libgoogle-perftools4), and ask again. No restart is needed.")
        }
        let (start, file) = (Clocks.now(), profiler_start())
        guard file >= 0 else { throw Self.failure(String(cString: strerror(errno))) }
        defer { close(file) }
        if !isStopped.load(ordering: .sequentiallyConsistent) {
            _ = interruption.wait(timeout: .now() + .seconds(seconds))
        }
        profiler_stop()
        let duration = Clocks.monotonic().since(start.instant)
        var samples = Bytes(repeating: 0, count: max(0, lseek(file, 0, SEEK_END)))
        guard pread(file, &samples, samples.count, 0) == samples.count,
            let profile = CPUProfile(gperftools: samples)
        else { throw Self.failure("its samples are incomplete") }
        var shortNames: [String: String] = [:]
        let pprof = profile.pprof(start: start.wall, duration: duration) { address in
            guard let text = profiler_name(UInt(address)) else { return "unknown" }
            defer { free(text) }
            let name = String(cString: text)
            let short = shortNames[name] ?? CPUProfile.shorten(name)
            shortNames[name] = short
            return short
        }
        return GzipEncoder(inputMax: pprof.count).encode(pprof)
    }

    private static func failure(_ reason: String) -> Problem {
        Problem(
            .internal,
            "The profiler has failed: \(reason). Check that /proc is mounted, and that the node "
                + "has free memory and file descriptors.")
    }
}
