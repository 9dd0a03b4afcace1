/// `martlet recover`: makes stopped stores a new cluster with the same data, after a majority was
/// lost permanently. Each survivor applies one `RecoveryPlan`. While every store has every region,
/// one store is enough, and describes itself; otherwise the operator brings the descriptions.
///
/// Without `--confirm` the command only prints the plan and what may be lost. The confirmation is
/// the cluster id, so it cannot apply to another cluster's directory. The command is idempotent.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Raft
internal import RegionPlanning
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
            Stop the remaining stores first. Without --confirm the command only prints
            what may be lost. If one store remains, and placement is not active:

              martlet recover --data-dir n1 --lost 2,3
              martlet recover --data-dir n1 --lost 2,3 --confirm CLUSTER_ID

            Otherwise describe each store, and apply the plan of all descriptions to
            each. The plan keeps the most recent replica of every region:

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
            } else {
                try recover(directory, by: givenPlan(from: descriptions, directory))
            }
        } catch let error as StorageError {
            throw CommandFailure(
                try StartChecks(stopped: dataDir, key).startError(error), format: .text)
        }
    }

    /// - Parameter given: nil without `--plan`.
    private func recover(_ directory: DataDirectory, by given: RecoveryPlan?) throws {
        let identity = directory.identity
        let isRepeated =
            given.map { $0.cluster == identity.cluster }
            ?? (confirm != nil && confirm == identity.former.last)
        if isRepeated, directory.interrupted == nil {
            return printResult("it was done before", directory, by: given)
        }
        try checkConfirmation(of: directory)
        try refuseRemoved(directory)
        if let next = directory.interrupted { return try resume(directory, as: next, by: given) }

        let store = confirm == nil ? try look(at: directory) : try StoppedStore(directory)
        let text = try given.map { try checked($0, for: store) } ?? lonePlan(for: store)
        guard confirm != nil else {
            return printLine(text.plan(next: confirmation(of: text.recovery)))
        }
        try store.recover(by: text.recovery, record: text.record, files: text.files)
        printResult("done", directory, by: text.recovery)
    }

    /// Completes a recovery that a crash has interrupted. The stored new identity shows that the
    /// operator has confirmed it, and the copy of the store has the descriptions.
    private func resume(
        _ directory: DataDirectory, as next: StoreIdentity, by given: RecoveryPlan?
    ) throws {
        guard confirm != nil, given == nil || given?.cluster == next.cluster else {
            throw interruption(directory)
        }
        let store = try StoppedStore(directory)
        var plan: RecoveryPlan?
        if next.isPlaced {
            let files = try directory.interruptedFiles(endingIn: RecoveryPlanText.fileSuffix)
            let confirmed = try given ?? makePlan(from: files.map(readDescription), directory)
            try store.carryOut(confirmed, as: next)
            plan = confirmed
        } else if try !store.finishRecoveryWithoutPlan(as: next) {
            var again = self
            again.lost = StoreNumbers(stores: store.otherMembers)
            let text = try again.lonePlan(for: store)
            try store.recover(by: text.recovery, record: text.record, files: text.files)
        }
        printResult("done, from where it had stopped", directory, by: plan)
    }

    func interruption(_ directory: DataDirectory) -> CommandFailure {
        Self.failure(
            "data_recovering", "\(dataDir): a recovery was interrupted",
            "martlet recover \(storeOptions) --confirm \(directory.identity.cluster)",
            .configuration)
    }

    private func checkConfirmation(of directory: DataDirectory) throws {
        guard let confirm, confirm != directory.identity.cluster else { return }
        throw Self.failure(
            "wrong_cluster",
            "\(dataDir) is of cluster \(directory.identity.cluster), and not of "
                + TextTable.printable(confirm), command(confirming: nil), .usage)
    }

    /// History: a store that had been removed was recovered, and two clusters took writes.
    func refuseRemoved(_ directory: DataDirectory) throws {
        guard let reason = try directory.readRemoval() else { return }
        let file = shellQuoted("\(dataDir)/\(DataDirectory.removalName)")
        throw Self.failure(
            "store_removed", "\(dataDir): \(reason) It lacks all later writes",
            "rm \(file)   # only if all others are lost for good; then the same again",
            .configuration)
    }

    func look(at directory: DataDirectory) throws -> StoppedStore {
        guard let store = try StoppedStore(lookingAt: directory) else {
            throw Self.failure(
                "data_unfinished", "\(dataDir): the installation of a snapshot was interrupted",
                "martlet serve \(storeOptions)"
                    + "   # completes it; then stop the node and repeat this command",
                .configuration)
        }
        return store
    }

    static func failure(
        _ code: String, _ fact: String, _ advice: String, _ status: ExitStatus
    ) -> CommandFailure {
        CommandFailure(Diagnosis(.error, code, fact, advice: advice), status)
    }

    /// The options with which a suggested command opens this store.
    var storeOptions: String { "--data-dir \(shellQuoted(dataDir))" + key.words }

    func command(confirming cluster: String?) -> String {
        "martlet recover \(storeOptions)"
            + (lost.map { " --lost \($0)" } ?? "")
            + (plan.isEmpty ? "" : " --plan " + plan.map(shellQuoted).joined(separator: " "))
            + (acceptLoss ? " --accept-loss" : "") + (cluster.map { " --confirm \($0)" } ?? "")
    }

    func confirmation(of plan: RecoveryPlan) -> String {
        var next = self
        next.acceptLoss = plan.losesRanges
        return next.command(confirming: plan.survivors[0].cluster)
    }

    private func printResult(_ how: String, _ directory: DataDirectory, by plan: RecoveryPlan?) {
        let survivors = plan?.survivors.map(\.store) ?? []
        printLine(RecoveryPlanText.done(how, directory, survivors: survivors, self))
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
        throw Self.failure(
            "no_data", "\(dataDir) holds no store",
            "martlet recover --data-dir DIR   # as martlet serve was given it", .usage)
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
