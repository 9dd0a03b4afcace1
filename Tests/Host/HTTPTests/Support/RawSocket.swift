// A client's socket of its own: a small receive buffer, nothing read unless the test says so.
import Base
import Foundation
import Glibc
import NIOCore
import ProcessSupport

final class RawSocket {
    private let descriptor: Int32
    private let record = Exchanges.Connection()

    /// `receiveBuffer` in bytes is set before the connection is made, so that the window is small.
    init(port: Int, receiveBuffer: Int32 = 16 << 10) throws {
        descriptor = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var size = receiveBuffer
        setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &size, socklen_t(MemoryLayout<Int32>.size))
        let code = try SocketAddress(ipAddress: "127.0.0.1", port: port).withSockAddr {
            Glibc.connect(descriptor, $0, socklen_t($1))
        }
        guard code == 0 else { throw Failure(errno: errno) }
    }

    deinit { Glibc.close(descriptor) }

    struct Failure: Error { var errno: Int32 }

    /// False once the server has reset the connection.
    @discardableResult
    func send(_ bytes: Bytes) -> Bool {
        record.send(bytes)
        var at = 0
        while at < bytes.count {
            let count = bytes[at...].withUnsafeBytes {
                Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            guard count > 0 else { return false }
            at += count
        }
        return true
    }

    func endOutput() { shutdown(descriptor, Int32(SHUT_WR)) }

    /// Whether `receive` would return at once.
    var hasInput: Bool {
        var wanted = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return Glibc.poll(&wanted, 1, 0) == 1
    }

    /// Some bytes; nil at the end.
    func receive() -> Bytes? {
        var bytes = Bytes(repeating: 0, count: 64 << 10)
        let count = recv(descriptor, &bytes, bytes.count, 0)
        guard count > 0 else { return nil }
        record.receive(bytes[..<count])
        return Bytes(bytes[..<count])
    }
}

/// TLS over such a socket.
final class TLSSocket {
    let socket: RawSocket
    let peer: RawTLSPeer

    init(port: Int, offer: [String] = []) throws {
        socket = try RawSocket(port: port)
        peer = RawTLSPeer(offer: offer)
        while !peer.handshake() {
            socket.send(peer.output())
            guard let bytes = socket.receive() else { throw RawSocket.Failure(errno: 0) }
            peer.feed(bytes)
        }
        socket.send(peer.output())
    }

    func send(_ text: String) {
        peer.write(text)
        socket.send(peer.output())
    }
}
