/// Chooses the usable keys of a set, and skips the others (RFC 7517 §5).
///
/// No text here quotes the set, because it may be the response of any server.
internal import Base
internal import TokenRules

struct JWKSet {
    /// Why a key is skipped.
    enum Flaw: Error, CaseIterable {
        case secret, kind, use, algorithm, numbers, coordinates, tenant

        fileprivate var clause: String {
            switch self {
            case .secret: "is private or secret"
            case .kind: "is not RSA, P-256, P-384 or Ed25519"
            case .use: "has a use or key_ops other than verifying signatures"
            case .algorithm: "has an alg that does not fit it, or is not \(JWTAlgorithm.names)"
            case .numbers: "is not \(JWTKey.usableRSA) and an odd exponent"
            case .coordinates: "has invalid coordinates"
            case .tenant: "names another tenant in its member issuer"
            }
        }
    }

    static let demand = "must be an object with the list \"keys\", and must not repeat a member"

    /// Sorted and distinct.
    let keys: [JWTKey]
    private var flaws = Set<Flaw>()

    /// Returns nil unless the value meets `demand`.
    /// - Parameter issuer: the one whose JWTs the keys will verify; nil if it is not known.
    init?(_ value: JSONValue, of issuer: Bytes?) {
        // The error about a repeated member is dropped, because it would quote the set.
        guard case .list(let entries)? = (try? JWTClaim(value))?["keys"] else { return nil }
        var found = Set<JWTKey>()
        for entry in entries {
            do throws(Flaw) {
                let key = try JWTKey(entry: entry)
                if let issuer, let named = entry["issuer"]?.text, !Self.covers(named, issuer) {
                    throw .tenant
                }
                found.insert(key)
            } catch {
                flaws.insert(error)
            }
        }
        keys = found.sorted()
    }

    var hasPrivateKey: Bool { flaws.contains(.secret) }

    /// Why there is no key, as the predicate of a sentence; nil if there is one.
    var lack: String? {
        guard keys.isEmpty else { return nil }
        let clauses = Flaw.allCases.filter(flaws.contains).map { "one \($0.clause)" }
        return "has no usable key: "
            + (flaws.isEmpty ? "it is empty" : clauses.joined(separator: "; "))
    }

    /// Entra ID has one set for all tenants, and restricts a key by the URL in its member `issuer`.
    /// The first segment of that path is a tenant or `{tenantid}`. The rest is not compared,
    /// because the JWTs of version 1.0 have the same keys, but another host and ending.
    private static func covers(_ named: Bytes, _ issuer: Bytes) -> Bool {
        func parts(_ url: Bytes) -> [String] {
            String(decoding: url, as: UTF8.self).lowercased().split(separator: "/").map(String.init)
        }
        let (theirs, ours) = (parts(named), parts(issuer))
        // The member `issuer` is not standardized, so a text that is no URL restricts nothing.
        guard theirs.first == "https:" || theirs.first == "http:", theirs != ours else {
            return true
        }
        guard let tenant = theirs.dropFirst(2).first else { return false }
        return theirs.contains("{tenantid}") || ours.dropFirst(2).first == tenant
    }
}
