// The applied position never reaches the disk without the data that it describes, whatever is
// flushed or compacted while a batch is written.
import Base
import EngineSuite
import Foundation
import RocksStorage
import Storage
import Synchronization
import Testing

@Suite(.serialized) struct FlushRaceTests {
    /// What happens while a batch is written.
    enum Disturbance: CaseIterable {
        case flush
        case compaction
    }

    private let position = Key([0xC0])

    private func number(_ found: Lookup) throws -> UInt64 {
        guard case .found(let bytes) = found else { return 0 }
        var cursor = ByteCursor(bytes)
        return try cursor.readUInt64()
    }

    private func batch(_ number: UInt64, key: Key? = nil) -> WriteBatch {
        var digits = Bytes()
        digits.appendUInt64(number)
        var batch = WriteBatch()
        if let key { batch.put(.raw, key, digits) }
        batch.put(.meta, position, digits)
        return batch
    }

    /// Writes `batch` on another thread once `begins` is set and `turns` looks later.
    private func write(
        _ batch: WriteBatch, to engine: RocksEngine, after turns: Int, of begins: Signal
    ) -> DispatchSemaphore {
        let isDone = DispatchSemaphore(value: 0)
        let isReady = DispatchSemaphore(value: 0)
        Thread.detachNewThread {
            isReady.signal()
            while !begins.isSet.load(ordering: .acquiring) {}
            for _ in 0..<turns { _ = begins.isSet.load(ordering: .acquiring) }
            do {
                try engine.write(batch, sync: false)
            } catch {
                Issue.record(error)
            }
            isDone.signal()
        }
        isReady.wait()
        return isDone
    }

    private final class Signal: Sendable {
        let isSet = Atomic(false)
    }

    /// History: (1) an entry without a command changes only the position, so that the memtable of
    /// `raw` is empty; (2) a flush begins and chooses the families that have something to write;
    /// (3) a client's write changes both; (4) the flush writes the position out, and not the value.
    ///
    /// Whether a write comes between (2) and (4) is up to the machine. So rounds are played until
    /// enough of them did.
    @Test(arguments: Disturbance.allCases)
    func thePositionIsNeverAheadOfTheData(disturbance: Disturbance) throws {
        let folder = TemporaryFolder()
        let engine = try RocksEngine(
            path: folder.path + "/db", options: .small, creating: true, lease: folder)
        var generator = SeededGenerator(seed: 1)
        let (enough, atMost) = disturbance == .flush ? (20, 20_000) : (0, 300)
        var between = 0
        var round: UInt64 = 0
        while round < 300 || (between < enough && round < atMost) {
            round += 1
            try engine.write(batch(2 * round), sync: false)
            let written = Key([UInt8(round >> 8), UInt8(round & 0xFF)])
            let begins = Signal()
            let isDone = write(
                batch(2 * round + 1, key: written), to: engine,
                after: Int.random(in: 0..<20_000, using: &generator), of: begins)
            begins.isSet.store(true, ordering: .releasing)
            switch disturbance {
            case .flush: try engine.flush()
            case .compaction:
                engine.compact(.raw, KeyRange(start: written, end: written.successor))
            }
            isDone.wait()
            if try number(engine.persistedGet(.meta, position)) == 2 * round + 1 {
                between += 1
                #expect(
                    try engine.persistedGet(.raw, written) != .missing,
                    "round \(round): a crash now loses the write")
            }
            try engine.flush()
        }
        #expect(between >= enough, "the writes came too late, and nothing was tried")
    }
}
