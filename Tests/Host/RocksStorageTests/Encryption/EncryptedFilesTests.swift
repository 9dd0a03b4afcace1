// RocksDB on encrypted files: the suites of engines and logs, and what crashes leave of such files.
import Base
import EngineSuite
import Foundation
import LogSuite
import ProcessSupport
import Replication
import RocksStorage
import Sealing
import Storage
import Testing

@Suite(.serialized) struct EncryptedFilesTests {
    private let keys = KeyRing(.random())
    private let history = NumberedLogs(seed: 5)
    private let headerBytes = 4096

    private func engine() throws -> RocksSubject {
        var options = RocksOptions.small
        options.dataKeys = keys
        return try RocksSubject(options: options)
    }

    private func log() throws -> RocksLogSubject {
        var options = RocksLogOptions.small
        options.dataKeys = keys
        return try RocksLogSubject(options: options)
    }

    private func zeros(_ count: Int) -> Bytes { Bytes(repeating: 0, count: count) }

    private func files(_ suffix: String, in folder: String) throws -> [URL] {
        try FileManager.default.contentsOfDirectory(atPath: folder).sorted()
            .filter { $0.hasSuffix(suffix) }.map { URL(filePath: folder + "/" + $0) }
    }

    @Test func theEngineSuitePasses() throws {
        try EngineSuite.checkRandomHistory(engine(), seed: 1, steps: 600)
        try EngineSuite.checkLargeThings(engine())
    }

    @Test func theLogSuitePasses() throws {
        try LogSuite.checkRandomHistory(log(), seed: 1, steps: 120)
        try LogSuite.checkErasedLogs(log())
    }

    @Test func opensslDecryptsATable() throws {
        let subject = try engine()
        var batch = WriteBatch()
        batch.put(.raw, Key(utf8: "a"), [1])
        try subject.rocks.write(batch, sync: true)
        let table = try #require(files(".sst", in: subject.folder.path + "/db").first)
        let hex = { (bytes: Bytes) in bytes.map { String(format: "%02x", $0) }.joined() }
        let salt = hex(Bytes(try Data(contentsOf: table)[16..<48]))
        let script = """
            if grep -qr BytewiseComparator db; then exit 1; fi
            key=$(openssl kdf -keylen 32 -kdfopt digest:SHA256 -kdfopt hexsalt:\(salt) \
                -kdfopt hexkey:\(hex(keys.current.bytes)) -kdfopt 'info:martlet file contents' \
                HKDF | tr -d :)
            tail -c +4097 '\(table.path)' | openssl enc -d -aes-256-ctr -K $key -iv 00 > plain
            grep -q BytewiseComparator plain
            """
        try Tool.shell(script, in: URL(filePath: subject.folder.path))
    }

    /// The second start finds the file as the first one has truncated it.
    @Test(arguments: [3, 40, 4096, 50_000])
    func aPartOfAHeaderOrOnlyZerosIsAnEmptyFile(count: Int) throws {
        let subject = try log()
        _ = try history.models(after: 3) { try subject.log.write($0) }
        try subject.reopen()
        subject.close()
        let logs = try files(".log", in: subject.folder.path + "/log")
        try #require(logs.count == 2)
        let header = try Data(contentsOf: logs[0]).prefix(count)
        try (count > headerBytes ? Data(count: count) : header).write(to: logs[1])
        for _ in 0..<2 {
            try subject.reopen()
            #expect(try history.count(in: subject.log, from: 3, upTo: 3) == 3)
        }
    }

    @Test func anyOtherInvalidHeaderIsDamage() throws {
        let image = try WrittenLog(history, count: 3, keys: keys)
        var damaged = [0, 8, 16, 47, 48, 79].map { offset in
            var bytes = image.bytes
            bytes[offset] ^= 1
            return bytes
        }
        damaged.append(zeros(headerBytes) + image.bytes[headerBytes...])
        damaged.append(try WrittenLog(history, count: 3).bytes + zeros(headerBytes))
        damaged.append(try WrittenLog(history, count: 3, keys: KeyRing(.random())).bytes)
        for bytes in damaged {
            let error = #expect(throws: StorageError.self) { try image.open(bytes) }
            #expect(error?.reason.contains("the header is damaged") == true)
            #expect(error == error.map { .corrupt($0.reason) })
        }
    }

    @Test func noKeyStreamIsUsedTwice() throws {
        let twins = try (0..<2).map { _ in try WrittenLog(history, count: 1, keys: keys).bytes }
        #expect(twins[0].count == twins[1].count && twins[0].suffix(16) != twins[1].suffix(16))
        // Through restarts and flushes, the bytes under one salt only grow.
        let subject = try log()
        var images: [Data: Data] = [:]
        var number = 0
        _ = try history.models(after: 12) { batch in
            try subject.log.write(batch)
            for file in try files(".log", in: subject.folder.path + "/log") {
                // RocksDB may be deleting the file.
                guard let bytes = try? Data(contentsOf: file), !bytes.isEmpty else { continue }
                let before = images.updateValue(bytes, forKey: Data(bytes[16..<48]))
                #expect(bytes.starts(with: before ?? Data()) && bytes.count < 2 * headerBytes)
            }
            number += 1
            if number % 3 == 0 { try number % 2 == 0 ? subject.reclaim() : subject.reopen() }
        }
        #expect(images.count == 4)
    }

    @Test func zerosEndALogUnlessTheyReplaceSyncedRecords() throws {
        let plain = try WrittenLog(history, count: 5)
        let image = try WrittenLog(history, count: 5, synced: 3, keys: keys)
        for (kept, start) in zip(UInt64(0)..., plain.recordStarts + [plain.bytes.count]) {
            for count in [3, 7, 70_000] {
                let bytes = image.bytes[..<(headerBytes + start)] + zeros(count)
                do {
                    let log = try image.open(Bytes(bytes))
                    #expect(try history.count(in: log, from: 3, upTo: 5) == kept)
                } catch StorageError.truncated {
                    #expect(kept < 3)
                }
            }
        }
        let hole = image.bytes[..<(headerBytes + plain.recordStarts[4])] + zeros(70_000) + [1]
        #expect(throws: StorageError.self) { try image.open(Bytes(hole)) }
    }

    @Test(arguments: [0, 1]) func aRecordThatEndsWithAStoredZeroIsKept(block: Int) throws {
        // A plain twin shows where each write ends. An empty write leaves no record.
        var isStored: [Bool] = []
        _ = history.models(after: 300) { isStored.append(!$0.operations.isEmpty) }
        let numbers = zip(UInt64(1)..., isStored).filter(\.1).map(\.0)
        let ends = try WrittenLog(history, count: 300).records.filter(\.endsWrite).map(\.end)
        let writes = zip(numbers, ends).filter { $1 / WrittenLog.blockBytes == block }
        try #require(ends.count == numbers.count && writes.count > 50)
        for _ in 0..<200 {
            let image = try WrittenLog(history, count: 300, synced: 1, keys: keys)
            guard let (kept, end) = writes.first(where: { image.bytes[headerBytes + $1 - 1] == 0 })
            else { continue }
            for count in [0, 5, 6, 100, 70_000] {
                let log = try image.open(image.bytes[..<(headerBytes + end)] + zeros(count))
                #expect(try history.count(in: log, from: kept, upTo: kept) == kept)
            }
            return
        }
        Issue.record("no record has ended with a zero")
    }
}
