/// The check before `--replace` changes raw keys. They have no history, so the change has no undo.
/// An archive even lacks the raw keys that were written between their backup and the moment, so it
/// replaces them only with `--space raw`.
internal import API
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import Replication
internal import Settings
internal import Terminal

extension RestoreCommand {
    /// The raw keys of the backup; nil if the command restores none.
    func rawRange(of backup: FirstLine) -> KeyRange? {
        space == "kv" || withoutKeys ? nil : backup.rawRange
    }

    /// - Parameter export: the export of an archive, whose raw keys are compared with the cluster's
    ///   first. A file is not compared, because its raw keys lie behind all other keys.
    func checkReplacedRawKeys(
        by backup: FirstLine, _ export: ArchiveExport?, at server: NodeClient
    ) async throws(CommandFailure) {
        guard replace, let saved = rawRange(of: backup) else { return }
        let range = saved.intersection(try self.range())
        guard !range.isEmpty else { return }
        var effect = "deletes or overwrites the raw keys that differ from their backup"
        do throws(CommandFailure) {
            guard try await server.hasKeys(in: range, of: .raw) else { return }
            if let export {
                let counts = try await compareRawKeys(of: export, at: server)
                let (deleted, reset) = (counts.count("deleted") ?? 0, counts.count("restored") ?? 0)
                guard deleted + reset > 0 else { return }
                effect = "deletes \(counted(deleted, "raw key")), and resets \(reset) to the "
                effect += "backup of \(backup.rawTime ?? "")"
            }
        } catch {
            // The first attempt of an unfinished restore has passed this check.
            guard error.diagnosis?.code != ProblemCode.restoring.rawValue else { return }
            effect += " (they could not be compared: \(error.diagnosis?.code ?? "failed"))"
        }
        let fact = TextTable.printable("--replace \(effect), without undo")
        guard backup.rawTime == nil || space != nil || dryRun else {
            throw CommandFailure(
                .usage, "raw_keys_replaced", "\(fact); nothing was written",
                advice: "--space kv   # leaves the raw keys as they are; --space raw resets them")
        }
        let advice = "--space kv   # leaves the raw keys as they are"
        report(Diagnosis(.warning, "raw_keys_replaced", fact, advice: advice), format: .text)
    }

    private func compareRawKeys(
        of export: ArchiveExport, at server: NodeClient
    ) async throws(CommandFailure) -> AnswerObject {
        export.hasOnlyRawKeys = true
        defer { export.hasOnlyRawKeys = false }
        var outage = Outage(of: .transfer, at: server)
        var transfer = RestoreTransfer(
            file: export, header: export.header,
            query: ["dry_run=true", try form.parameter("prefix", prefix)], opensRange: false,
            server: server, json: false, start: [])
        return try AnswerObject(await transfer.run(&outage), of: server.origin)
    }
}
