/// Limits the unsent output of a connection in the kernel.
///
/// Later frames cannot overtake bytes that the kernel has taken. History: (1) on a link of 10
/// Mbit/s between stores, megabytes of entries waited in the kernel, (2) a heartbeat behind them
/// arrived seconds later, (3) the followers started an election at each large write.
internal import Glibc
package import NIOCore

extension ChannelOption where Self == ChannelOptions.Types.SocketOption {
    package static var kernelUnsentBytes: Self {
        Self(level: .tcp, name: NIOBSDSocket.Option(rawValue: TCP_NOTSENT_LOWAT))
    }
}
