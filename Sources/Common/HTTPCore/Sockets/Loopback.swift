/// Whether an address belongs to this machine.
package import NIOCore

extension SocketAddress {
    /// True for 127.0.0.0/8, ::1, IPv4-mapped loopback addresses and Unix domain sockets.
    package var isLoopback: Bool {
        switch self {
        case .v4: ipAddress?.hasPrefix("127.") == true
        case .v6: ipAddress == "::1" || ipAddress?.hasPrefix("::ffff:127.") == true
        case .unixDomainSocket: true
        }
    }
}

extension Origin {
    /// True for `localhost` and the literals of loopback addresses. No name is resolved.
    package var isLoopback: Bool {
        // A host that is no literal is a name.
        let address = try? SocketAddress(ipAddress: host, port: port)
        return address?.isLoopback ?? (host.lowercased() == "localhost")
    }
}
