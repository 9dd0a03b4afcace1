/// The contents of a store that an earlier program would misread, with one row for each.
///
/// A directory names a feature in its file `IDENTITY` before it holds such contents. An earlier
/// program then refuses the directory, and the store refuses peers that run such a program.
package import Base

/// The raw values are stored and sent between stores, and frozen.
package enum StoredFeature: String, CaseIterable, Comparable, Hashable, Sendable {
    case tokens
    /// The locks of async commits that record their outcome.
    case outcomes
    case encrypted
    /// A conversion has begun, so only some files are encrypted.
    case encrypting, decrypting
    case indexes
    /// Indexes with conditions, folders or times with nine digits.
    case indexScopes = "index_scopes"
    case jwt
    case audienceClaim = "audience_claim"
    case allowance = "write_bytes_per_day"

    /// How the feature reaches the directories of a cluster.
    package enum Spread: Sendable {
        /// Each store adds it by itself, and refuses no peer because of it.
        case local
        /// Each store follows `ClusterState`.
        case clusterState
        /// Region 1 asks every store before the first use (`prepareStores`), and a store that joins
        /// later takes it from a greeting. It is never removed.
        case leader
        /// A store has the feature while a token in its copy uses it (`TokenTerms.features`).
        case tokens
    }

    private var row: (format: UInt64, level: ProgramLevel, spread: Spread, title: String) {
        switch self {
        // The peer secret shuts earlier programs out, one step later (`TokenKeeper`).
        case .tokens: (5, .release3, .local, "tokens")
        case .outcomes: (6, .release6, .clusterState, "async_outcomes")
        case .encrypted, .encrypting, .decrypting: (6, .release6, .local, "encryption")
        case .indexes: (7, .release7, .leader, "indexes")
        case .indexScopes: (7, .release8, .leader, "where, per_folder and timestamp_ns in indexes")
        case .jwt: (7, .release7, .tokens, "sign-in with JWTs")
        case .audienceClaim: (7, .release8, .tokens, "audience_claim")
        case .allowance: (7, .release8, .tokens, "write_bytes_per_day")
        }
    }

    /// The earliest format of `IDENTITY` that can name it. That is 7 for every new feature.
    package var format: UInt64 { row.format }
    /// The level of the first program that has it.
    package var level: ProgramLevel { row.level }
    package var spread: Spread { row.spread }
    /// The name of the feature in messages, where it follows "a version without".
    package var title: String { row.title }

    /// Reads a name that another store has sent. Returns nil if this program does not know it, or
    /// if no peer may decide about it.
    package init?(_ reader: inout WireReader, _ field: WireReader.Field) throws(DecodeError) {
        guard let known = Self(rawValue: try reader.text(field)), known.spread != .local else {
            return nil
        }
        self = known
    }

    /// The greatest of several features is one that needs the latest program.
    package static func < (a: StoredFeature, b: StoredFeature) -> Bool {
        (a.level, a.rawValue) < (b.level, b.rawValue)
    }
}
