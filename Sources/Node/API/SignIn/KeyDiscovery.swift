/// Which addresses a fetch of keys may call, and what it takes from the responses (OpenID Connect
/// Discovery 1.0 §4).
package import Base
package import TokenRules

package struct KeyDiscovery: Sendable {
    package struct Failure: Error, Hashable, Sendable {
        /// See `FetchedKeys.failed`.
        package let reason: String

        package init(_ reason: String) { self.reason = reason }
    }

    private static let slash = UInt8(ascii: "/")

    private let issuer: Bytes
    /// The key set if the source names it, and otherwise the discovery document.
    package let firstAddress: KeyAddress

    package init(_ source: KeySource) throws(Failure) {
        let base = source.issuer.dropLast(source.issuer.last == Self.slash ? 1 : 0)
        let document = String(decoding: base, as: UTF8.self) + "/.well-known/openid-configuration"
        guard let address = KeyAddress(source.url ?? document) else {
            throw Failure("the address needs https://, except on loopback")
        }
        (issuer, firstAddress) = (source.issuer, address)
    }

    package func keyAddress(in document: Bytes) throws(Failure) -> KeyAddress {
        let texts = try Self.read(document, "the discovery document") { value throws(Problem) in
            var texts: [Bytes: Bytes] = [:]
            try value.forEachMember { name, member throws(Problem) in
                texts[Bytes(name)] = member.text.map { Bytes($0) }
            }
            return texts
        }
        guard let named = texts[Bytes("issuer".utf8)], let url = texts[Bytes("jwks_uri".utf8)]
        else { throw Failure("the discovery document lacks issuer or jwks_uri") }
        guard named == issuer else {
            let isClose = named + [Self.slash] == issuer || named == issuer + [Self.slash]
            let remark = isClose ? ", which differs in the final slash" : ""
            throw Failure("the discovery document names another issuer" + remark)
        }
        guard let address = KeyAddress(String(decoding: url, as: UTF8.self)),
            !address.isLoopback || firstAddress.isLoopback
        else {
            throw Failure(
                "the jwks_uri of the discovery document needs https://, and may be on loopback "
                    + "only if the issuer is")
        }
        return address
    }

    package static func keys(in set: Bytes) throws(Failure) -> [JWTKey] {
        // A malformed set has no usable key either, so one reason covers its errors.
        let keys = try read(set, "the key set") { try? JWTKey.all(in: $0, isGiven: false) }
        guard let keys else {
            throw Failure(
                "the key set has no usable key: a public one for signatures, of RSA with at least "
                    + "2048 bits, P-256, P-384 or Ed25519")
        }
        return keys
    }

    /// Replaces the error of the parser, which quotes the text.
    private static func read<Result>(
        _ text: Bytes, _ what: String, _ body: (JSONValue) throws(Problem) -> Result
    ) throws(Failure) -> Result {
        do { return try JSONValue.read(text, body) } catch { throw Failure("\(what) is not JSON") }
    }
}
