/// How a joining node proves itself to its cluster: by its certificate, and by an admin's token.
internal import Base
internal import CommandSupport
internal import HTTP
internal import Settings

extension JoinRequest {
    /// Refuses TLS settings with which no join can succeed.
    func refuseMixed() throws(StartError) {
        let wrong = settings.join.first {
            $0.hasPrefix("https://") != (settings.tls != nil)
        }
        if let tls = settings.tls, tls.peerAuthorities == nil {
            throw .joinFailed(
                url: settings.join[0],
                reason: "stores with TLS verify each other's certificates, and no --peer-ca names "
                    + "their authority",
                command: checks.layers.command(changing: .peerCA, to: ["ca.crt"]))
        }
        guard let wrong else { return }
        let place = wrong.drop { $0 != ":" }
        if settings.tls != nil {
            throw .joinFailed(
                url: wrong, reason: "this node has TLS, and stores talk over TLS or not at all",
                command: checks.layers.command(changing: .join, to: ["https\(place)"]))
        }
        throw .joinFailed(
            url: wrong, reason: "it has TLS, and this node has no certificate to show there",
            command: checks.layers.command(changing: .peerCA, to: ["ca.crt"])
                + " --tls-cert node.crt --tls-key node.key")
    }

    /// Uses the certificate and the authorities that the node will use as a store.
    func clientOptions() throws(StartError) -> ClientOptions {
        var options = ClientOptions()
        options.peerContext = try settings.tls.map { tls throws(StartError) in
            try checks.acceptor(tls)
        }?.peerContext
        return options
    }

    /// Replaces the URL's scheme by that of this node, so that a response cannot turn off TLS.
    func origin(_ url: String) throws(ClientError) -> Origin {
        var origin = try Origin.parse(url).origin
        origin.scheme = settings.tls == nil ? .http : .https
        return origin
    }

    /// The value of `Authorization`; nil without `--token-file`.
    func authorization() throws(StartError) -> String? {
        guard let path = settings.tokenFile else { return nil }
        let secret = try checks.readSecret(in: path) {
            .joinFailed(url: settings.join[0], reason: $0, command: tokenAdvice)
        }
        return "Bearer " + secret
    }

    var tokenAdvice: String {
        checks.layers.command(changing: .tokenFile, to: ["admin.token"])
            + "   # a file with the secret of a token of the role admin"
    }
}
