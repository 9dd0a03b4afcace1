/// A backup on its way from a node, and a file on its way to one, as a client handles them.
///
/// The lines of a file are parsed here a second time, so that a mistake of `BackupReader` is not
/// repeated by the checkers. `BackupReader` only has to accept the file, as `martlet verify` would.
internal import API
internal import Base

struct SimDownload {
    private static let newline = UInt8(ascii: "\n")

    private var backup: TakenBackup
    private var cursor: Bytes?

    init(name: String, _ range: KeyRange, since: UInt64?, newest: UInt64) {
        backup = TakenBackup(range, since: since, version: 0, newestBefore: newest, [])
        backup.name = name
    }

    /// The first backup of a timeline, at the cursor of its first segment.
    init(beginning archive: SimArchive, at segment: Members) throws(UnreadableResponse) {
        self.init(name: archive.name, .all, since: nil, newest: archive.newest)
        (backup.version, backup.archiveCursor) = (try segment.version(), segment.texts["cursor"])
    }

    var name: String { backup.name }
    var isOfArchive: Bool { backup.archiveCursor != nil }

    var request: Request {
        if let cursor {
            return Request(method: .get, target: Bytes("/v1/backup?cursor=".utf8) + cursor)
        }
        let parameters =
            ["space=kv"] + backup.range.boundParameters
            + (backup.since.map { ["since=\($0)"] } ?? [])
        let target = "/v1/backup?" + parameters.joined(separator: "&")
        let place = backup.archiveCursor.map { Bytes("&at=\(backup.version)&after=".utf8) + $0 }
        return Request(method: .get, target: Bytes(target.utf8) + (place ?? []))
    }

    mutating func append(_ part: Bytes) { backup.bytes += part }

    /// Drops the incomplete block, so that the next request continues after the last checkpoint.
    mutating func interrupt() throws(UnreadableResponse) {
        let start = Bytes(#"{"checkpoint":"#.utf8)
        let lines = backup.bytes.split(separator: Self.newline, omittingEmptySubsequences: false)
        guard let last = lines.dropLast().last(where: { $0.starts(with: start) }) else {
            return restart()
        }
        cursor = try Members(json: Bytes(last)).texts["cursor"]
        backup.bytes.removeSubrange((last.endIndex + 1)...)
    }

    mutating func restart() { (backup.bytes, cursor) = ([], nil) }

    /// The file of a response that has ended normally.
    func complete() throws(UnreadableResponse) -> TakenBackup {
        do {
            var reader = BackupReader()
            reader.append(backup.bytes)
            while try reader.next() != nil {}
            try reader.finish()
        } catch {
            throw UnreadableResponse(reason: "the file is invalid: \(error)")
        }
        var backup = backup
        for line in backup.bytes.split(separator: Self.newline) {
            let object = try Members(json: Bytes(line))
            if object.numbers["martlet_backup"] != nil { backup.version = try object.version() }
            guard let key = try object.bytes("key").map({ Key($0) }) else { continue }
            guard let value = try object.bytes("value") else {
                backup.lines.append(.unchanged(key))
                continue
            }
            let entry = VersionedEntry(
                key, value, version: try object.version(), expiresAt: try object.expiresAt())
            backup.lines.append(.entry(entry))
        }
        return backup
    }
}

struct SimUpload {
    let file: TakenBackup
    var call: RestoreCall
    /// The most bytes in a piece of the body; nil: the request contains all of it.
    var pieceBytes: Int?
    private var sent = 0

    init(_ file: TakenBackup, isOfOtherCluster: Bool) {
        self.file = file
        call = RestoreCall(file.range, fileVersion: file.version, state: file.state)
        call.isOfOtherCluster = isOfOtherCluster
    }

    /// A cut file lacks only its last line, which is the hardest cut to notice.
    private var body: ArraySlice<UInt8> {
        guard call.isCut, let end = file.bytes.dropLast().lastIndex(of: UInt8(ascii: "\n")) else {
            return file.bytes[...]
        }
        return file.bytes[...end]
    }

    var request: Request {
        let target =
            "/v1/restore?replace=true" + (call.hasMore ? "&more=true" : "")
            + (call.ignoresClock ? "&ignore_clock=true" : "")
        var request = Request(
            method: .put, target: Bytes(target.utf8), body: pieceBytes == nil ? Bytes(body) : nil)
        request.isBodyStreamed = pieceBytes != nil
        return request
    }

    mutating func nextPiece() -> BodyPiece {
        let piece = Bytes(body.dropFirst(sent).prefix(pieceBytes ?? .max))
        sent += piece.count
        return piece.isEmpty ? .end : .bytes(piece)
    }
}
