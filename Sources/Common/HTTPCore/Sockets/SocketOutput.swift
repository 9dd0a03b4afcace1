/// Writes a connection's output directly to its socket while the channel has nothing queued.
///
/// SwiftNIO queues every write with its buffer until a flush. Small responses do not need that,
/// because the kernel takes them at once. Bytes that the kernel does not take go to the channel,
/// and so do all later ones until its queue is empty.
internal import Glibc
package import NIOCore

package struct SocketOutput {
    /// nil if the channel has no socket, as in tests.
    private let socket: NIOBSDSocket.Handle?
    /// The channel has received bytes and may still have some queued.
    package private(set) var isBackedUp = false

    package init(of channel: any Channel) {
        do {
            socket = try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
                of: NIOBSDSocket.Handle.self
            ) { $0 }
        } catch {
            socket = nil  // closed meanwhile; the next write to the channel reports it
        }
    }

    /// - Returns: the number of bytes sent. The caller writes the others to the channel.
    package mutating func send(_ bytes: UnsafeRawBufferPointer, _ channel: any Channel) -> Int {
        // After a socket is closed, a new connection may have its descriptor.
        guard !bytes.isEmpty else { return 0 }
        guard let socket, channel.isActive else {
            isBackedUp = true
            return 0
        }
        if isBackedUp {
            guard Self.bytesHeld(by: channel) == 0 else { return 0 }
        }
        // After an error the caller writes to the channel, which meets the same error and closes.
        let sent = max(0, Glibc.send(socket, bytes.baseAddress, bytes.count, Self.flags))
        isBackedUp = sent < bytes.count
        return sent
    }

    /// Chooses whether closing the socket resets the connection, also if the process is killed.
    package func setResetsAtEnd(_ resets: Bool, _ channel: any Channel) {
        guard let socket, channel.isActive else { return }
        var option = linger(l_onoff: resets ? 1 : 0, l_linger: 0)
        let size = socklen_t(MemoryLayout<linger>.size)
        // The call fails only for a closed socket, which has no end left to choose.
        _ = setsockopt(socket, SOL_SOCKET, SO_LINGER, &option, size)
    }

    private static let flags = CInt(MSG_NOSIGNAL)

    /// Bytes in the channel that the kernel has not taken.
    package static func bytesHeld(by channel: any Channel) -> Int {
        do {
            return try channel.syncOptions?.getOption(.bufferedWritableBytes) ?? 0
        } catch {
            // Every open stream channel supports the option, and a closed one has no bytes.
            return 0
        }
    }
}
