// The cache returns a record only while it equals the stored one.
import Base
import Dispatch
import Foundation
import RocksStorage
import Storage
import Synchronization
import Testing

@Suite struct RecordCacheTests {
    private let cache = LockedRecords(byteCount: 1 << 20)
    private let key = Bytes("rkey".utf8)

    /// Whether a read had to search; what it finds is `record`.
    private func searches(finding record: String = "new") throws -> Bool {
        var hasSearched = false
        _ = try cache.record(of: key) { () throws(StorageError) in
            hasSearched = true
            return .found(Bytes(record.utf8))
        }
        return hasSearched
    }

    private var write: WriteBatch {
        var batch = WriteBatch()
        batch.put(.raw, Key(key), Bytes("new".utf8))
        return batch
    }

    @Test func aSecondReadFindsIt() throws {
        #expect(try searches())
        #expect(try !searches())
        #expect(cache.statistics.hits == 1)
        #expect(cache.statistics.misses == 1)
    }

    /// The cached record of a key or a group; nil if a read has to search.
    private func cached(_ key: Bytes, isGroup: Bool = false, inView view: UInt64? = nil) throws
        -> Lookup?
    {
        let found = try cache.record(of: key, isGroup: isGroup, inView: view) {
            () throws(StorageError) in .notCached
        }
        return found == .notCached ? nil : found
    }

    @Test func aWriteReplacesItForLaterViewsOnly() throws {
        _ = try searches(finding: "old")
        let before = cache.settledState
        cache.changing(write) { true }
        #expect(try cached(key) == .found(Bytes("new".utf8)))
        #expect(try cached(key, inView: before) == nil)
    }

    @Test func aWriteAddsNoKey() throws {
        cache.changing(write) { true }
        #expect(try cached(key) == nil && cache.statistics.byteCount == 0)
    }

