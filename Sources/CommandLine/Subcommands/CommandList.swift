/// The commands that only talk to a node over HTTP, in the order of `martlet --help`.
package import ArgumentParser

package enum CommandList {
    package static let keys: [any ParsableCommand.Type] = [
        GetCommand<RawOptions>.self, PutCommand<RawOptions>.self, DeleteCommand<RawOptions>.self,
        TouchCommand<RawOptions>.self, IncrementCommand<RawOptions>.self,
        ScanCommand<RawOptions>.self, CountCommand<RawOptions>.self,
        ExportCommand<RawOptions>.self, ImportCommand<RawOptions>.self, KvCommand.self,
        IndexCommand.self, TxnCommand.self, BackupCommand.self, VerifyCommand.self,
        RestoreCommand.self, ArchiveCommand.self,
    ]

    package static let cluster: [any ParsableCommand.Type] = [
        DuCommand.self, TopCommand.self, RequestsCommand.self, SlowCommand.self, EventsCommand.self,
        LogCommand.self, BundleCommand.self,
        StoresCommand.self, RegionCommand.self,
        TransferLeaderCommand.self, DrainCommand.self, UndrainCommand.self, MovesCommand.self,
        SettingsCommand.self, TokenSubcommands.self, QuotaCommand.self,
    ]

    package static let node: [any ParsableCommand.Type] = [
        StatusCommand.self, HealthcheckCommand.self,
    ]

    package static let load: [any ParsableCommand.Type] = [BenchCommand.self]
}
