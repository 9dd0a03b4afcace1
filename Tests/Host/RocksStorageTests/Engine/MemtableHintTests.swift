// The hints of insertions keep a memtable in order, also for keys that are shorter than a prefix,
// and between range deletions.
import Base
import Foundation
import RocksStorage
import Storage
import Testing

@Suite struct MemtableHintTests {
    @Test(arguments: ColumnFamily.allCases) func keysStayInOrder(family: ColumnFamily) throws {
        let subject = try RocksSubject()
        var generator = SeededGenerator(seed: 1)
        var expected: [Key: Bytes] = [:]
        for step in 0..<2_000 {
            let parts: [String] = ["fgh", "0", "0", "0", "0", "0", "0", "01", "012", "ct"]
            let choices = (parts + parts).prefix(Int.random(in: 1...20, using: &generator))
            let key = Key(choices.compactMap { $0.utf8.randomElement(using: &generator) })
            var batch = WriteBatch()
            if step % 100 == 50 {
                batch.deleteRange(family, KeyRange(prefix: key))
                expected = expected.filter { !$0.key.bytes.starts(with: key.bytes) }
            } else {
                let value = Bytes("\(step)".utf8)
                batch.put(family, key, value)
                expected[key] = value
            }
            try subject.rocks.write(batch, sync: false)
        }
        var keys: [Key] = []
        var values: [Bytes?] = []
        _ = try subject.rocks.view().scan(family, .all, reverse: false, tier: .disk) { key, value in
            keys.append(Key(Bytes(key)))
            values.append(Bytes(value))
            return .more
        }
        #expect(keys == expected.keys.sorted())
        #expect(values == keys.map { expected[$0] })
    }

    @Test func everyFamilyAndTheLogHaveHints() throws {
        let subject = try RocksSubject()
        _ = try RocksLog(
            path: subject.folder.path + "/log", options: RocksLogOptions(beside: .small),
            creating: true, lease: subject.folder)
        for (name, familyCount) in [("db", 3), ("log", 1)] {
            let folder = "\(subject.folder.path)/\(name)"
            let names = try FileManager.default.contentsOfDirectory(atPath: folder)
            let options = try #require(names.filter { $0.hasPrefix("OPTIONS-") }.max())
            let text = try String(contentsOfFile: "\(folder)/\(options)", encoding: .utf8)
            let hints = text.split(separator: "\n").filter {
                $0.contains("insert_with_hint") && !$0.hasSuffix("=nullptr")
            }
            #expect(hints.count == familyCount)
        }
    }
}
