/// Closes a socket in the programs that this process starts (fcntl(2), FD_CLOEXEC), which SwiftNIO
/// does not do.
///
/// The Swift runtime starts `swift-backtrace` when the node crashes. If that program inherited the
/// sockets, it would occupy the port while it runs or hangs: the node could not restart, and
/// clients and peers would wait for responses that never come.
internal import Glibc
package import NIOCore

extension Channel {
    package func closeOnExec() throws {
        try pipeline.syncOperations.withUnsafeTransportIfAvailable {
            (descriptor: NIOBSDSocket.Handle) in
            guard fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0 else {
                throw IOError(errnoCode: errno, reason: "fcntl F_SETFD")
            }
        }
    }
}
