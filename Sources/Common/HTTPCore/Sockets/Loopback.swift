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
