// A read counts the bytes that it has copied, also if its outcome does not contain them.
import Base
import Commands
import Replication
import Storage
import Testing
import Transactions

@Suite struct DiscardedValueTests {
    private static let key = Key(utf8: "a")
    private static let get = Transaction(then: [.get(key)])
    private static let valueBytes = 1 << 20
    private static let early = WallTime(milliseconds: 1)
    private static let late = WallTime(milliseconds: 3)

    private func expectCharge(of read: EngineRead, at time: ReadTime) throws {
        let engine = MemoryEngine()
        var (writes, batch) = (PendingWrites(), WriteBatch())
        let value = Bytes(repeating: 1, count: Self.valueBytes)
        writes.write(Self.key, .put(value, .at(WallTime(milliseconds: 2))))
        writes.store(at: Timestamp(rawValue: 10), into: &batch)
        try engine.write(batch, sync: true)
        var looks = 0
        let outcome = try read.run(on: engine, at: time, tier: .cached) {
            looks += 1
            return true
        }
        #expect(try #require(outcome).byteCount < Self.valueBytes)
        #expect(looks >= Self.valueBytes / Limits.bytesPerLook)
    }

    @Test func aValueThatHasExpired() throws {
        try expectCharge(of: .newest(Self.key), at: ReadTime(Self.late))
        try expectCharge(of: .newest(Self.key), at: ReadTime(Self.late, .record))
        try expectCharge(of: .decide(Self.get, Self.late), at: ReadTime(Self.late))
    }

    @Test func aValueWhoseExpiryNeedsATimestamp() throws {
        try expectCharge(of: .newest(Self.key), at: ReadTime(Self.early, of: GroupID(2)))
    }

    @Test func aValueThatAReplicaMayNotReturn() throws {
        let read = ReplicaRead(Self.get, .nothing(because: "it lags"))
        try expectCharge(of: .onReplica(read), at: ReadTime(Self.early))
    }
}
