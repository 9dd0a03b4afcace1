// Keys and values that look like a log, in a record that a crash cut off: what a client has stored
// must not decide whether the store starts.
import Base
import EngineSuite
import Foundation
import LogSuite
import Raft
import Replication
import RocksStorage
import Storage
import Testing

@Suite(.serialized) struct HostileBytesTests {
    /// A log's record of nothing: the same seven bytes everywhere.
    private static let emptyRecord: Bytes = [0x05, 0x2B, 0x28, 0x43, 0, 0, 1]

    private struct Image {
        var written: WrittenLog
        /// What the log holds without the value.
        var before: RecoveredLog
        var valueBytes: Int
    }

    /// A log with one value, which was not synced, and in it a whole log and the record of nothing.
    /// - Parameter lead: bytes of the value before those.
    private func image(lead: Int) throws -> Image {
        var generator = SeededGenerator(seed: 3)
        func noise(_ count: Int) -> Bytes {
            (0..<count).map { _ in UInt8.random(in: 0...255, using: &generator) }
        }
        let log = try WrittenLog(NumberedLogs(seed: 5), count: 2).bytes
        let value = noise(lead) + Self.emptyRecord + noise(50) + log + noise(20)
        var batches = [LogBatch(), LogBatch()]
        let model = LogModel(GroupID(1), in: &batches[0])
        let entry = Entry(term: model.state.term, .command(byteCount: value.count))
        let write = LogWrite(
            token: DurabilityToken(number: 1), firstIndex: 1, entries: [entry])
        batches[1].add(write, of: model.group, replica: model.base.replica) { _ in
            EntryRecord.encode(entry, command: value)
        }
        return Image(
            written: try WrittenLog(batches, synced: 1), before: model.recovered,
            valueBytes: value.count)
    }

    /// History: a value held those seven bytes, a power cut left its beginning, "a record whose
    /// header is damaged, followed by a whole one", and the store was refused.
    @Test(arguments: [0, 33_000]) func aLogCutWithinAValueOpens(lead: Int) throws {
        let image = try image(lead: lead)
        let bytes = image.written.bytes
        for length in bytes.count - image.valueBytes + lead..<bytes.count {
            let log = try image.written.open(Bytes(bytes[..<length]))
            #expect(try log.recover() == [image.before], "cut at \(length)")
        }
        #expect(try image.written.open(bytes).recover()[0].entries.count == 1)
    }

    /// A file may have grown before what belongs there was on disk.
    @Test func aCutLogThatEndsInZerosOpens() throws {
        let image = try image(lead: 0)
        let headerEnd = image.written.recordStarts[1] + 7
        for kept in 0...40 {
            let zeros = Bytes(repeating: 0, count: 100)
            let log = try image.written.open(image.written.bytes[..<(headerEnd + kept)] + zeros)
            #expect(try log.recover() == [image.before], "zeros behind \(kept) bytes")
        }
    }

    /// What was synced shortly before a power cut may lie behind the mark: there the log itself has
    /// to tell a length that is wrong from a record that was cut off.
    @Test(arguments: [0, 33_000]) func aWrongLengthIsFoundBehindTheMark(lead: Int) throws {
        let image = try image(lead: lead)
        // The offset of the value's last part: the second block, or the second record.
        let start = lead > 0 ? 32 << 10 : image.written.recordStarts[1]
        for bit in 0..<16 {
            var damaged = image.written.bytes
            damaged[start + 4 + bit / 8] ^= 1 << UInt8(bit % 8)
            do {
                _ = try image.written.open(damaged)
                Issue.record("bit \(bit) of the length was not missed")
            } catch StorageError.corrupt {
            }
        }
    }

    /// RocksDB's own bookkeeping names the least and the greatest key of each table.
    @Test func aManifestCutWithinAKeyOpens() throws {
        let folder = TemporaryFolder()
        let log = try WrittenLog(NumberedLogs(seed: 5), count: 1).bytes
        let key = Self.emptyRecord + log + Bytes(repeating: 7, count: 20)
        do {
            let engine = try RocksEngine(
                path: folder.path + "/db", options: .small, creating: true, lease: folder)
            try engine.write([.put(.raw, key, [1])].batch, sync: true)
        }
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path + "/db")
        let name = try #require(names.first { $0.hasPrefix("MANIFEST-") })
        let manifest = try Data(contentsOf: URL(fileURLWithPath: folder.path + "/db/" + name))
        let found = try #require(manifest.firstRange(of: Data(Self.emptyRecord)))
        for length in found.upperBound..<found.lowerBound + key.count {
            let copy = TemporaryFolder()
            try FileManager.default.copyItem(
                atPath: folder.path + "/db", toPath: copy.path + "/db")
            try manifest[..<length].write(to: URL(fileURLWithPath: copy.path + "/db/" + name))
            let engine = try RocksEngine(
                path: copy.path + "/db", options: .small, creating: false, lease: copy)
            #expect(try engine.get(.raw, Key(key), tier: .disk) == .missing, "cut at \(length)")
        }
    }
}
