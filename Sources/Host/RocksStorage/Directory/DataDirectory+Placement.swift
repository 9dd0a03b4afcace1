/// The files about placement.
///
/// FOUNDED exists in the directory that has created its cluster, and contains the lines
/// `replicas: 5` and `async_outcomes: true`. It is not part of the identity, because earlier
/// programs refuse unknown fields there but ignore unknown files, and read only the first line.
/// CLUSTER is the store's copy of the cluster state.
package import Base
package import Storage

extension DataDirectory {
    static let foundingName = "FOUNDED"
    private static let replicasField = "replicas: "
    private static let outcomesLine = "async_outcomes: true"
    package static let clusterName = "CLUSTER"

    /// Has to precede the end of the first start.
    package func writeFounding(replicas: Int) throws(StorageError) {
        let bytes = Bytes("\(Self.replicasField)\(replicas)\n\(Self.outcomesLine)\n".utf8)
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
                "\(path)/\(Self.foundingName) should begin with a line such as \"replicas: 5\"; "
                    + "correct the file")
        }
        return replicas
    }

    /// False if an earlier release has founded the cluster, which may still return to it.
    package func isFoundedWithAsyncOutcomes() throws(StorageError) -> Bool {
        let lines = try read(Self.foundingName)?.split(separator: 0x0A) ?? []
        return lines.contains { $0.elementsEqual(Self.outcomesLine.utf8) }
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
