/// Notifies systemd that the node is ready, alive or stopping (sd_notify(3)), if the service
/// manager has named a socket. Three kinds of datagrams do not justify linking libsystemd.
///
/// The node is ready when its port is open. Waiting for a majority could keep the other nodes from
/// being started. Sending never blocks, and only its first failure is reported.
internal import CommandSupport
internal import Glibc
internal import Runtime
internal import Settings
internal import Synchronization

final class ServiceNotices: Sendable {
    private let socketPath: String?
    /// Half of the watchdog timeout; nil without a watchdog.
    private let pulseInterval: Duration?
    private let pulses = Mutex<Task<Void, Never>?>(nil)
    private let hasFailed = Atomic(false)
    private let onFailure: @Sendable (SystemError) -> Void

    /// - Parameter onFailure: called for the first notification that cannot be sent.
    init(_ environment: [String: String], onFailure: @escaping @Sendable (SystemError) -> Void) {
        self.onFailure = onFailure
        socketPath = environment["NOTIFY_SOCKET"].flatMap { $0.isEmpty ? nil : $0 }
        let watched = environment["WATCHDOG_PID"].map { $0 == "\(getpid())" } ?? true
        let limit = environment["WATCHDOG_USEC"].flatMap { Int64($0) } ?? 0
        pulseInterval = watched && limit > 0 ? .microseconds(limit) / 2 : nil
    }

    /// Reports readiness. From now on, each watchdog notification requires a turn of every event
    /// loop.
    func ready(_ node: RunningNode, _ status: String) {
        send("READY=1\nSTATUS=\(status)")
        beat { try await node.turnEveryLoop() }
    }

    /// Reports the start of the drain, which stops the event loops. Later watchdog notifications
    /// only show that the process lives; the drain and systemd's stop have their own timeouts.
    func stopping() async {
        let pulse = pulses.withLock { $0 }
        pulse?.cancel()
        await pulse?.value
        send("STOPPING=1\nSTATUS=draining")
        beat {}
    }

    private func beat(_ look: @escaping @Sendable () async throws -> Void) {
        guard socketPath != nil, let pulseInterval else { return }
        let pulse = Task { [self] in
            do {
                while true {
                    try await Task.sleep(for: pulseInterval)
                    try await look()
                    send("WATCHDOG=1")
                }
            } catch {
                // The task was cancelled, or the event loops have stopped. A failed send does not
                // throw.
                return
            }
        }
        pulses.withLock { $0 = pulse }
    }

    /// Ends the watchdog notifications after the drain.
    func stop() { pulses.withLock { $0?.cancel() } }

    /// Sends a notification. A failure does not stop the node.
    private func send(_ text: String) {
        guard let socketPath else { return }
        do throws(SystemError) {
            try send(text, to: socketPath)
        } catch {
            guard !hasFailed.exchange(true, ordering: .relaxed) else { return }
            onFailure(error)
        }
    }

    private func send(_ text: String, to socketPath: String) throws(SystemError) {
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw .last }
        defer { close(descriptor) }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        var path = Array(socketPath.utf8)
        // A leading @ stands for NUL, which marks an abstract socket (unix(7)).
        let isAbstract = path.first == UInt8(ascii: "@")
        if isAbstract { path[0] = 0 }
        let room = MemoryLayout.size(ofValue: address.sun_path)
        guard path.count < room else { throw SystemError(number: ENAMETOOLONG) }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
        let length = MemoryLayout<sockaddr_un>.size - room + path.count + (isAbstract ? 0 : 1)
        let sent = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                sendto(
                    descriptor, text, text.utf8.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT), $0,
                    socklen_t(length))
            }
        }
        guard sent == text.utf8.count else { throw .last }
    }
}
