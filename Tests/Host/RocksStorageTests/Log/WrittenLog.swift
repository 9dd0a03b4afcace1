// Stores of Raft logs for tests: one in a folder of its own, a history that is made anew from
// numbers alone, and the files that it leaves.
import Base
import Foundation
import LogSuite
import Raft
import Replication
import RocksStorage
import Sealing
import Storage

extension RocksLogOptions {
    /// Memtables so small that tests meet flushes.
    static var small: RocksLogOptions {
        var options = RocksLogOptions(beside: .small)
        options.memtableBytes = 64 << 10
        return options
    }
}

final class RocksLogSubject: LogSubject {
    let folder: TemporaryFolder
    private let options: RocksLogOptions
    private var open: RocksLog?

    init(
        _ folder: TemporaryFolder = TemporaryFolder(), options: RocksLogOptions = .small
    ) throws {
        self.folder = folder
        self.options = options
        open = try RocksLog(
            path: folder.path + "/log", options: options, creating: true, lease: folder)
    }

    var log: any RaftLogStore { open! }

    func reclaim() throws { try open!.reclaim() }

    func isMostlyGarbage() throws -> Bool { try open!.isMostlyGarbage() }

    func close() { open = nil }

    func reopen() throws {
        open = nil
        open = try RocksLog(
            path: folder.path + "/log", options: options, creating: false, lease: folder)
    }
}

/// An endless history over two groups in which every write is made from its number alone.
struct NumberedLogs: Codable {
    var seed: UInt64

    /// What is there after so many writes, and each of them.
    func models(after count: UInt64, _ visit: (LogBatch) throws -> Void = { _ in }) rethrows
        -> [LogModel]
    {
        var batch = LogBatch()
        var models = [1, 2].map { LogModel(GroupID($0), in: &batch) }
        if count > 0 { try visit(batch) }
        for number in 1..<max(1, count) {
            batch = LogBatch()
            var generator = SeededGenerator(seed: seed &* 1_000_003 &+ number)
            for index in models.indices {
                let moves = LogMove.allCases + [.appendOne, .appendThree, .appendThree]
                let move = moves[Int.random(in: 0..<moves.count, using: &generator)]
                models[index].make(move, &generator, in: &batch)
            }
            try visit(batch)
        }
        return models
    }

    /// How many writes a store holds, from `least` on; nil if it is as after no number of them up
    /// to `most`.
    func count(in log: any RaftLogStore, from least: UInt64, upTo most: UInt64) throws -> UInt64? {
        let found = try log.recover()
        return try (least...most).first { count in
            let models = try models(after: count)
            return found == (count == 0 ? [] : models.map(\.recovered))
        }
    }
}

/// A closed store whose data is all in its write-ahead log, to be opened again with another one.
struct WrittenLog {
    let bytes: Bytes
    private let folder = TemporaryFolder()
    private let name: String
    private let keys: KeyRing?
    /// What `SYNCED` held when so many of the writes had returned.
    private let mark: Data?

    /// - Parameter synced: how many of the writes; nil: all.
    init(_ history: NumberedLogs, count: UInt64, synced: Int? = nil, keys: KeyRing? = nil) throws {
        var batches: [LogBatch] = []
        _ = history.models(after: count) { batches.append($0) }
        try self.init(batches, synced: synced, keys: keys)
    }

    init(_ batches: [LogBatch], synced: Int? = nil, keys: KeyRing? = nil) throws {
        self.keys = keys
        var options = RocksLogOptions(beside: .small)
        options.dataKeys = keys
        let subject = try RocksLogSubject(folder, options: options)
        let markPath = folder.path + "/log/SYNCED"
        var mark: Data?
        for (index, batch) in batches.enumerated() {
            try subject.log.write(batch)
            if index + 1 == synced { mark = FileManager.default.contents(atPath: markPath) }
        }
        self.mark = mark
        subject.close()
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path + "/log")
        let logs = names.filter { $0.hasSuffix(".log") }
        precondition(logs.count == 1)
        name = logs[0]
        let contents = FileManager.default.contents(atPath: folder.path + "/log/" + name)
        bytes = Bytes(contents ?? Data())
    }

    static let blockBytes = 32 << 10

    /// The records of a plain log. Each has a checksum, a length and a type. A write has one record
    /// in each block that it touches, and the last six bytes of a block may be padding.
    var records: [(start: Int, end: Int, endsWrite: Bool)] {
        var records: [(start: Int, end: Int, endsWrite: Bool)] = []
        var start = 0
        while start < bytes.count {
            let end = start + 7 + Int(bytes[start + 4]) + Int(bytes[start + 5]) << 8
            records.append((start, end, [1, 4].contains(bytes[start + 6])))
            let rest = Self.blockBytes - end % Self.blockBytes
            start = rest < 7 ? end + rest : end
        }
        return records
    }

    var recordStarts: [Int] { records.map(\.start) }

    func open(_ bytes: Bytes) throws -> RocksLog {
        let copy = TemporaryFolder()
        let path = copy.path + "/log"
        try FileManager.default.copyItem(atPath: folder.path + "/log", toPath: path)
        try Data(bytes).write(to: URL(fileURLWithPath: path + "/" + name))
        if let mark { try mark.write(to: URL(fileURLWithPath: path + "/SYNCED")) }
        var options = RocksLogOptions.small
        options.dataKeys = keys
        return try RocksLog(path: path, options: options, creating: false, lease: copy)
    }
}
