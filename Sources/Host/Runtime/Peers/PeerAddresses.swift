/// The addresses of other stores: from their last connection, from before this start, or from the
/// table of stores. Once the store has a cluster state, that has the table: the local replica of
/// region 1 may lag, or be gone.
///
/// They are stored in a separate file. History: (1) all stores of a cluster were killed at once,
/// (2) the table of stores was only in the logs, which are applied after an election, (3) no store
/// knew the addresses of the others, so none could be elected.
internal import Base
internal import Dispatch
internal import Logging
internal import Placement
internal import Replication
internal import RocksStorage
internal import Storage
internal import Synchronization

final class PeerAddresses: Sendable {
    let cluster: KeptCluster
    private let known: Mutex<StoreTable>
    private let directory: DataDirectory
    private let applied: AppliedStores
    private let logger: Logger
    /// Writes the file, one write at a time and not on an event loop.
    private let writer = DispatchQueue(label: "stores")
    /// Whether a write waits for `writer`; it then includes further changes.
    private let isWriteDue = Atomic(false)

    /// - Parameter told: the addresses that the cluster sent when this store joined.
    init(
        _ directory: DataDirectory, _ applied: AppliedStores, _ cluster: KeptCluster,
        told: [StoreID: String], logger: Logger
    ) {
        self.directory = directory
        self.applied = applied
        self.cluster = cluster
        self.logger = logger
        known = Mutex(StoreTable())
        do throws(StorageError) {
            if let bytes = try directory.readStores() {
                do throws(DecodeError) {
                    let table = try StoreTable(decoding: bytes)
                    known.withLock { $0 = table }
                } catch {
                    throw .corrupt("the file of stores: \(error)")
                }
            }
        } catch {
            complain(error)
        }
        for (store, address) in told { known.withLock { $0[store] = address } }
        if !told.isEmpty { write() }
    }

    func learn(_ store: StoreID, _ address: String) {
        let isNew = known.withLock { table in
            defer { table[store] = address }
            return table[store] != address
        }
        if isNew { writeLater() }
    }

    /// Records the removal for `martlet recover`, which would otherwise create a second cluster
    /// from this store beside the running one.
    func noteRemoval(_ reason: String) {
        writer.async { [self] in
            do throws(StorageError) {
                try directory.writeRemoval(reason)
            } catch {
                logger.error(
                    "the removal of this store cannot be recorded; never run martlet recover on it",
                    metadata: ["event": "removal_unwritten", "error": "\(error)"])
            }
        }
    }

    /// The removal that an earlier run has recorded.
    var notedRemoval: String? {
        do throws(StorageError) {
            return try directory.readRemoval()
        } catch {
            // The next store that refuses this one repeats the reason.
            complain(error)
            return nil
        }
    }

    func forget(_ store: StoreID) {
        let isKnown = known.withLock { table in
            defer { table[store] = nil }
            return table[store] != nil
        }
        if isKnown { writeLater() }
    }

    var stores: [StoreID] { known.withLock { Array($0.addresses.keys).sorted() } }

    func address(of store: StoreID) -> String? {
        if let address = known.withLock({ $0[store] }) { return address }
        do throws(StorageError) {
            guard let address = try table[store] else { return nil }
            learn(store, address)
            return address
        } catch {
            complain(error)
            return nil
        }
    }

    func hasRemoved(_ store: StoreID) -> Bool {
        do throws(StorageError) {
            return try table.hasRemoved(store)
        } catch {
            complain(error)
            return false
        }
    }

    private var table: StoreTable {
        get throws(StorageError) {
            if let state = cluster.state { return state.table }
            return try applied.table
        }
    }

    private func writeLater() {
        guard !isWriteDue.exchange(true, ordering: .acquiringAndReleasing) else { return }
        writer.async { [self] in
            _ = isWriteDue.exchange(false, ordering: .acquiringAndReleasing)
            write()
        }
    }

    private func write() {
        let bytes = known.withLock { $0.encoded }
        do throws(StorageError) { try directory.writeStores(bytes) } catch { complain(error) }
    }

    /// Logs an error. Only the initial addresses are lost, because other stores send theirs when
    /// they connect.
    private func complain(_ error: StorageError) {
        logger.error(
            "the addresses of other stores cannot be kept",
            metadata: ["event": "stores_unreadable", "error": "\(error)"])
    }
}
