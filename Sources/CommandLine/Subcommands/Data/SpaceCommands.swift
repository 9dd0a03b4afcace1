/// `martlet kv` and `martlet raw`: the commands for the keys of each space.
internal import ArgumentParser

struct KvCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kv",
        abstract: "Read and write the versioned keys, which belong to transactions.",
        discussion: """
            These are the keys of /v1/kv. They keep the history of the last ten minutes,
            and kv txn changes several of them at once. martlet raw has separate keys.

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

struct RawKeysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "raw",
        abstract: "Read and write the raw keys, which have no versions.",
        discussion: """
            These are the keys of /v1/raw. They are faster than those of martlet kv, and
            separate from them. They have no history, transactions, indexes or watches.

              martlet raw put cache/greeting hello --ttl 1h
              martlet raw get cache/greeting
            """,
        subcommands: [
            GetCommand<RawOptions>.self, PutCommand<RawOptions>.self,
            DeleteCommand<RawOptions>.self, ScanCommand<RawOptions>.self,
            CountCommand<RawOptions>.self, TouchCommand<RawOptions>.self,
            IncrementCommand<RawOptions>.self, ExportCommand<RawOptions>.self,
            ImportCommand<RawOptions>.self,
        ])
}
