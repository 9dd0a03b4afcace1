/// The secret that a session sends. It follows a file that is replaced.
///
/// An uncertain write takes only a secret of the same owner. History otherwise: (1) a commit with
/// token A succeeds, and its response is lost; (2) the copy with token B finds no outcome, because
/// outcomes belong to their token; (3) it reports a conflict. A node cannot name the owner of a
/// secret that has ended, so it is asked before the first write.
internal import Base
internal import JSONBytes

final class SessionToken {
    private struct Secret {
        let text: Bytes
        /// The caller to which the outcomes of writes belong; nil if no node has named it.
        var owner: [Bytes]?
        var isOwnerAsked = false
        var wasAccepted = false
        /// The first refusal since the last acceptance, in the transport's milliseconds.
        var refusedAt: Int?
    }

    private let file: Bytes
    private let transport: any Transport
    private var current: Secret

    init(file: Bytes, transport: any Transport) throws(SQLError) {
        (self.file, self.transport) = (file, transport)
        current = Secret(text: try Self.read(file, with: transport))
    }

    var secret: Bytes { current.text }

    func note(_ replies: [Reply]) {
        for reply in replies where reply.status < 500 {
            if reply.status == 401 {
                current.refusedAt = current.refusedAt ?? transport.milliseconds
            } else {
                (current.wasAccepted, current.refusedAt) = (true, nil)
            }
        }
    }

    /// Reads the secret from the file, and returns whether it is new. If the cluster has just begun
    /// to refuse a secret that it had accepted, this waits for the file to change.
    func renew() throws(SQLError) -> Bool {
        let wait = min(Limits.sqlRotationMilliseconds, transport.timeoutMilliseconds)
        let end = current.wasAccepted ? current.refusedAt.map { $0 + wait } : nil
        while true {
            let isLast = transport.isInterrupted || transport.milliseconds >= end ?? .min
            do throws(SQLError) {
                let text = try Self.read(file, with: transport)
                if text != current.text {
                    current = Secret(text: text)
                    return true
                }
            } catch {
                // The file may be missing or empty while it is replaced.
                if isLast { throw error }
            }
            if isLast { return false }
            transport.pause(milliseconds: Limits.sqlTokenPollMilliseconds)
        }
    }

    /// Precedes each attempt of a write. If this throws, that attempt has not been sent.
    func prepareWrite(isUncertain: Bool, at node: NodeAddress, until deadline: Int)
        throws(TransportFailure)
    {
        current = try identified(current, at: node, until: deadline)
        guard isUncertain, let owner = current.owner else { return }
        // An error of the file must not hide that the outcome is unknown.
        guard let text = try? Self.read(file, with: transport), text != current.text else { return }
        let new = try identified(Secret(text: text), at: node, until: deadline)
        if new.owner == owner { current = new }
    }

    private func identified(_ secret: Secret, at node: NodeAddress, until deadline: Int)
        throws(TransportFailure) -> Secret
    {
        guard !secret.isOwnerAsked else { return secret }
        var (secret, request) = (secret, Bytes())
        HTTPCall.get("/v1/token").append(to: &request, for: node, token: secret.text)
        let reply: Reply
        do {
            reply = try transport.exchange(
                request, count: 1, with: node, on: .pooled, until: deadline)[0]
        } catch {
            throw TransportFailure(error.reason, wasSent: false, isLasting: error.isLasting)
        }
        guard reply.status < 500, ![401, 408, 429].contains(reply.status) else { return secret }
        secret.isOwnerAsked = true
        secret.wasAccepted = true
        secret.owner = Self.owner(in: reply)
        return secret
    }

    /// A rotation keeps the id of a token. Callers that share a token differ in their subject.
    private static func owner(in reply: Reply) -> [Bytes]? {
        guard reply.status == 200, let token = JSON(reply.body).object, let id = token["id"]?.string
        else { return nil }
        guard let subject = token["subject"]?.string else { return [id] }
        return [token["jwt"]?.object?["issuer"]?.string ?? id, subject]
    }

    private static func read(_ file: Bytes, with transport: any Transport) throws(SQLError) -> Bytes
    {
        var error = SQLError(
            .configFileError, "cannot read a token from \(quoted(file))",
            detail: "The file must contain one token and nothing else.",
            hint: "Write the output of martlet token create into the file, and let the user of "
                + "the PostgreSQL server read it.")
        do throws(TransportFailure) {
            let text = try transport.read(file: file, limit: Limits.sqlJWTFileBytes + 1)
            let words = text.split { $0 <= ascii(" ") || $0 > ascii("~") }
            let isJWT = text.count { $0 == ascii(".") } == 2
            let limit = isJWT ? Limits.sqlJWTFileBytes : Limits.sqlTokenFileBytes
            if words.count == 1, text.count <= limit { return Bytes(words[0]) }
        } catch let failure { error.detail = "\(failure.reason)." }
        throw error
    }
}
