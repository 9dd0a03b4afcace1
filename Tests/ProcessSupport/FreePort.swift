// Ports for servers that start later or restart, and for addresses at which nothing listens.
//
// A port that the kernel has chosen does not do for these. As soon as it is closed, the kernel may
// give it to the node or the connection of another test.
private import Foundation
private import Synchronization

/// Below the kernel's ephemeral ports, which begin at 32768 (ip(7)).
private let ports = 20_000..<32_000 as Range<UInt16>
private let lastPort = Mutex(UInt16.random(in: ports))

/// Returns a free port of 127.0.0.1 that no other test of this process gets.
package func freePort() throws -> UInt16 {
    for _ in ports {
        let port = lastPort.withLock { last in
            last = last + 1 == ports.upperBound ? ports.lowerBound : last + 1
            return last
        }
        if try isFree(port) { return port }
    }
    throw POSIXError(.EADDRINUSE)
}

/// A program that another test starts meanwhile inherits the socket for a moment. With
/// `SO_REUSEADDR`, that copy does not keep a server from binding the port.
private func isFree(_ port: UInt16) throws -> Bool {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
    defer { close(descriptor) }
    var isShared: Int32 = 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isShared, socklen_t(MemoryLayout<Int32>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    address.sin_port = port.bigEndian
    return withUnsafePointer(to: &address) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
        }
    }
}
