/// What a public key needs OpenSSL for.
internal import API
package import Base
private import CSignatures
internal import TokenRules

extension JWTKey {
    /// The key of a PEM text, without an id. Returns nil unless the text has exactly one block,
    /// with a public key that a node would accept.
    package init?(pem: Bytes) {
        let blocks = String(decoding: pem, as: UTF8.self).matches(of: /-----BEGIN ([^-]*)/)
        guard blocks.count == 1, blocks[0].1.hasSuffix("PUBLIC KEY") else { return nil }
        var material = Bytes(repeating: 0, count: pem.count)
        var exponent = material
        var (materialCount, exponentCount) = (0, 0)
        let name = martlet_read_public_key(
            pem, pem.count, &material, &materialCount, &exponent, &exponentCount)
        guard let name, let algorithm = JWTAlgorithm(rawValue: String(cString: name)) else {
            return nil
        }
        self.init(
            id: [], kind: algorithm.keyKind, material: Bytes(material.prefix(materialCount)),
            exponent: Bytes(exponent.prefix(exponentCount)))
        guard hasUsableNumbers else { return nil }
    }

    func verifies(_ jwt: SignedJWT) -> Bool {
        martlet_verify_signature(
            jwt.algorithm.rawValue, material, material.count, exponent, exponent.count,
            jwt.message, jwt.message.count, jwt.signature, jwt.signature.count)
    }
}
