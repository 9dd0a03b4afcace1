/// Batches outside of transactions that put and delete the keys which transactions lock.
internal import Base

extension OpenWorkload {
    /// Draws a batch on at most two keys, so that most batches write a key in both lock modes.
    mutating func drawBatch(_ name: String) -> OpenSession {
        let keys = (0..<2).map { _ in generator.pick(VersionedClients.keys) }
        let writes = (0..<generator.pick(2...5)).map { place -> VersionedRequest.Operation in
            let key = generator.pick(keys)
            return generator.chance(1, in: 2)
                ? .delete(key) : .put(key, Bytes("\(name).\(place)".utf8), seconds: nil)
        }
        return OpenSession(name, [OpenRequest(.batch, writes)])
    }
}
