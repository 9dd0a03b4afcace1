/// `martlet recover`: makes stopped stores a new cluster with the same data, after a majority was
/// lost permanently. While every store has every region, one store continues alone; otherwise the
/// survivors apply one plan (`RecoverCommand+Plan`).
///
/// Without `--confirm` the command only prints the plan and what may be lost. The confirmation is
/// the cluster id, so it cannot apply to another cluster's directory. The command is idempotent.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Raft
internal import Replication
internal import RocksStorage
internal import Runtime
internal import Settings
internal import Storage
internal import Subcommands
internal import Terminal

struct RecoverCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Continue with the remaining stores after a majority is lost.",
        discussion: """
            Stop the store first. Without --confirm the command only prints its last
            entry and what may be lost. Run it on every remaining store, and
            take the one with the greatest last entry.

              martlet recover --data-dir n1 --lost 2,3
              martlet recover --data-dir n1 --lost 2,3 --confirm CLUSTER_ID

            If the regions are spread over the stores, stop all remaining stores,
            describe each, and apply the plan of all descriptions to each:

              martlet recover --data-dir n1 --lost 4,5 --describe > n1.json
              martlet recover --data-dir n1 --plan n1.json n2.json n3.json

            While the lost stores may come back, wait for them: nothing is lost then. Once
            this is done they must never start again as they are.
            """)

    @Option(help: ArgumentHelp("The data directory.", valueName: "dir"), completion: .directory)
    var dataDir: String

    @OptionGroup var key: EncryptionKeyOption

    @Option(
        help: ArgumentHelp("The stores that are lost for good, as in 2,3.", valueName: "ids"))
    var lost: StoreNumbers?

    @Option(
        help: ArgumentHelp("Carry out the recovery of the cluster with this id.", valueName: "id"))
    var confirm: String?

    @Flag(help: "Print the description of this store for --plan.") var describe = false

    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp("The descriptions of all remaining stores.", valueName: "file"),
        completion: .file())
    var plan: [String] = []

    @Flag(help: "With --plan: let ranges without a copy begin empty.") var acceptLoss = false

    @Flag(help: "Print the result as JSON.") var json = false

    func validate() throws {
        if describe, !plan.isEmpty || confirm != nil {
            throw ValidationError("--describe only reads; leave out --plan and --confirm")
        }
        if acceptLoss, plan.isEmpty {
            throw ValidationError("--accept-loss needs --plan with the descriptions")
        }
    }

    func run() throws {
        // `open` gives up root, and the owner of the store may have no access to these files.
        let descriptions = try plan.map(readDescription)
        DataDirectory.keepNewFilesPrivate()
        let directory = try open()
        do {
            if describe {
                try printDescription(of: directory)
            } else if plan.isEmpty {
                try recoverAlone(directory)
            } else {
                try recoverByPlan(directory, from: descriptions)
            }
        } catch let error as StorageError {
            throw CommandFailure(
                try StartChecks(stopped: dataDir, key).startError(error), format: .text)
        }
    }

    private func recoverAlone(_ directory: DataDirectory) throws {
        let identity = directory.identity
        if let confirm, identity.former.last == confirm, directory.interrupted == nil {
            return printResult(identity, "it was done before")
        }
        try checkConfirmation(of: directory)
        try refuseRemoved(directory)
        try refuseInterruptedPlan(directory)
        guard confirm != nil else { return try printPlan(directory) }
        let store = try StoppedStore(directory)
        if let next = directory.interrupted {
            try store.goOn(as: next, at: .current)
            printResult(next, "done, from where it had stopped")
        } else {
            try begin(store)
        }
    }

    func checkConfirmation(of directory: DataDirectory) throws {
        guard let confirm, confirm != directory.identity.cluster else { return }
        throw CommandFailure(
            Diagnosis(
                .error, "wrong_cluster",
                "\(dataDir) is of cluster \(directory.identity.cluster), and not of "
                    + TextTable.printable(confirm), advice: command(confirming: nil)), .usage)
    }

    /// History: a store that had been removed was recovered, and two clusters took writes.
    func refuseRemoved(_ directory: DataDirectory) throws {
        guard let reason = try directory.readRemoval() else { return }
        let file = shellQuoted("\(dataDir)/\(DataDirectory.removalName)")
        throw CommandFailure(
            Diagnosis(
                .error, "store_removed", "\(dataDir): \(reason) It lacks all later writes",
                advice: "rm \(file)   # only if all others are lost for good; then the same again"),
            .configuration)
    }

    private func begin(_ store: StoppedStore) throws {
        let (recovery, text) = try recovery(of: store)
        var generator = SystemRandomNumberGenerator()
        let next = store.directory.identity.parted(using: &generator)
        try store.recover(recovery, as: next, record: text.record(next: next, at: .current))
        printResult(next, "done")
    }

    /// Prints the plan and changes nothing.
    private func printPlan(_ directory: DataDirectory) throws {
        let next = command(confirming: directory.identity.cluster)
        guard directory.interrupted == nil else {
            throw CommandFailure(
                Diagnosis(
                    .error, "data_recovering",
                    "\(dataDir): a recovery was interrupted",
                    advice: next), .configuration)
        }
        let store = try look(at: directory)
        let text = try recovery(of: store).text
        printLine(json ? text.object(next: next).text : text.plan(next: next))
    }

    func look(at directory: DataDirectory) throws -> StoppedStore {
        guard let store = try StoppedStore(lookingAt: directory) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "data_unfinished",
                    "\(dataDir): the installation of a snapshot was interrupted",
                    advice: "martlet serve \(storeOptions)"
                        + "   # completes it; then stop the node and repeat this command"),
                .configuration)
        }
        return store
    }

    private func recovery(
        of store: StoppedStore
    ) throws -> (recovery: QuorumRecovery, text: RecoveryText) {
        try refuseSpread(store)
        do {
            let recovery = try store.recovery(without: lost?.stores ?? [], at: .current)
            guard recovery.missing.isEmpty else {
                throw CommandFailure(
                    RecoveryText.diagnosis(missing: recovery.missing), .configuration)
            }
            return (recovery, RecoveryText(recovery, store.directory.identity))
        } catch let refusal as QuorumLoss.Refusal {
            throw CommandFailure(RecoveryText.diagnosis(refusal, store, storeOptions), .usage)
        }
    }

    /// The options with which a suggested command opens this store.
    var storeOptions: String { "--data-dir \(shellQuoted(dataDir))" + key.words }

    func command(confirming cluster: String?) -> String {
        "martlet recover \(storeOptions)"
            + (lost.map { " --lost \($0)" } ?? "")
            + (plan.isEmpty ? "" : " --plan " + plan.map(shellQuoted).joined(separator: " "))
            + (acceptLoss ? " --accept-loss" : "") + (cluster.map { " --confirm \($0)" } ?? "")
    }

    private func printResult(_ identity: StoreIdentity, _ how: String) {
        printLine(
            json
                ? RecoveryText.object(identity, how, dataDir).text
                : RecoveryText.done(identity, how, self))
    }

    // MARK: The directory

    private func open() throws -> DataDirectory {
        var generator = SystemRandomNumberGenerator()
        let keys = try key.read(for: dataDir)
        do {
            let isThere = try resolvedPath(dataDir) != nil && DataDirectory.holdsStore(dataDir)
            // Opening a directory without a store would create one.
            if isThere, confirm != nil {
                if let owner = StoreOwner(of: dataDir), let obstacle = owner.become() {
                    owner.warn(of: obstacle, format: .text)
                }
                return try DataDirectory(
                    path: dataDir, now: .current, using: &generator, masterKeys: keys,
                    recovering: true)
            }
            if isThere, let found = try DataDirectory(lookingAt: dataDir, masterKeys: keys) {
                return found
            }
        } catch {
            guard let error = error as? DataDirectoryError else { throw error }
            throw try StartChecks(stopped: dataDir, key).failure(error, doing: "recovered")
        }
        throw CommandFailure(
            Diagnosis(
                .error, "no_data", "\(dataDir) holds no store",
                advice: "martlet recover --data-dir DIR   # as martlet serve was given it"),
            .usage)
    }
}

/// A list of store numbers, such as `2,3`.
struct StoreNumbers: ExpressibleByArgument, CustomStringConvertible {
    let stores: [StoreID]

    init(stores: [StoreID]) { self.stores = stores }

    init?(argument: String) {
        var stores: [StoreID] = []
        for text in argument.split(separator: ",", omittingEmptySubsequences: false) {
            guard let number = UInt32(text), number > 0 else { return nil }
            stores.append(StoreID(number))
        }
        guard !stores.isEmpty else { return nil }
        self.stores = stores
    }

    var description: String { stores.map(\.description).joined(separator: ",") }
}
