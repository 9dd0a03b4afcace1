// Reads that must not wait use the kernel's cache. Whichever block they are refused, the answer is
// "not cached", never a missing key or a failure.
import Base
import Foundation
import RocksStorage
import Sealing
import Storage
import Testing

enum KernelRead: CaseIterable { case get, group, groupOfView, range, reverse }

/// One table, just reopened, so that no block of it is in the block cache.
private final class Table {
    let subject: RocksSubject
    var engine: RocksEngine { subject.rocks }
    private let value: (Int) -> Bytes

    init(isEncrypted: Bool, count: Int = 600, value: @escaping (Int) -> Bytes = Table.text) throws {
        var options = RocksOptions.small
        options.dataKeys = isEncrypted ? KeyRing(EncryptionKey(bytes: Bytes(0..<32))) : nil
        (options.memtableBytes, options.tableBytes) = (16 << 20, 16 << 20)
        (subject, self.value) = (try RocksSubject(options: options), value)
        var batch = WriteBatch()
        for number in 0..<count { batch.put(.raw, Self.key(number), value(number)) }
        try engine.write(batch, sync: true)
        engine.compact(.raw, .all)
        try subject.reopen()
        KernelCache.allow(byteCount: 1 << 30)
    }

    deinit { KernelCache.allow(byteCount: 0) }

    static func text(_ number: Int) -> Bytes {
        Bytes(String(repeating: "\(number) ", count: 80).utf8)
    }

    static func noise(_ count: Int) -> Bytes {
        var generator = SeededGenerator(seed: 1)
        return (0..<count).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
    }

    static func key(_ number: Int) -> Key {
        VersionGroup.firstKey(
            of: Key([VersionGroup.prefix, UInt8(number >> 8), UInt8(number & 0xFF)]))
    }

    func path() throws -> String {
        let folder = subject.folder.path + "/db/"
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        let tables = names.filter { $0.hasSuffix(".sst") }
        try #require(tables.count == 1)
        return folder + tables[0]
    }

    /// Returns false if the read was refused. A result has to be right.
    func finds(_ number: Int, by read: KernelRead, _ tier: ReadTier = .cached) throws -> Bool {
        let (view, key) = (engine.view(), Self.key(number))
        var seen: [Bytes] = []
        func visit(_: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer) -> ScanStep {
            seen.append(Bytes(record))
            return .stop
        }
        let outcome: ScanOutcome
        switch read {
        case .get:
            let found = try engine.get(.raw, key, tier: tier)
            if case .found(let record) = found { seen = [record] }
            outcome = found == .notCached ? .notCached : .stopped
        case .group: outcome = try engine.latest.scanGroup(from: key, tier: tier, visit)
        case .groupOfView: outcome = try view.scanGroup(from: key, tier: tier, visit)
        case .range, .reverse:
            let range = KeyRange(only: key)
            outcome = try view.scan(.raw, range, reverse: read == .reverse, tier: tier, visit)
        }
        #expect(seen == (outcome == .notCached ? [] : [value(number)]))
        return outcome != .notCached
    }
}

@Suite struct KernelCacheTests {
    /// Other file systems keep to the block cache.
    @Test(arguments: [false, true], KernelRead.allCases)
    func blocksInMemoryAreRead(isEncrypted: Bool, read: KernelRead) throws {
        let table = try Table(isEncrypted: isEncrypted)
        for number in [0, 300, 599] {
            #expect(try table.finds(number, by: read) == table.engine.canReadKernelCache)
        }
    }

    /// Each attempt may read one more block: the filter, the index, and then the data.
    @Test(arguments: [false, true], KernelRead.allCases)
    func eachKindOfBlockCanBeRefused(isEncrypted: Bool, read: KernelRead) throws {
        let table = try Table(isEncrypted: isEncrypted)
        var results: [Bool] = []
        for allowance in [0, 1, 1, 1, 1] {
            KernelCache.allow(byteCount: allowance)
            results.append(try table.finds(300, by: read))
        }
        KernelCache.allow(byteCount: 1)
        let needsFilter = read != .range && read != .reverse
        let first = table.engine.canReadKernelCache ? needsFilter ? 3 : 2 : nil
        #expect(results.firstIndex(of: true) == first)
        #expect(try table.finds(300, by: read, .disk))
    }

    /// The second value is small on the disk, and takes long to unpack.
    @Test(arguments: [false, true], [false, true])
    func largeBlocksAreLeftToThreads(isEncrypted: Bool, isCompressed: Bool) throws {
        let value = isCompressed ? Bytes(repeating: 7, count: 1 << 20) : Table.noise(33 << 10)
        let table = try Table(isEncrypted: isEncrypted, count: 3) { _ in value }
        for read in KernelRead.allCases { #expect(try !table.finds(1, by: read)) }
        #expect(try table.finds(1, by: .get, .disk))
        #expect(try table.finds(1, by: .group))
    }

    /// RocksDB ignores the refusal of a filter, but a reader thread has to load it.
    @Test(arguments: [false, true]) func aLargeFilterEndsTheRead(isEncrypted: Bool) throws {
        let table = try Table(isEncrypted: isEncrypted, count: 15_000) { [UInt8($0 & 0xFF)] }
        for read in [KernelRead.get, .group] { #expect(try !table.finds(7_000, by: read)) }
        #expect(try table.finds(0, by: .get, .disk))
        #expect(try table.finds(7_000, by: .group) == table.engine.canReadKernelCache)
    }

    /// The kernel begins to read a page that it lacks, and a fast disk may be in time.
    @Test(arguments: [false, true], KernelRead.allCases)
    func pagesOnTheDiskAreRefusedOrRight(isEncrypted: Bool, read: KernelRead) throws {
        let noise = Table.noise(1_000)
        let table = try Table(isEncrypted: isEncrypted) { _ in noise }
        let path = try table.path()
        // The first read also lacks the filter and the index.
        for number in stride(from: 0, to: 600, by: 40) {
            try evict(path)
            _ = try table.finds(number, by: read)
            #expect(try table.finds(number, by: read, .disk))
        }
    }

    /// Only a reader thread can tell that the rest is missing, and is not just on the disk.
    @Test(arguments: [false, true], KernelRead.allCases)
    func aShortReadIsNoDamage(isEncrypted: Bool, read: KernelRead) throws {
        let table = try Table(isEncrypted: isEncrypted)
        #expect(try table.finds(599, by: .get, .disk))
        // Within the first block.
        #expect(truncate(try table.path(), (isEncrypted ? 4_096 : 0) + 10) == 0)
        #expect(try !table.finds(0, by: read))
        #expect(throws: StorageError.self) { try table.finds(0, by: read, .disk) }
    }

    @Test func aVisitorMayWaitWithinAScanThatMayNot() throws {
        let table = try Table(isEncrypted: false) { $0 == 599 ? Table.noise(40 << 10) : [1] }
        #expect(try table.finds(0, by: .range, .disk))
        var results: [Result<Bool, any Error>] = []
        let range = KeyRange(start: Table.key(0), end: Table.key(2))
        let outcome = try table.engine.view().scan(.raw, range, reverse: false, tier: .cached) {
            _, _ in
            for tier in [ReadTier.cached, .disk] {
                results.append(Result { try table.finds(599, by: .group, tier) })
            }
            return .more
        }
        #expect(outcome == .complete)
        #expect(try results.map { try $0.get() } == [false, true, true, true])
    }

    private func evict(_ path: String) throws {
        let file = open(path, O_RDONLY)
        try #require(file >= 0)
        defer { close(file) }
        #expect(posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED) == 0)
    }
}
