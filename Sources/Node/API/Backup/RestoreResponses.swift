/// The responses and problems of backups and restores.
package import Base
internal import JSONBytes
package import Replication
package import Transactions

/// What one request has restored.
package struct RestoreSummary: Hashable, Sendable {
    /// As region 1 has recorded it last; nil in a dry run.
    package var restore: Restore?
    package var restored = 0
    package var deleted = 0
    package var expired = 0
    /// nil unless tokens were restored.
    package var addedTokens: Int?

    package init() {}

    package mutating func add(_ result: UndoResult) {
        restored += result.restored
        deleted += result.deleted
        expired += result.kept
    }
}

extension Response {
    package static func headOfBackup(requestID: Bytes) -> Response {
        var head = Response(status: 200, contentType: .ndjson)
        head.requestID = requestID
        head.isStorable = false
        return head
    }

    package static func restored(_ summary: RestoreSummary, requestID: Bytes) -> Response {
        .json(pretty: false, requestID: requestID) { json in
            json.beginObject()
            switch summary.restore {
            case nil: json.member("dry_run", true)
            case let restore? where restore.stage == .waiting:
                json.member("restore_id", String(restore.id.rawValue))
            case let restore?: json.member("version", String(restore.changedAt.rawValue))
            }
            json.member("restored", summary.restored)
            json.member("deleted", summary.deleted)
            json.member("expired", summary.expired)
            if let count = summary.addedTokens { json.member("added_tokens", count) }
            json.endObject()
        }
    }

    /// - Parameter showsBounds: false for a caller that may not see keys.
    package static func restores(
        _ restores: [Restore], showsBounds: Bool, pretty: Bool, requestID: Bytes
    ) -> Response {
        .json(pretty: pretty, requestID: requestID) { json in
            json.beginObject()
            json.name("restores")
            json.beginArray()
            for restore in restores { json.write(restore, showsBounds: showsBounds) }
            json.endArray()
            json.endObject()
        }
    }

    package static func abandoned(_ restore: Restore, requestID: Bytes) -> Response {
        .json(pretty: false, requestID: requestID) { $0.write(restore, showsBounds: true) }
    }
}

extension JSONWriter {
    fileprivate mutating func write(_ restore: Restore, showsBounds: Bool) {
        let state =
            switch restore.stage {
            case .loading: "loading"
            case .waiting: "waiting"
            case .opening: "opening"
            }
        beginObject()
        member("restore_id", String(restore.id.rawValue))
        member("state", state)
        write(restore.spaces, showsBounds ? restore.range : .all)
        member("backup_cluster", restore.cluster)
        member("backup_version", quoted: restore.version.rawValue)
        member("keys", restore.keyCount)
        member("started_at", restore.id.wall.rfc3339)
        member("updated_at", restore.changedAt.wall.rfc3339)
        endObject()
    }
}

extension Problem {
    package static let restoring = Problem(
        .restoring,
        "A restore has closed keys of this request until it is complete. Nothing was done; repeat "
            + "the request later. GET /v1/restores shows whether the restore makes progress.")

    package static let restoreNotFound = Problem(
        .restoreNotFound,
        "No unfinished restore has this id: it is complete or abandoned. GET /v1/restores lists "
            + "the others.")

    package static let tooManyBackups = Problem(
        .overloaded,
        "This core of the node already serves \(Limits.backupsPerCore) such requests. Repeat the "
            + "request when one has ended, or ask another node.", limit: Limits.backupsPerCore)

    package static let unexpectedOutcome = Problem(
        .internal, "A region has sent an outcome of another command. Please report this.")

    package static let prefixOutsideBackup = Problem.mistake(
        .invalidRange, at: FieldName.prefix.text,
        "The backup has no such keys. Its first line has its bounds.")

    package static let dryRunOfIncrement = Problem(
        .backupChain,
        "An incremental backup lacks the values that have not changed, so it cannot be compared. "
            + "Use dry_run with a full backup.")

    package static let tooManyPostponedRows = Problem(
        .overloaded,
        "Too many rows of the backup had to wait until others gave up their values in a unique "
            + "index. These values are free now, so send the file once more.",
        limit: Limits.postponedBlockBytes)

    package static func backupIsDuplicate(at key: Key, in index: String) -> Problem {
        Problem(
            .uniqueViolation,
            "Another key has the values that a key of the backup has in the unique index "
                + "\(index). All rows are loaded except such duplicates, which are missing. "
                + "Change the other key, which a query finds. If it is in the backup too, remove "
                + "the index."
        ).naming(key, in: index)
    }

    package static func backupIsOdd(at key: Key, in index: String) -> Problem {
        Problem(
            .typeMismatch,
            "The value of a key in the backup does not fit the unique index \(index). Remove "
                + "the index, and declare it again when you have restored and corrected the rows."
        ).naming(key, in: index)
    }

    /// - Parameters:
    ///   - other: the restore that is in the way.
    ///   - file: the header of the request's file.
    package init(_ rejection: RestoreRejection, _ other: Restore?, file: BackupHeader) {
        let id = other.map { String($0.id.rawValue) } ?? "ID"
        switch rejection {
        case .absent: self = .restoreNotFound
        case .superseded:
            self.init(
                .restoreConflict,
                "Another request has continued or abandoned this restore meanwhile. GET "
                    + "/v1/restores shows whether it is still unfinished.")
        case .overlap, .opening:
            self.init(
                .restoreConflict,
                "The unfinished restore \(id) has some of these keys, but other bounds or spaces. "
                    + "Nothing was written. Finish it, or abandon it: DELETE /v1/restores/\(id).")
        case .notEmpty:
            self.init(
                .rangeNotEmpty,
                "The range of the backup has keys in this cluster. Nothing was written. With "
                    + "replace=true they are overwritten or deleted; dry_run=true counts them.")
        case .chain: self.init(.backupChain, Self.brokenChain(after: other, by: file))
        case .clockBehind:
            self.init(
                .clockBehind,
                "The backup is from \(file.timeText), which is the future for this cluster. New "
                    + "versions would be lower than those that clients have seen. Nothing was "
                    + "written. Correct the clocks, or repeat the request with ignore_clock=true.")
        case .tooMany:
            self.init(
                .overloaded,
                "\(Limits.restoresAtOnce) restores are unfinished. Repeat the request when one has "
                    + "ended; GET /v1/restores lists them.", limit: Limits.restoresAtOnce)
        }
    }

    private static func brokenChain(after other: Restore?, by file: BackupHeader) -> String {
        let needed =
            "This incremental backup needs the state of a version from "
            + "\((file.since ?? .zero).rawValue) to \(file.version.rawValue) of its cluster"
        guard let other, let loaded = other.loaded else {
            return needed + ". Nothing was written. First restore the full backup with more=true."
        }
        let found =
            other.cluster != file.cluster
            ? "the files before it are of another cluster"
            : "the range has \((other.version > file.version ? other.version : loaded).rawValue)"
        return "\(needed), but \(found). Nothing was written. Restore the files in their order, "
            + "with none left out, or begin again with the full backup."
    }
}
