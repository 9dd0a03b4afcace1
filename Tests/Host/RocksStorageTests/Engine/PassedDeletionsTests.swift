// A walk through an index learns that the engine has to step over many deleted entries.
import Base
import RocksStorage
import Storage
import Testing

struct PassedDeletionsTests {
    @Test func aScanEndsWithinTooManyDeletions() throws {
        let subject = try RocksSubject()
        var batch = WriteBatch()
        for byte: UInt8 in 0...101 { batch.put(.raw, Key([1, byte]), [0]) }
        for byte: UInt8 in 1...100 { batch.delete(.raw, Key([1, byte])) }
        try subject.rocks.write(batch, sync: false)
        for limit in [50, 400, nil] {
            var seen = Bytes()
            let view = subject.rocks.view()
            let outcome = try view.scan(.all, reverse: false, deletionsMax: limit) { key, _ in
                seen.append(key[1])
                return .more
            }
            #expect(outcome == (limit == 50 ? .notCached : .complete))
            #expect(seen == (limit == 50 ? [0] : [0, 101]))
        }
    }
}
