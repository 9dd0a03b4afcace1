/// The commands that only talk to a node over HTTP, by their groups in `martlet --help`.
package import ArgumentParser

package enum CommandList {
    package static let data: [any ParsableCommand.Type] = [
        KvCommand.self, RawKeysCommand.self, IndexCommand.self, TxnCommand.self,
    ]

    package static let cluster: [any ParsableCommand.Type] = [
        StoresCommand.self, RegionCommand.self, TransferLeaderCommand.self, DrainCommand.self,
        UndrainCommand.self, MovesCommand.self, SettingsCommand.self, TokenSubcommands.self,
        QuotaCommand.self,
    ]

    package static let backup: [any ParsableCommand.Type] = [
        BackupCommand.self, VerifyCommand.self, RestoreCommand.self, ArchiveCommand.self,
    ]

    package static let diagnosis: [any ParsableCommand.Type] = [
        StatusCommand.self, HealthcheckCommand.self, DuCommand.self, TopCommand.self,
        RequestsCommand.self, SlowCommand.self, EventsCommand.self, LogCommand.self,
        BundleCommand.self, BenchCommand.self,
    ]
}
