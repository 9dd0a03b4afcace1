/// Lets a thread encode or decode the reply to a run of reads with many large values.
///
/// Copying its 64 MiB would keep the event loop from its sockets for a tenth of a second. Other
/// replies may pass it, as they do on their own lane, and its reads can be repeated if it is lost.
internal import Base
internal import HTTP
internal import NIOCore
internal import NIOPosix

extension PeerPort {
    /// Bytes of the largest reply to a single command, with room for its keys.
    static let replyBytesInline = Limits.batchAnswerBytes + 2 * Limits.valueBytes
    /// Maximum bytes that wait for threads. Beyond this the event loop does the work itself, which
    /// slows the arrival of more.
    private static let bytesOnThreadsMax = 256 << 20

    /// Returns false if the caller has to do the work.
    /// - Parameter finish: runs on the loop, unless the node has stopped.
    func runsOnThread<Value: Sendable>(
        byteCount: Int, _ work: @escaping @Sendable () -> Value,
        finish: @escaping @Sendable (PeerPort, Value) -> Void
    ) -> Bool {
        guard bytesOnThreads + byteCount <= Self.bytesOnThreadsMax, !front.isDraining else {
            return false
        }
        bytesOnThreads += byteCount
        threads.submit { [self] state in
            guard state == .active else { return }
            let value = work()
            later { port in
                port.bytesOnThreads -= byteCount
                finish(port, value)
            }
        }
        return true
    }
}
