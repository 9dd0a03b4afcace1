/// The limits of tokens, and the periods in which their copies are renewed.
package import Base

extension Limits {
    /// Every node keeps all tokens in memory, and writes them to one file after each change.
    package static let tokens = 10_000
    /// The size of all tokens, which travel to a new store in one message.
    package static let tokenTableBytes = 16 << 20
    /// A check is a binary search in at most this many ranges.
    package static let rightsPerToken = 64
    package static let rightPrefixBytes = 1 << 10
    /// Names appear in log lines.
    package static let tokenNameBytes = 64
    /// A connection keeps its last secret.
    package static let secretBytes = 256
    /// A page of tokens with a few rights each is written in about a millisecond.
    package static let tokensPerPage = 1_000
    /// A page ends after the token with which it reaches this size.
    package static let tokenPageBytes = 1 << 20
    /// Far more than one node serves, so a larger rate is a typing mistake.
    package static let tokenRates: ClosedRange<UInt64> = 1...1 << 40
    /// More than the connections of a node.
    package static let tokenStreams: ClosedRange<UInt64> = 1...1_000_000

    /// How often a store asks region 1 whether its copy of the tokens is current.
    package static let tokenReportPause = Duration.seconds(1)
    /// How long a change waits for the stores. An older copy may therefore lack a token whose
    /// creation has been answered.
    package static let tokenConfirmation = Duration.seconds(5)
    /// How long a revoked token can work on a node that has lost region 1. It outlasts any
    /// election.
    package static let tokenCopyAgeMax = Duration.seconds(60)
    /// Changes that wait at one store. Each is an HTTP request of an admin.
    package static let tokenChangesWaiting = 1_024
    /// How often the cores of a node exchange what limited tokens have used.
    package static let tokenUsePause = Duration.milliseconds(100)
    /// A body of up to this size is read before its token is checked, which keeps the connection
    /// usable after a refusal.
    package static let unauthenticatedBodyBytes = 64 << 10
    /// Audit lines for refused requests per second and core, so that a client cannot fill the disk.
    package static let auditRefusalsPerSecond = 20
}
