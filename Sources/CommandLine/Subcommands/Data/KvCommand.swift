/// `martlet kv`: the commands for the versioned key space.
internal import ArgumentParser

struct KvCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kv",
        abstract: "Read and write the versioned keys, which belong to transactions.",
        discussion: """
            A node has two separate key spaces. martlet get, put and so on use the raw
            one, which is faster. martlet kv uses the versioned one: it keeps the history
            of the last ten minutes, and kv txn changes several of its keys at once.

              martlet kv put greeting hello       # prints the version of the change
              martlet kv get greeting --at 5m     # as it was five minutes ago
              martlet kv history greeting
              martlet kv undo greeting --to 5m
            """,
        subcommands: [
            GetCommand<VersionedOptions>.self, PutCommand<VersionedOptions>.self,
            InsertCommand.self, PatchCommand.self,
            DeleteCommand<VersionedOptions>.self, ScanCommand<VersionedOptions>.self,
            CountCommand<VersionedOptions>.self, QueryCommand.self, ColumnsCommand.self,
            HistoryCommand.self, TouchCommand<VersionedOptions>.self,
            IncrementCommand<VersionedOptions>.self, ExportCommand<VersionedOptions>.self,
            ImportCommand<VersionedOptions>.self, UndoCommand.self, KvTxnCommand.self,
            WatchCommand.self, LockCommand.self,
        ])
}
