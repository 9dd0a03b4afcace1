/// The `RecordCache` of a simulated disk: one table, on one thread.
internal import Base
internal import Storage

// @unchecked Sendable: like its engine.
final class SimRecords: RecordCache, @unchecked Sendable {
    /// Room for about thirty records, so that they displace each other in many worlds.
    private var table = RecordTable(byteLimit: 8 << 10)
    private var allWrittenAt: UInt64 = 0
    private(set) var settledState: UInt64 = 0

    func known(_ name: RecordName, from order: UInt64, in state: UInt64) -> Lookup? {
        table.known(name, from: order, in: (allWrittenAt, state))
    }

    func keep(_ record: Bytes?, of name: RecordName, in state: UInt64) {
        table.keep(record, of: name, in: (allWrittenAt, state))
    }

    func beginWrite(_ batch: WriteBatch?) {
        let next = settledState + 1
        guard let batch else { return allWrittenAt = next }
        RecordChange.forEach(in: batch) { table.follow($0, in: (allWrittenAt, next)) }
    }

    func endWrite(refused: WriteBatch?) {
        if let refused { RecordChange.forEach(in: refused) { table.remove($0.hash) } }
        settledState += 1
    }
}
