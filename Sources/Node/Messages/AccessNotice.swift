/// What the units of a node and their host tell each other about tokens.
package import API
package import Base
internal import Replication
package import TokenRules

/// Between the units of one node.
package enum AccessNotice: Sendable {
    /// From the shard of core 0 to all gateways, after each reply of region 1.
    case copy(AccessCopy)
    /// From a gateway: it checks requests by this revision now.
    case adopted(revision: UInt64)
    /// From a gateway. It gets exactly one `answer`.
    case ask(ScrapeToken, TokenRequest)
    case answer(ScrapeToken, TokenAnswer)
    /// From a gateway to the others.
    case used(TokenMeter.Share)
}

package enum AccessEffect: Sendable {
    /// Draw two secrets from the kernel, and report `drawn`.
    case draw(ScrapeToken)
    /// Write the line to the audit log when the exchange has its status.
    case audit(ExchangeID, AuditNote)
    /// Refuse the large bodies of this core's connections by this copy from now on.
    case screen(AccessCopy)
    /// Follow its peer secret, raise the format of the directory, sync the table to its file,
    /// and report `saved`. No other `save` follows before that.
    case save(TokenTable)
}

package enum AccessEvent: Sendable {
    /// For a gateway: a secret for a token with its digest, and one for the stores.
    case drawn(ScrapeToken, secret: String, SecretDigest, PeerSecret)
    /// For the shard of core 0; nil if the write has failed.
    case saved(revision: UInt64?)
}

/// The fields of an audit line that are known when its request begins. It contains no keys.
package struct AuditNote: Hashable, Sendable {
    /// nil if the request has no valid token.
    package var token: String?
    package var address: String
    package var method: Method
    package var route: Route
    package var requestID: Bytes
    /// The name of the token that the request changes.
    package var subject: String?
    package var isAdmitted = false

    package init(token: String?, address: String, method: Method, route: Route, requestID: Bytes) {
        (self.token, self.address, self.requestID) = (token, address, requestID)
        (self.method, self.route) = (method, route)
    }
}
