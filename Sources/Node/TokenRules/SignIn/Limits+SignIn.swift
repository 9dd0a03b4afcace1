/// The limits of JWTs, of the keys that verify them, and of their subjects.
package import Base

extension Limits {
    /// Enough for 200 groups that are named by UUIDs.
    package static let jwtBytes = 16 << 10
    /// Subjects appear in log lines. OpenID Connect allows 255 characters.
    package static let subjectBytes = 1 << 10
    /// How far the clocks of an issuer and a node may differ.
    package static let jwtTolerance = Duration.seconds(30)
    /// Each core keeps the expanded rights of the JWTs that it knows.
    package static let rightsPerJWT = 512
    /// Variables in one prefix. Their lists of values multiply, so two already give many rights.
    package static let variablesPerPrefix = 2
    /// A new JWT is compared with the claims of all tokens of its issuer.
    package static let claimsPerToken = 16
    /// An issuer, an audience, an address, or the name or text of a claim. All nodes store them.
    package static let jwtRuleTextBytes = 2 << 10

    /// Room for a hundred keys with their certificates.
    package static let keySetBytes = 256 << 10
    /// Room for some dozen certificates in `ca_pem`.
    package static let authoritiesBytes = 64 << 10
    /// How long a key that its issuer has withdrawn stays valid.
    package static let keyFetchPeriod = Duration.seconds(300)
    /// The least time between two fetches for unknown keys, which any client can cause.
    package static let keyFetchPause = Duration.seconds(10)
    /// For the discovery and the key set together. A request waits for both.
    package static let keyFetchTimeout = Duration.seconds(4)

    /// The claims and rights of verified JWTs on one core: some thousand callers.
    package static let knownJWTBytes = 16 << 20
    /// Requests that wait for a verification on one core. The front bounds their bytes.
    package static let jwtsWaiting = 1_024
    /// Subjects whose use of a limit one core remembers.
    package static let subjectsPerCore = 50_000
    /// The default of `streams`: enough for the watches of several tabs.
    package static let streamsPerSubject: UInt64 = 64
    /// Open transactions of one subject on a node, so that it cannot take those of all others.
    package static let openPerSubject = 16
    /// The bytes that the open transactions of one subject may buffer together.
    package static let openBytesPerSubject = 32 << 20
    /// The oldest version that a subject without a role reads, because a read delays the cleanup.
    package static let subjectVersionAge = Duration.seconds(3_600)
}
