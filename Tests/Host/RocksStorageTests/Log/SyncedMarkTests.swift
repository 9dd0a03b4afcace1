// The synced mark detects records that are missing at the end of a log, if they had been synced.
import Base
import Foundation
import LogSuite
import Replication
import RocksStorage
import Storage
import Testing

@Suite(.serialized) struct SyncedMarkTests {
    private let folder = TemporaryFolder()
    private var path: String { folder.path + "/log" }

    private func open(creating: Bool = false) throws -> RocksLog {
        try RocksLog(path: path, options: .small, creating: creating, lease: folder)
    }

    private func newestFile() throws -> String {
        let names = try FileManager.default.contentsOfDirectory(atPath: path)
        return path + "/" + (try #require(names.filter { $0.hasSuffix(".log") }.max()))
    }

    /// The sentence that refuses it.
    private func refusal(_ open: () throws -> RocksLog) throws -> String? {
        do {
            _ = try open()
            return nil
        } catch StorageError.truncated(let sentence) {
            return sentence
        }
    }

    /// The write-ahead log of a store, cut off at every byte. Below what was synced it is refused;
    /// from there on it gives a prefix of the writes, longer with every byte, and never half a
    /// write.
    @Test func aLogCutAnywhereIsRefusedOrGivesAPrefix() throws {
        let history = NumberedLogs(seed: 5)
        let image = try WrittenLog(history, count: 5, synced: 3)
        var last: UInt64?
        for length in 0...image.bytes.count {
            let log: RocksLog
            do {
                log = try image.open(Bytes(image.bytes[..<length]))
            } catch StorageError.truncated {
                #expect(last == nil, "cut at \(length) it is refused, and a shorter one is not")
                continue
            }
            let count = try history.count(in: log, from: last ?? 0, upTo: 5)
            guard let count, last != nil || count == 3 else {
                Issue.record("cut at \(length) there is no such state: \(count ?? .max)")
                return
            }
            last = count
        }
        #expect(last == 5)
    }

    /// Whole records at the end have become zeros, as in a file that is allocated ahead.
    @Test func zerosInThePlaceOfTheLastRecordsAreMissed() throws {
        let image = try WrittenLog(NumberedLogs(seed: 5), count: 5)
        let writes = image.recordStarts
        #expect(writes.count == 5)
        for offset in writes {
            let rest = image.bytes.count - offset
            let damaged = Bytes(image.bytes[..<offset]) + Bytes(repeating: 0, count: rest)
            let sentence = try refusal { try image.open(damaged) }
            #expect(sentence?.contains("has lost its end: change ") == true, "\(offset)")
        }
    }

    /// A manifest that a later opening or flush has written does not hide the loss.
    @Test(arguments: [5, 900] as [UInt64]) func whatCameLaterHidesNothing(count: UInt64) throws {
        let history = NumberedLogs(seed: 9)
        do {
            let log = try open(creating: true)
            var number: UInt64 = 0
            _ = try history.models(after: count) { batch in
                number += 1
                if number == count - 1 { try log.reclaim() }
                try log.write(batch)
            }
        }
        let written = try newestFile()
        let expected = try history.models(after: count).map(\.recovered)
        for _ in 0..<3 { #expect(try open().recover() == expected) }
        let size = try Data(contentsOf: URL(fileURLWithPath: written)).count
        try Data(count: size).write(to: URL(fileURLWithPath: written))
        for _ in 0..<2 { #expect(try refusal { try open() }?.contains("lost its end") == true) }
    }

    /// Removed by hand, or left out of a copy: not the end of a log that a crash cut off.
    @Test func aNewestFileThatIsGoneIsMissed() throws {
        let history = NumberedLogs(seed: 9)
        do {
            let log = try open(creating: true)
            _ = try history.models(after: 5) { try log.write($0) }
        }
        let newest = try newestFile()
        try FileManager.default.moveItem(atPath: newest, toPath: path + "-away")
        #expect(try refusal { try open() }?.contains("lost its end") == true)
        try FileManager.default.moveItem(atPath: path + "-away", toPath: newest)
        let expected = try history.models(after: 5).map(\.recovered)
        #expect(try open().recover() == expected)
    }

    /// Deleting the mark is the operator's last resort. A loss that a leader reports is permanent.
    @Test func withoutTheMarkTheLogIsTakenAsItIs() throws {
        let history = NumberedLogs(seed: 9)
        do {
            let log = try open(creating: true)
            _ = try history.models(after: 5) { try log.write($0) }
            try log.noteLoss()
            #expect(throws: StorageError.self) { try log.write(LogBatch()) }
        }
        #expect(try refusal { try open() }?.contains("the leader has told") == true)
        try Data([1, 2]).write(to: URL(fileURLWithPath: path + "/SYNCED"))
        #expect(try refusal { try open() }?.contains("SYNCED") == true)
        try FileManager.default.removeItem(atPath: path + "/SYNCED")
        let expected = try history.models(after: 5).map(\.recovered)
        for _ in 0..<2 { #expect(try open().recover() == expected) }
    }
}
