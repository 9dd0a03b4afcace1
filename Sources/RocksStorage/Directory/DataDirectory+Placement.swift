/// The files about placement.
///
/// FOUNDED exists in the directory that has created its cluster, and contains the line
/// `replicas: 5`. It is not part of the identity, because earlier programs refuse unknown fields
/// there but ignore unknown files. CLUSTER is the store's copy of the cluster state.
package import Base
package import Storage

extension DataDirectory {
    private static let foundingName = "FOUNDED"
    private static let replicasField = "replicas: "
    package static let clusterName = "CLUSTER"

    /// Has to precede the end of the first start.
    package func writeFounding(replicas: Int) throws(StorageError) {
        let bytes = Bytes("\(Self.replicasField)\(replicas)\n".utf8)
        try naming { () throws(SystemFailure) in
            try SystemFiles.replace(Self.foundingName, in: path, with: bytes)
        }
    }

    /// The number of replicas with which this directory has founded its cluster; nil if it has
    /// joined one, or was created by an earlier program.
    package func readFounding() throws(StorageError) -> Int? {
        guard let bytes = try read(Self.foundingName) else { return nil }
        let line = String(decoding: bytes.prefix { $0 != 0x0A }, as: UTF8.self)
        guard line.hasPrefix(Self.replicasField),
            let replicas = Int(line.dropFirst(Self.replicasField.count)), replicas > 0
        else {
            throw .corrupt(
                "\(path)/\(Self.foundingName) should contain one line such as \"replicas: 5\"; "
                    + "correct the file")
        }
        return replicas
    }

    /// Returns nil until the store has learned that placement is active.
    package func readCluster() throws(StorageError) -> Bytes? { try read(Self.clusterName) }

    /// Raises the format first. Blocks.
    package func writeCluster(_ bytes: Bytes) throws(StorageError) {
        try allowPlacement()
        try naming { () throws(SystemFailure) in
            try SystemFiles.replace(Self.clusterName, in: path, with: bytes)
        }
    }
}