    @Test func aWriteThatTheEngineDeclinesOrFailsLeavesNoRecord() throws {
        _ = try searches(finding: "old")
        cache.changing(write) { false }
        #expect(try searches(finding: "old"))
        #expect(throws: StorageError.self) {
            try cache.changing(write) { () throws(StorageError) in throw .full("the disk") }
        }
        #expect(try cached(key) == nil)
    }

    @Test func growingRecordsStayWithinTheLimit() throws {
        var batch = WriteBatch()
        for name in (0..<1_000).map({ Bytes("r\($0)".utf8) }) {
            _ = try cache.record(of: name) { () throws(StorageError) in .found([1]) }
            batch.put(.raw, Key(name), Bytes(repeating: 1, count: 4_000))
        }
        cache.changing(batch) { true }
        #expect((1 << 19...1 << 20).contains(cache.statistics.byteCount))
    }

    /// RocksDB may have the new value by then, and another read may have shown it.
    @Test func nothingIsKeptOrFoundWhileItIsWritten() throws {
        _ = try searches(finding: "old")
        var isSearched: [Bool] = []
        try cache.changing(write) { () throws(StorageError) in
            for _ in 0..<2 {
                _ = try cache.record(of: key) { () throws(StorageError) in
                    isSearched.append(true)
                    return .found(Bytes("old".utf8))
                }
            }
            return true
        }
        #expect(isSearched == [true, true])
        #expect(try cached(key) == .found(Bytes("new".utf8)))
    }

    @Test func whatWasSearchedBeforeAWriteIsNotKept() throws {
        for changesAll in [false, true] {
            _ = try cache.record(of: key) { () throws(StorageError) in
                if changesAll {
                    cache.changingAll {}
                } else {
                    cache.changing(write) { true }
                }
                return .found(Bytes("old".utf8))
            }
            #expect(try cached(key) == nil)
        }
    }

    /// The cache has the record with the order 5. Lower orders are newer, and 0 is an intent.
    @Test(
        arguments: [
            (["+4"], 4), (["+3", "+4"], 3), (["+4", "+3"], 3), (["+6"], 5), (["-6"], 5),
            (["+0"], 0),
            (["-5"], nil), (["-5", "+6"], nil), (["+0", "+4", "-0"], nil), (["+4", "-5"], 4),
        ] as [([String], UInt8?)])
    func onlyTheFirstRecordOfAGroupReplacesItsEntry(changes: [String], newest: UInt8?) throws {
        let group = Bytes([VersionGroup.prefix] + "group".utf8)
        func order(_ number: UInt8) -> Bytes { Bytes(repeating: 0, count: 7) + [number] }
        _ = try cache.record(of: group, isGroup: true) { () throws(StorageError) in
            .found([5] + order(5))
        }
        var batch = WriteBatch()
        for change in changes {
            let number = try #require(UInt8(change.dropFirst()))
            let stored = Key(group + order(number))
            if change.first == "+" {
                batch.put(.raw, stored, [number])
            } else {
                batch.delete(.raw, stored)
            }
        }
        cache.changing(batch) { true }
        #expect(try cached(group, isGroup: true) == newest.map { .found([$0] + order($0)) })
    }

    @Test func aWriteRevivesNoEntryFromBeforeARange() throws {
        let group = Bytes([VersionGroup.prefix] + "group".utf8)
        _ = try cache.record(of: group, isGroup: true) { () throws(StorageError) in .missing }
        cache.changingAll {}
        var batch = WriteBatch()
        batch.put(.raw, Key(group + Bytes(repeating: 7, count: 8)), [1])
        cache.changing(batch) { true }
        #expect(try cached(group, isGroup: true) == nil)
    }

    @Test func aRangeTakesOutEverything() throws {
        _ = try searches(finding: "old")
        var batch = WriteBatch()
        batch.deleteRange(.raw, .all)
        try cache.changing(batch) { () throws(StorageError) in
            _ = try cache.record(of: key) { () throws(StorageError) in .found(Bytes("old".utf8)) }
            return true
        }
        #expect(try searches())
        #expect(try !searches())
    }

    @Test func otherRecordsAreNotMistakenForIt() throws {
        // So small that they replace each other.
        let cache = LockedRecords(byteCount: 4 << 10)
        for round in 0..<3 {
            for number in 0..<50 {
                let name = Bytes("r\(number)".utf8)
                let found = try cache.record(of: name) { () throws(StorageError) in .found(name) }
                #expect(found == .found(name), "round \(round)")
            }
        }
    }

    /// The view may or may not have a write that was running when it was taken.
    @Test func aViewFromWithinAWriteNeitherUsesNorKeepsItsKey() throws {
        var state: UInt64 = 0
        cache.changing(write) {
            state = cache.settledState
            return true
        }
        for _ in 0..<2 {
            let found = try cache.record(of: key, inView: state) { () throws(StorageError) in
                .missing
            }
            #expect(found == .missing)
            let newest = try cache.record(of: key) { () throws(StorageError) in .found([1]) }
            #expect(newest == .found([1]))
        }
    }

    @Test(arguments: [1, 300, 4_000]) func bytesLimitItAndUsedRecordsStay(size: Int) throws {
        let (limit, record) = (256 << 10, Bytes(repeating: 1, count: size))
        let cache = LockedRecords(byteCount: limit)
        let count = 4 * limit / (size + 100)
        for number in 0..<count {
            for name in [key, Bytes("r\(number)".utf8)] {
                _ = try cache.record(of: name) { () throws(StorageError) in .found(record) }
            }
        }
        #expect(cache.statistics.hits == UInt64(count - 1))
        #expect((limit / 4 * 3...limit).contains(cache.statistics.byteCount))
    }

    @Test func largeAndMissingRecordsAreSearchedEachTime() throws {
        for lookup in [Lookup.missing, .notCached, .found(Bytes(repeating: 1, count: 5_000))] {
            for _ in 0..<2 {
                let found = try cache.record(of: key) { () throws(StorageError) in lookup }
                #expect(found == lookup)
            }
        }
        #expect(cache.statistics.hits == 0)
    }

    /// One thread increments a counter. Another one that has seen a number in a scan never gets an
    /// older one from the cache.
    @Test func noReadGoesBack() throws {
        let subject = try RocksSubject()
        let engine = subject.rocks
        let last = 20_000
        try write(1, to: engine)
        let isRead = DispatchSemaphore(value: 0)
        let failure = Mutex<String?>(nil)
        Thread.detachNewThread {
            do {
                var seen = 0
                while seen < last {
                    let scanned = try self.scan(engine)
                    let got = try self.get(engine)
                    guard seen <= scanned, scanned <= got else {
                        throw StorageError.failed("got \(seen), scanned \(scanned), got \(got)")
                    }
                    seen = got
                }
            } catch {
                failure.withLock { $0 = "\(error)" }
            }
            isRead.signal()
        }
        for number in 2...last { try write(number, to: engine) }
        isRead.wait()
        #expect(failure.withLock { $0 } == nil)
    }

    private func write(_ number: Int, to engine: RocksEngine) throws {
        var batch = WriteBatch()
        if number.isMultiple(of: 1_000) { batch.deleteRange(.raw, .all) }
        batch.put(.raw, Key(key), Bytes("\(number)".utf8))
        try engine.write(batch, sync: false)
    }

    private func scan(_ engine: RocksEngine) throws -> Int {
        var number = 0
        _ = try engine.view().scan(.raw, .all, reverse: false, tier: .disk) { _, value in
            number = Int(String(decoding: value, as: UTF8.self)) ?? -1
            return .stop
        }
        return number
    }

    private func get(_ engine: RocksEngine) throws -> Int {
        guard case .found(let value) = try engine.get(.raw, Key(key), tier: .disk) else {
            return -1
        }
        return Int(String(decoding: value, as: UTF8.self)) ?? -1
    }
}
