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

    /// Reads a key set. A well-formed set withdraws the stored keys that it lacks. Any other text,
    /// such as an error page, throws and withdraws none.
    package func keys(in text: Bytes) throws(Failure) -> FetchedKeys {
        guard let set = try Self.read(text, "the key set", { JWKSet($0, of: issuer) }) else {
            throw Failure("the key set has no usable key: it \(JWKSet.demand)")
        }
        return set.lack.map { .empty("the key set \($0)") } ?? .keys(set.keys)
    }

    /// Replaces the error of the parser, which quotes the text.
    private static func read<Result>(
        _ text: Bytes, _ what: String, _ body: (JSONValue) throws(Problem) -> Result
    ) throws(Failure) -> Result {
        do { return try JSONValue.read(ofIssuer: text, body) } catch {
            throw Failure("\(what) is not JSON")
        }
    }
}
