/// The settings of a front, fixed before its first connection.
internal import API
package import Base
internal import Failpoints
package import Injection
package import NIOCore

package struct FrontSettings: Sendable {
    /// Host names that a `Host` field may contain besides IP literals and `localhost`: in lower
    /// case, without port. `*` allows every name and disables the protection against DNS rebinding.
    package var allowedHosts: [String]
    /// Origins whose web pages may use the node, in the form that browsers send:
    /// `https://app.example`.
    package var allowedOrigins: [String]
    /// Creates the handler that decrypts a connection; nil if this node has no certificate.
    ///
    /// It is added before the connection's own handler when the first byte is 0x16, on an active
    /// channel, and receives that byte and all later ones. The protocol of the decrypted bytes is
    /// detected again.
    package var makeTLSHandler: (@Sendable (any EventLoop) -> any ChannelHandler)?
    /// Whether cleartext requests are accepted over loopback only, so that requests over the
    /// network are encrypted.
    package var takesClearFromLoopbackOnly: Bool
    /// This front's shares of the node's connections, and of its bytes of requests and responses.
    package var connections: CoreShare
    package var requestBytes: CoreShare
    package var responseBytes: CoreShare
    /// Whether other stores may open streams.
    package var servesPeers: Bool
    /// Whether these stores need a certificate.
    package var certifiesPeers: Bool
    package var failpoints: FailpointRegistry

    /// - Parameter cores: the number of cores, which share the connections and the bytes.
    package init(
        allowedHosts: [String] = [], allowedOrigins: [String] = [],
        makeTLSHandler: (@Sendable (any EventLoop) -> any ChannelHandler)? = nil,
        takesClearFromLoopbackOnly: Bool = false, connections: Int, cores: Int = 1,
        sums: NodeBudgets.Addition? = nil, memory: MemoryScale = .full, servesPeers: Bool = false,
        certifiesPeers: Bool = false, failpoints: FailpointRegistry = FailpointRegistry()
    ) {
        self.servesPeers = servesPeers
        self.certifiesPeers = certifiesPeers
        self.failpoints = failpoints
        let (budgets, least) = (NodeBudgets(cores: cores, add: sums), Limits.heldBytesPerCoreMin)
        requestBytes = budgets.share(of: .requestBytes, total: memory.requestBytes, least: least)
        responseBytes = budgets.share(of: .responseBytes, total: memory.responseBytes, least: least)
        self.takesClearFromLoopbackOnly = takesClearFromLoopbackOnly
        self.allowedHosts = allowedHosts
        self.allowedOrigins = allowedOrigins
        self.makeTLSHandler = makeTLSHandler
        self.connections = budgets.share(of: .connections, total: connections, least: 1)
    }
}
