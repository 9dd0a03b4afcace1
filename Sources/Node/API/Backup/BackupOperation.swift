/// The requests of `/v1/backup`, `/v1/restore` and `/v1/restores`.
package import Base
package import Commands
package import Replication
package import Transactions

package enum BackupOperation: Hashable, Sendable {
    case backup(BackupRequest)
    case restore(RestoreRequest)
    case list(pretty: Bool)
    case abandon(Timestamp)

    init(
        _ route: Route, _ request: Request, _ fields: Fields, _ tail: ArraySlice<UInt8>
    ) throws(Problem) {
        switch route {
        case .backup: self = .backup(try BackupRequest(fields))
        case .restore: self = .restore(try RestoreRequest(request, fields))
        case .restoreByID:
            guard let id = UInt64(decimal: tail) else { throw .restoreNotFound }
            self = .abandon(Timestamp(rawValue: id))
        default:
            self = .list(pretty: try fields.isPretty())
        }
    }
}

package struct BackupRequest: Hashable, Sendable {
    /// The spaces, the range and `since`.
    package var header = BackupHeader()
    package var at: Timestamp?
    package var cursor: BackupCursor?
    /// The backup has to be of the same history as this cursor.
    var after: ArchiveCursor?
    package var savesTokens = true

    package init() {}

    package var isOfArchive: Bool { after != nil }

    fileprivate init(_ fields: Fields) throws(Problem) {
        if let text = try fields.cursorText() {
            if let other = fields.names.subtracting(FieldNames(.cursor)).names.first {
                throw fields.mistake(.cursorMismatch, other, "The cursor alone is enough.")
            }
            do throws(DecodeError) {
                cursor = try BackupCursor(text: text)
            } catch {
                throw fields.mistake(
                    .cursorInvalid, .cursor,
                    "Must be the cursor of the last checkpoint line, unchanged: \(error).")
            }
            return
        }
        header.spaces = try fields.backupSpaces()
        header.range = try fields.bounds()?.range ?? .all
        guard !header.range.isEmpty else {
            throw fields.mistake(.invalidRange, fields.given(.end), "Must lie behind the start.")
        }
        header.since = try fields.timestamp(.since)
        at = try fields.timestamp(.at)
        after = try fields.archiveCursor()
        savesTokens = try fields.flag(.withTokens) ?? true
    }
}

package struct RestoreRequest: Hashable, Sendable {
    /// Only these keys of the file are restored.
    package var range = KeyRange.all
    package var spaces = BackupHeader.allSpaces
    package var replaces = false
    /// Whether another file follows, so that the range stays closed.
    package var hasMore = false
    package var isDryRun = false
    package var appliesSettings = false
    package var addsTokens = false
    package var ignoresClock = false
    /// Whether keys that needed a token may be restored: the cluster has tokens too, or the client
    /// wants the keys to be open.
    package var acceptsProtectedKeys = false
    /// The unfinished restore that the request may only continue.
    package var id: Timestamp?
    /// The file; nil if it follows in pieces.
    package var body: Bytes?

    package init() {}

    static let parameters = FieldNames(
        .prefix, .prefixBase64, .replace, .more, .dryRun, .withSettings, .withTokens,
        .ignoreClock, .restoreID, .space, .open)

    fileprivate init(_ request: Request, _ fields: Fields) throws(Problem) {
        range = try fields.bounds()?.range ?? .all
        spaces = try fields.backupSpaces()
        replaces = try fields.flag(.replace) ?? false
        hasMore = try fields.flag(.more) ?? false
        isDryRun = try fields.flag(.dryRun) ?? false
        appliesSettings = try fields.flag(.withSettings) ?? false
        addsTokens = try fields.flag(.withTokens) ?? false
        ignoresClock = try fields.flag(.ignoreClock) ?? false
        acceptsProtectedKeys = try fields.flag(.open) ?? false
        id = try fields.integer(.restoreID, in: 1 ... .max).map { Timestamp(rawValue: $0) }
        try Router.refuseCodings(request)
        try request.refuseForm()
        guard request.isBodyStreamed || request.body != nil else {
            throw Problem(.bodyRequired, "A restore needs a backup as its body: curl -T FILE.")
        }
        body = request.body
    }
}

/// The body of a restore has no limit, so it reaches the gateway in pieces. The gateway asks for
/// each one, and the connection reads only a little ahead.
package enum BodyPiece: Hashable, Sendable {
    case bytes(Bytes)
    case end
    /// The body is malformed or stalls, and nothing more follows.
    case failed(Problem)

    private static let path = Bytes(Route.restore.template.utf8)

    /// Whether the body of this request is passed on in pieces.
    package static func isUsed(by method: Method, _ target: Bytes) -> Bool {
        method == .put && target.starts(with: path)
            && (target.count == path.count || target[path.count] == UInt8(ascii: "?"))
    }
}

extension CommandRequest {
    /// A command of a backup or a restore, whose outcome does not become a response.
    package init(ofJob command: Command) {
        self.init(commands: [command], answer: AnswerFormat(.versioned(.version)))
    }
}

extension Fields {
    fileprivate func backupSpaces() throws(Problem) -> [KeySpace] {
        guard let name = try text(.space, { String(decoding: $0, as: UTF8.self) }) else {
            return BackupHeader.allSpaces
        }
        guard let space = KeySpace(rawValue: name) else {
            throw mistake(.invalidArgument, .space, "Must be raw or kv, or left out.")
        }
        return [space]
    }
}
