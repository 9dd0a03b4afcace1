/// What stores, units and hosts tell each other about tokens.
package import API
package import Base
package import Replication

/// Between the shards of core 0 of two stores. Each may be lost or delayed.
package enum AccessMessage: Hashable, Sendable {
    /// To the leader of region 1. `held` is the revision of the sender's copy, and `confirmed` the
    /// one that is in its file and at all its gateways.
    case report(sentAt: Instant, held: UInt64, confirmed: UInt64)
    /// The leader's revision, and what the sender of the report lacks of it.
    case reply(sentAt: Instant, revision: UInt64, [TokenTable.Changes])
    /// The leader waits for a report.
    case nudge
    /// A whole copy that is newer than the leader's table, as after `martlet recover`.
    case offer(TokenTable.Changes)
    /// It is sent again only after `notLeader`, because a late repetition could bring back a token
    /// that was revoked meanwhile.
    case ask(number: UInt64, TokenRequest)
    case answer(number: UInt64, TokenAnswer)
    /// The change is applied, but its leader has stepped down before all stores confirmed it.
    case unconfirmed(number: UInt64, revision: UInt64, TokenAnswer)
    /// Asks the next leader to answer when the stores have confirmed that revision.
    case confirm(number: UInt64, revision: UInt64)
}

package struct TokenRequest: Hashable, Sendable {
    package var change: TokenChange
    /// The digest with which the client has asked. The leader checks it again. History: (1) two
    /// clients ask for the first token at once, (2) both gateways need no token yet, (3) both
    /// become admins.
    package var caller: SecretDigest?
    /// Becomes the peer secret if the cluster has none.
    package var peerSecret: PeerSecret

    package init(_ change: TokenChange, caller: SecretDigest?, peerSecret: PeerSecret) {
        (self.change, self.caller, self.peerSecret) = (change, caller, peerSecret)
    }
}

package enum TokenAnswer: Hashable, Sendable {
    /// The token is nil after a revocation. `pending` are the stores that have not confirmed.
    case done(Token?, isNew: Bool, pending: [StoreID])
    /// With the store that is the reason, if one is.
    case refused(Refusal, StoreID? = nil)

    /// Nothing was done, except after `unknown`. The raw values are frozen.
    package enum Refusal: UInt64, Error, Hashable, Sendable {
        case notLeader, unknown, busy
        case notFound, exists, lastAdmin, secretInUse, tableFull, unauthorized
        /// The first token needs every store.
        case storeAbsent, storeOutdated
    }

    package func lacking(_ pending: [StoreID]) -> TokenAnswer {
        guard case .done(let token, let isNew, _) = self else { return self }
        return .done(token, isNew: isNew, pending: pending)
    }
}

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
