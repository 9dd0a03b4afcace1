// Harm to the write-ahead log of an open store is noticed, and RocksDB's own work is no harm.
import Base
import Foundation
import LogSuite
import Raft
import Replication
import RocksStorage
import Storage
import Synchronization
import Testing

private final class WatchedStore: Sendable {
    let log: RocksLog
    let presence: DirectoryPresence
    let logFolder: URL
    private let engine: RocksEngine
    private let folder: TemporaryFolder

    init(in folder: TemporaryFolder = TemporaryFolder()) throws {
        var generator = SeededGenerator(seed: 1)
        let directory = try DataDirectory(
            path: folder.path + "/data", now: WallTime(milliseconds: 1), using: &generator)
        (log, engine) = try directory.openStore(.small)
        presence = DirectoryPresence(of: directory, log: log)
        logFolder = URL(filePath: directory.path + "/log")
        self.folder = folder
        try expectHealth()
    }

    func write(group: UInt64) throws {
        var batch = LogBatch()
        _ = LogModel(GroupID(group), in: &batch)
        try log.write(batch)
    }

    func newestFile() throws -> URL {
        let names = try FileManager.default.contentsOfDirectory(atPath: logFolder.path)
        let newest = names.filter { $0.hasPrefix("0") && $0.hasSuffix(".log") }.max()
        return logFolder.appending(path: try #require(newest))
    }

    func obstacle() throws -> String? { try presence.obstacleToStart(log, engine) }

    func expectHealth(sourceLocation: SourceLocation = #_sourceLocation) throws {
        let problem = try presence.findLoss() ?? obstacle()
        try #require(problem == nil, sourceLocation: sourceLocation)
    }
}

@Suite struct DirectoryPresenceTests {
    private let files = FileManager.default

    @Test(arguments: [0, 10], [false, true])
    func aTruncatedLogIsLost(keptBytes: Int, growsAgain: Bool) throws {
        let store = try WatchedStore()
        try store.write(group: 1)
        try store.expectHealth()
        try #require(truncate(store.newestFile().path, keptBytes) == 0)
        if growsAgain { try store.write(group: 2) }
        #expect(try store.presence.findLoss()?.contains("was truncated") == true)
    }

    @Test func recordsThatNoLookHasSeenAreMissedToo() throws {
        let store = try WatchedStore()
        try store.write(group: 1)
        try #require(truncate(store.newestFile().path, 0) == 0)
        try store.write(group: 2)
        #expect(try store.presence.findLoss()?.contains("was truncated") == true)
    }

    @Test func anOlderFileIsNeededUntilItsFlush() throws {
        let store = try WatchedStore()
        try store.write(group: 1)
        let older = try store.newestFile()
        // The flush fails, because the name of its table is taken.
        for number in 1..<50 {
            let table = store.logFolder.appending(path: String(format: "%06d.sst", number))
            try files.createDirectory(at: table, withIntermediateDirectories: false)
        }
        #expect(throws: StorageError.self) { try store.log.reclaim() }
        try #require(store.newestFile() != older)
        try store.expectHealth()

        let contents = try Data(contentsOf: older)
        try files.removeItem(at: older)
        #expect(try store.presence.findLoss() == nil)
        #expect(try store.obstacle()?.contains("\(older.path) was deleted") == true)
        try contents.prefix(10).write(to: older)
        #expect(try store.obstacle()?.contains("\(older.path) was truncated") == true)
        try contents.write(to: older)
        try store.expectHealth()
    }

    @Test func theFileOfAnEarlierStartIsNeededUntilTheFirstFlush() throws {
        let folder = TemporaryFolder()
        let earlier = try {
            let store = try WatchedStore(in: folder)
            try store.write(group: 1)
            return try store.newestFile()
        }()
        let store = try WatchedStore(in: folder)
        let contents = try Data(contentsOf: earlier)
        try files.removeItem(at: earlier)
        #expect(try store.presence.findLoss() == nil)
        #expect(try store.obstacle()?.contains("\(earlier.path) was deleted") == true)
        try contents.dropLast(contents.count / 100 + 20).write(to: earlier)
        #expect(try store.obstacle()?.contains("\(earlier.path) was truncated") == true)
        try store.log.reclaim()
        try store.expectHealth()
    }

    @Test(arguments: ["20261229.log", "2026.log", "node.log"])
    func aForeignFileIsNotTheOpenLog(name: String) throws {
        let store = try WatchedStore()
        let (foreign, text) = (store.logFolder.appending(path: name), Data("a line of text".utf8))
        try text.write(to: foreign)
        try store.write(group: 1)
        try store.log.reclaim()
        #expect(try store.presence.findLoss() == nil)
        #expect(try store.obstacle()?.contains("\(name) is not a part") == true)
        try files.removeItem(at: foreign)
        try store.expectHealth()

        try text.write(to: foreign)
        try files.removeItem(at: store.newestFile())
        #expect(try store.presence.findLoss()?.contains("Raft log was deleted") == true)
    }

    @Test func aFileThatNoLookHasSeenIsMissedToo() throws {
        let store = try WatchedStore()
        try store.write(group: 1)
        try store.log.reclaim()
        try files.removeItem(at: store.newestFile())
        #expect(try store.presence.findLoss()?.contains("Raft log was deleted") == true)
    }

    @Test func emptyFilesOfEarlierStartsAreNotTheOpenLog() throws {
        let folder = TemporaryFolder()
        let closed = try (0..<2).map { _ in try WatchedStore(in: folder).presence }
        let store = try WatchedStore(in: folder)
        try store.write(group: 1)
        try store.expectHealth()
        try files.removeItem(at: store.newestFile())
        #expect(try store.presence.findLoss() != nil)
        for presence in closed { #expect(try presence.findLoss() == nil) }
    }

    @Test func concurrentWritesAndFlushesAreNoHarm() throws {
        let store = try WatchedStore()
        let result = Mutex<Result<Void, any Error>?>(nil)
        Thread.detachNewThread {
            let outcome = Result {
                for group: UInt64 in 1...50 {
                    try store.write(group: group)
                    try store.log.reclaim()
                }
            }
            result.withLock { $0 = outcome }
        }
        while result.withLock({ $0 == nil }) { try store.expectHealth() }
        try result.withLock { try $0?.get() }
    }
}
