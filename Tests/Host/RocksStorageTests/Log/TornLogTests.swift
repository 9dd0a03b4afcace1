// A power failure has kept the size of a log, and has lost its last sectors.
import Base
import Foundation
import LogSuite
import Replication
import RocksStorage
import Sealing
import Storage
import Testing

@Suite(.serialized) struct TornLogTests {
    private static let stores: [KeyRing?] = [nil, KeyRing(.random())]
    private let history = NumberedLogs(seed: 5)
    private let sectorBytes = 512

    private func headerBytes(_ keys: KeyRing?) -> Int { keys == nil ? 0 : 4096 }

    private func torn(_ bytes: Bytes, at offset: Int) -> Bytes {
        bytes[..<offset] + Bytes(repeating: 0, count: bytes.count - offset)
    }

    /// The tears are in headers, in payloads, and between the two parts of a write.
    @Test(arguments: stores) func aTornLogEqualsOneThatIsCutThere(keys: KeyRing?) throws {
        let image = try WrittenLog(history, count: 400, synced: 1, keys: keys)
        let starts = try WrittenLog(history, count: 400).recordStarts
        #expect(starts.contains(WrittenLog.blockBytes))
        #expect(starts.contains { $0 % sectorBytes > sectorBytes - 7 })
        let first = headerBytes(keys) + sectorBytes
        for offset in stride(from: first, to: image.bytes.count, by: sectorBytes) {
            // The zeros that were written there are not lost.
            let kept = image.bytes[offset...].firstIndex { $0 != 0 } ?? image.bytes.count
            let expected = try image.open(Bytes(image.bytes[..<kept])).recover()
            #expect(try image.open(torn(image.bytes, at: offset)).recover() == expected)
        }
    }

    @Test(arguments: stores) func aTearInWhatWasSyncedIsRefused(keys: KeyRing?) throws {
        let image = try WrittenLog(history, count: 20, keys: keys)
        let bytes = torn(image.bytes, at: headerBytes(keys) + sectorBytes)
        let error = #expect(throws: StorageError.self) { try image.open(bytes) }
        #expect(error?.reason.contains("has lost its end") == true)
    }

    @Test(arguments: stores) func zerosThatBeginWithinASectorAreDamage(keys: KeyRing?) throws {
        let image = try WrittenLog(history, count: 20, synced: 1, keys: keys)
        let record = try WrittenLog(history, count: 20).records[1...].first {
            $0.start / sectorBytes == $0.end / sectorBytes
        }
        let bytes = torn(image.bytes, at: headerBytes(keys) + (try #require(record)).start + 12)
        let error = #expect(throws: StorageError.self) { try image.open(bytes) }
        #expect(error == error.map { .corrupt($0.reason) })
    }

    /// The first start cuts the zeros off, so later ones find no torn log behind the newest.
    @Test(arguments: stores, [true, false])
    func onlyTheNewestLogMayBeTorn(keys: KeyRing?, isNewest: Bool) throws {
        var options = RocksLogOptions.small
        options.dataKeys = keys
        let subject = try RocksLogSubject(options: options)
        _ = try history.models(after: 20) { try subject.log.write($0) }
        if !isNewest { try subject.reopen() }
        subject.close()
        let folder = subject.folder.path + "/log/"
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        let oldest = try #require(names.filter { $0.hasSuffix(".log") }.min())
        let file = URL(filePath: folder + oldest)
        let bytes = torn(Bytes(try Data(contentsOf: file)), at: headerBytes(keys) + sectorBytes)
        try Data(bytes).write(to: file)
        try FileManager.default.removeItem(atPath: folder + "SYNCED")
        for _ in 0..<3 {
            if isNewest {
                try subject.reopen()
                #expect(try history.count(in: subject.log, from: 1, upTo: 19) != nil)
            } else {
                #expect(throws: StorageError.self) { try subject.reopen() }
            }
        }
    }
}
