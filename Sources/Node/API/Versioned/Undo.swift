/// `POST /v1/undo`: from the fields of its body to a transaction, and from the result to JSON.
///
/// If one transaction cannot restore everything, the response contains the body of the next request
/// as `next`. A client therefore repeats the request until `next` is absent.
internal import Base
internal import Commands
internal import JSONBytes
internal import Transactions

extension Router {
    func undo(_ request: Request) throws(Problem) -> CommandRequest {
        try Self.readBody(request, allowed: Fields.undoNames) { (_, fields) throws(Problem) in
            let undo = Transaction.Undo(
                range: try fields.rangeToRestore(), until: try fields.timestamp(.until),
                dryRun: try fields.flag(.dryRun) ?? false)
            let transaction = Transaction(
                then: [.undo(undo)], asOf: try fields.stateToRestore())
            return CommandRequest(
                commands: [.transaction(transaction)], answer: AnswerFormat(.versioned(.undone)))
        }
    }
}

extension Fields {
    fileprivate static let undoNames = boundNames.union(
        FieldNames(.key, .keyBase64, .all, .version, .time, .until, .dryRun))

    /// The key, or bounds as in a range deletion: a forgotten bound must not restore everything.
    fileprivate func rangeToRestore() throws(Problem) -> KeyRange {
        guard !names.isDisjoint(with: FieldNames(.key, .keyBase64)) else {
            return try boundsOfDeletion()
        }
        if let other = names.intersection(Self.boundNames.union(FieldNames(.all))).names.first {
            throw mistake(.invalidRange, other, "Give a key, or bounds, or all.")
        }
        let key = try key()
        return KeyRange(start: key, end: key.successor)
    }

    /// No age: a repeated request would restore a later state, which may contain the mistake.
    fileprivate func stateToRestore() throws(Problem) -> Transaction.AsOf {
        switch (try timestamp(.version), try time()) {
        case (let version?, nil): return .version(version)
        case (nil, let time?): return .time(time)
        case (nil, nil), (_?, _?):
            throw mistake(
                .invalidArgument, .version,
                "Give the version or the time of the state to restore, and not both. GET "
                    + "/v1/version?age_seconds=300 returns the version of five minutes ago.")
        }
    }
}

extension VersionedWriter {
    func write(_ result: UndoResult, of undo: Transaction.Undo, to json: inout JSONWriter) {
        json.member("restored", result.restored)
        json.member("deleted", result.deleted)
        json.member("kept", result.kept)
        json.member("dry_run", undo.dryRun)
        if undo.dryRun {
            json.name("changes")
            json.beginArray()
            for change in result.changes {
                json.beginObject()
                json.member("kind", change.isDeletion ? "delete" : "put")
                json.twin(
                    "key", "key_base64", change.key.bytes, alwaysBase64: answer.forcesBase64)
                json.endObject()
            }
            json.endArray()
        } else if result.restored + result.deleted > 0 {
            let previous = Timestamp(rawValue: version.rawValue - 1)
            json.member("previous_version", String(previous.rawValue))
        }
        guard let rest = result.rest else { return }
        json.name("next")
        json.beginObject()
        json.write(bounds: rest)
        json.member("version", String(result.target.rawValue))
        json.member("until", String((undo.until ?? version).rawValue))
        if undo.dryRun { json.member("dry_run", true) }
        json.endObject()
    }
}
