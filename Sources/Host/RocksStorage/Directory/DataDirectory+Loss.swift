/// Facts for the operator of a store that does not start: which other stores have its data, and
/// which file prevents the start.
///
/// The directory is only read and not locked. Read errors are ignored, because the start has
/// already reported an error.
internal import Base
package import Replication

extension DataDirectory {
    /// The number of this store, and the last known addresses of the other stores of its cluster.
    package static func others(in path: String) -> (own: StoreID?, addresses: [String]) {
        let own = number(in: path)
        do {
            guard try SystemFiles.names(in: path).contains(storesName) else { return (own, []) }
            var table = try StoreTable(decoding: SystemFiles.read(path + "/" + storesName))
            if let own { table[own] = nil }
            let addresses = table.addresses.sorted { $0.key < $1.key }
            return (own, addresses.map(\.value))
        } catch {
            return (own, [])
        }
    }

    /// History: (1) the file with the identity was damaged, (2) the store was treated as the only
    /// one of its cluster, (3) the operator was advised to start a new cluster.
    private static func number(in path: String) -> StoreID? {
        do throws(DataDirectoryError) {
            return try readIdentity(path).map { StoreID(UInt32(clamping: $0.store)) }
        } catch {
            return nil
        }
    }

    /// A file that only the directory of a store has, also after the loss of its identity.
    package static func ownerMark(in path: String) -> String {
        "\(path)/\(databaseName)/\(OwnerMark.name)"
    }

    /// The file without which the log is accepted without a check of its end.
    package static func syncedMark(in path: String) -> String {
        "\(path)/\(logName)/\(SyncedMark.name)"
    }
}
