/// The connections of one PostgreSQL backend to the nodes.
///
/// A backend has one thread, so these are plain sockets with `poll`. Every wait ends soon after the
/// statement is cancelled.
internal import Base
internal import CPostgres
private import Glibc
internal import SQLSession

final class Sockets: Transport {
    /// How often a wait looks for a cancellation whose signal came just before it began.
    private static let sliceMilliseconds = 100
    /// How long a request waits for a lock before it looks for a holder on this server again.
    private static let lockSliceMilliseconds: Int32 = 20
    /// How long a silent address delays the next one of its name. It allows for one lost SYN.
    private static let addressMilliseconds = 1500
    /// Pooled connections. PostgreSQL leaves only a few descriptors to libraries.
    private static let connectionsMax = 4

    private var connections: [NodeAddress: NodeSocket] = [:]
    private var owner: (node: NodeAddress, link: NodeSocket)?
    /// The socket of the request that waits for a lock.
    private(set) var waitingSocket: Int32?
    private var chunk = Bytes(repeating: 0, count: 64 << 10)

    var milliseconds: Int { Self.microseconds(of: CLOCK_MONOTONIC) / 1000 }
    var timeoutMilliseconds: Int { Int(martlet_host_timeout_milliseconds()) }
    var lockTimeoutMilliseconds: Int { Int(martlet_host_lock_timeout_milliseconds()) }
    var isInterrupted: Bool { martlet_host_is_interrupted() }

    func announceLease() { martlet_host_announce_lease() }

    func uniqueName() -> Bytes {
        let time = UInt64(truncatingIfNeeded: Self.microseconds(of: CLOCK_REALTIME))
        return Bytes((time.hex + UInt64.random(in: .min ... .max).hex).utf8)
    }

    func pause(milliseconds duration: Int) {
        let end = milliseconds + duration
        while !isInterrupted, milliseconds < end {
            poll(nil, 0, Int32(max(0, min(end - milliseconds, Self.sliceMilliseconds))))
        }
    }

    func pauseForLease(milliseconds duration: Int) {
        martlet_host_report_table_wait()
        pause(milliseconds: duration)
        martlet_host_report_wait(false)
    }

