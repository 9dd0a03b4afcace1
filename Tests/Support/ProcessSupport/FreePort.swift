// Ports for servers that start later or restart, and for addresses at which nothing listens.
//
// A port that the kernel has chosen does not do for these. As soon as it is closed, the kernel may
// give it to the node or the connection of another test.
private import Foundation
private import Synchronization

/// Below the kernel's ephemeral ports, which begin at 32768 (ip(7)).
private let ports = 20_000..<32_000 as Range<UInt16>
private let blockSize: UInt16 = 100
/// The ports of this process that no test has got yet.
private let unused = Mutex(0..<0 as Range<UInt16>)

/// Returns a free port of 127.0.0.1 that no other test gets, in this process or another one.
package func freePort() throws -> UInt16 {
    try unused.withLock { unused in
        for _ in ports {
            if unused.isEmpty { unused = try claimBlock() }
            let port = unused.removeFirst()
            if try bind(port, as: SOCK_STREAM).map({ close($0) }) != nil { return port }
        }
        throw POSIXError(.EADDRINUSE)
    }
}

/// A block belongs to the process that has bound its first port for UDP, until that process ends.
private func claimBlock() throws -> Range<UInt16> {
    for first in stride(from: ports.lowerBound, to: ports.upperBound, by: Int(blockSize))
    where try bind(first, as: SOCK_DGRAM) != nil {
        return first..<first + blockSize
    }
    throw POSIXError(.EADDRINUSE)
}

/// Returns the bound socket, or nil if the port is in use.
///
/// A program that another test starts meanwhile inherits the socket for a moment. With
/// `SO_REUSEADDR`, that copy does not keep a server from binding the port.
private func bind(_ port: UInt16, as type: __socket_type) throws -> Int32? {
    let descriptor = socket(AF_INET, Int32(type.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
    var isShared: Int32 = type == SOCK_STREAM ? 1 : 0
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isShared, socklen_t(MemoryLayout<Int32>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    address.sin_port = port.bigEndian
    let isBound = withUnsafePointer(to: &address) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
        }
    }
    if !isBound { close(descriptor) }
    return isBound ? descriptor : nil
}
