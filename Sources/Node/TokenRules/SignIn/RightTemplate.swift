/// The prefix of a right with variables, such as `users/{sub}/`.
///
/// A slash follows each variable, and slashes in its value are escaped. So different values give
/// prefixes of which neither contains the other: the user `a` gets no key of `ab` or of `a/b`.
package import Base

package struct RightTemplate: Sendable {
    package struct Mistake: Error {
        package let detail: String
    }

    /// The bytes before the first variable.
    package let start: Bytes
    /// Each variable, with the bytes up to the next one.
    package private(set) var variables: [(claim: Bytes, suffix: Bytes)] = []

    package init(_ prefix: Key) throws(Mistake) {
        let pieces = prefix.bytes.split(
            separator: UInt8(ascii: "{"), omittingEmptySubsequences: false)
        let unpaired = Mistake(
            detail: "With jwt, braces must enclose the name of a claim, as in users/{sub}/.")
        start = Bytes(pieces[0])
        guard !start.contains(UInt8(ascii: "}")) else { throw unpaired }
        for piece in pieces.dropFirst() {
            let parts = piece.split(separator: UInt8(ascii: "}"), omittingEmptySubsequences: false)
            guard parts.count == 2, JWTRule.isClaimName(Bytes(parts[0])) else { throw unpaired }
            guard parts[1].first == UInt8(ascii: "/") else {
                throw Mistake(
                    detail: "A variable must be followed by /, as in users/{sub}/. Otherwise "
                        + "the user a would get the keys of the user ab.")
            }
            variables.append((Bytes(parts[0]), Bytes(parts[1])))
        }
        guard variables.count <= Limits.variablesPerPrefix else {
            throw Mistake(detail: "Use at most \(Limits.variablesPerPrefix) variables.")
        }
    }

    /// The rights of a token for one JWT: one for each combination of values. They are counted
    /// before any is built, because two lists can multiply to millions.
    package static func expand(
        _ rights: [KeyRight], with claims: JWTClaims
    ) throws(JWTFault) -> [KeyRight] {
        var choices: [(right: KeyRight, pieces: [[Bytes]])] = []
        var count = 0
        for right in rights {
            // Only a later program can have stored a template that this one refuses.
            guard let pieces = try? RightTemplate(right.prefix).pieces(for: claims),
                !pieces.contains(where: \.isEmpty)
            else { continue }
            count += pieces.reduce(1) { $0 * $1.count }
            if count <= Limits.rightsPerJWT { choices.append((right, pieces)) }
        }
        guard count <= Limits.rightsPerJWT else { throw .tooManyRights(count) }
        return choices.flatMap { right, pieces in
            var prefixes = [Bytes()]
            for piece in pieces {
                prefixes = prefixes.flatMap { prefix in piece.map { prefix + $0 } }
            }
            return prefixes.filter { $0.count <= Limits.rightPrefixBytes }
                .map { KeyRight(right.actions, in: right.space, prefix: Key($0)) }
        }
    }

    /// The alternatives for each piece of the prefix, from left to right.
    private func pieces(for claims: JWTClaims) -> [[Bytes]] {
        var pieces = [[start]]
        for (claim, suffix) in variables {
            var seen: Set<Bytes> = []
            let values = claims.texts(of: claim).filter { !$0.isEmpty && seen.insert($0).inserted }
            pieces.append(values.map { Self.escaped($0) + suffix })
        }
        return pieces
    }

    /// Frozen: the keys of users contain the result.
    private static func escaped(_ value: Bytes) -> Bytes {
        value.reduce(into: Bytes()) { text, byte in
            switch byte {
            case UInt8(ascii: "%"): text += "%25".utf8
            case UInt8(ascii: "/"): text += "%2F".utf8
            default: text.append(byte)
            }
        }
    }
}
