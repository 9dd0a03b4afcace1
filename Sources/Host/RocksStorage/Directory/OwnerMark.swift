/// Records in the folder of a database which store owns it: the file `OWNER`, beside RocksDB's own
/// files.
///
/// The log and the data of a store belong together, but RocksDB's files do not show it: two new
/// stores have logs of the same groups with the same positions. If an operator moved the folder of
/// another store here, for example from a backup, its log would be applied to the wrong data.
/// Therefore both folders contain the cluster and the store, which are compared at every start.
internal import Base
internal import Storage

enum OwnerMark {
    static let name = "OWNER"

    /// Marks a new database.
    static func write(_ identity: StoreIdentity, in folder: String) throws(StorageError) {
        try naming { () throws(SystemFailure) in
            try SystemFiles.replace(name, in: folder, with: text(identity))
        }
    }

    /// - Parameters:
    /// - what: the contents of the folder, for the error message.
    /// - next: the new owner of an unfinished recovery, which is also accepted.
    static func check(
        _ what: String, of identity: StoreIdentity, or next: StoreIdentity? = nil,
        in folder: String
    ) throws(StorageError) {
        var found: Bytes?
        do throws(SystemFailure) {
            if try SystemFiles.names(in: folder).contains(name) {
                found = try SystemFiles.read(folder + "/" + name)
            }
        } catch {
            // Opening the database reports what is missing.
            if error.isAbsence { return }
            throw StorageError(error)
        }
        guard let found else {
            throw .corrupt("\(what) in \(folder) has no owner: the file \(name) is missing")
        }
        guard found != text(identity), found != next.map(text) else { return }
        let owner = String(decoding: found, as: UTF8.self)
            .split(separator: "\n").joined(separator: ", ")
        throw .corrupt(
            "\(what) in \(folder) belongs to another store (\(owner)), and the directory to "
                + "cluster \(identity.cluster), store \(identity.store): put its own back")
    }

    private static func text(_ identity: StoreIdentity) -> Bytes {
        Bytes("cluster: \(identity.cluster)\nstore: \(identity.store)\n".utf8)
    }
}
