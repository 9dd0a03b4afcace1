/// The refusal of a restore that has only a part of a SQL schema.
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import Settings

extension RestoreCommand {
    func refuseSeparation(by backup: FirstLine, at server: NodeClient) async throws {
        guard space != "raw", !withoutKeys, let saved = backup.versionedRange else { return }
        let range = saved.intersection(try self.range())
        guard !range.isEmpty else { return }
        try await SQLTables(at: server).refuseSeparation(in: range) {
            "--prefix \(shellQuoted($0))   # restores the whole schema, from a backup that has it"
        }
    }
}