    func read(file: Bytes, limit: Int) throws(TransportFailure) -> Bytes {
        // A named pipe must not block the backend.
        let descriptor = Glibc.open(
            String(decoding: file, as: UTF8.self), O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw .system(wasSent: false) }
        defer { close(descriptor) }
        var text = Bytes(repeating: 0, count: limit)
        let count = text.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress, $0.count) }
        guard count >= 0 else { throw .system(wasSent: false) }
        return Bytes(text[..<count])
    }

    /// A connection that fails is not kept: a late response must not be taken for the answer to the
    /// next request.
    func exchange(
        _ requests: Bytes, count: Int, with node: NodeAddress, on line: Line, until deadline: Int
    ) throws(TransportFailure) -> [Reply] {
        let idle =
            line.isOwner
            ? owner.take().flatMap { $0.node == node ? $0.link : nil }
            : connections.removeValue(forKey: node)
        let link = try connection(to: node, reusing: idle, until: deadline)
        let replies = try transfer(requests, on: link, line, expecting: count, until: deadline)
        if line.isOwner {
            owner = (node, link)
        } else {
            if connections.count == Self.connectionsMax { _ = connections.popFirst() }
            connections[node] = link
        }
        return replies
    }

    func closeOwner() { owner = nil }

    private func waitForLock(on socket: Int32, while goesOn: () -> Bool) throws(TransportFailure) {
        waitingSocket = socket
        defer {
            waitingSocket = nil
            martlet_host_report_wait(false)
        }
        var state = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        repeat {
            martlet_host_report_wait(true)
            let ready = poll(&state, 1, Self.lockSliceMilliseconds)
            if ready > 0 { return }
            guard ready == 0 || errno == EINTR else { throw .system(wasSent: true) }
        } while !isInterrupted && goesOn()
        throw TransportFailure("the wait was given up", wasSent: true)
    }

    /// Reads while it writes, because a node stops reading when its responses are not taken.
    private func transfer(
        _ output: Bytes, on link: NodeSocket, _ line: Line, expecting count: Int, until end: Int
    ) throws(TransportFailure) -> [Reply] {
        var (sent, parser, replies) = (0, ReplyParser(), [Reply]())
        var deadline = end
        while replies.count < count {
            if sent < output.count { sent += try link.write(output[sent...], wasSent: sent > 0) }
            let events = sent < output.count ? POLLIN | POLLOUT : POLLIN
            if case .waiting(let goesOn) = line, sent == output.count {
                let start = milliseconds
                try waitForLock(on: link.socket, while: goesOn)
                deadline += milliseconds - start
            }
            try wait(for: events, on: link.socket, until: deadline, wasSent: sent > 0)
            let received = try link.read(into: &chunk, wasSent: sent > 0)
            do { replies += try parser.feed(chunk[..<received]) } catch {
                throw TransportFailure("the response is not Martlet's HTTP", wasSent: true)
            }
        }
        guard replies.count == count else {
            throw TransportFailure("more responses than requests", wasSent: true)
        }
        return replies
    }

    private func connection(
        to node: NodeAddress, reusing idle: NodeSocket?, until deadline: Int
    ) throws(TransportFailure) -> NodeSocket {
        if let link = idle {
            // An idle connection is only readable after the node has closed it.
            var state = pollfd(fd: link.socket, events: Int16(POLLIN), revents: 0)
            if poll(&state, 1, 0) == 0 { return link }
        }
        let link = try reach(node, until: deadline)
        guard node.usesTLS else { return link }
        try link.beginTLS(with: node)
        while let events = try link.continueHandshake() {
            try wait(for: events, on: link.socket, until: deadline, wasSent: false)
        }
        return link
    }

    private func reach(
        _ node: NodeAddress, until deadline: Int
    ) throws(TransportFailure) -> NodeSocket {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(node.host, "\(node.port)", &hints, &list)
        guard status == 0, let first = list else {
            throw TransportFailure(String(cString: gai_strerror(status)), wasSent: false)
        }
        defer { freeaddrinfo(first) }
        let addresses = Array(sequence(first: first, next: { $0.pointee.ai_next }))
        var failures: [TransportFailure] = []
        for (index, address) in addresses.enumerated() {
            let (now, left) = (milliseconds, addresses.count - index)
            let share = min((deadline - now) / left, Self.addressMilliseconds)
            let end = left > 1 ? now + share : deadline
            do { return try open(address.pointee, until: end) } catch { failures.append(error) }
        }
        // The resolver puts the addresses that this machine cannot use last.
        throw failures[0]
    }

    private func open(
        _ address: addrinfo, until deadline: Int
    ) throws(TransportFailure) -> NodeSocket {
        let flags = Int32(SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let socket = socket(address.ai_family, address.ai_socktype | flags, 0)
        guard socket >= 0 else { throw .system(wasSent: false) }
        let link = NodeSocket(socket: socket)
        var (value, size) = (Int32(1), socklen_t(MemoryLayout<Int32>.size))
        guard setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &value, size) == 0,
            connect(socket, address.ai_addr, address.ai_addrlen) == 0 || errno == EINPROGRESS
        else { throw .system(wasSent: false) }
        try wait(for: POLLOUT, on: socket, until: deadline, wasSent: false)
        if getsockopt(socket, SOL_SOCKET, SO_ERROR, &value, &size) == 0 { errno = value }
        guard errno == 0 else { throw .system(wasSent: false) }
        return link
    }

    private func wait(
        for events: Int32, on socket: Int32, until deadline: Int, wasSent: Bool
    ) throws(TransportFailure) {
        var state = pollfd(fd: socket, events: Int16(events), revents: 0)
        while !isInterrupted {
            let left = deadline - milliseconds
            guard left > 0 else { throw TransportFailure("no response in time", wasSent: wasSent) }
            let ready = poll(&state, 1, Int32(min(left, Self.sliceMilliseconds)))
            if ready > 0 { return }
            guard ready == 0 || errno == EINTR else { throw .system(wasSent: wasSent) }
        }
        throw TransportFailure("the statement was cancelled", wasSent: wasSent)
    }

    private static func microseconds(of clock: clockid_t) -> Int {
        var time = timespec()
        clock_gettime(clock, &time)
        return time.tv_sec * 1_000_000 + time.tv_nsec / 1000
    }
}
