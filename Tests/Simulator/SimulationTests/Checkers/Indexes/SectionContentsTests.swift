// The comparison of a section with its versions finds missing, superfluous and stray entries.
import Base
import QueryEngine
import Simulation
import Storage
import Testing
import Transactions

@Suite struct SectionContentsTests {
    private func fault(
        versions: [UInt64], entries: [UInt64], change: (inout IndexSections) -> Void = { _ in }
    ) throws -> String? {
        let (key, value) = (Key(utf8: "x/1"), Bytes(#"{"n":1}"#.utf8))
        let definition = try IndexDefinition(
            name: "n", prefix: Key(utf8: "x/"),
            columns: [IndexColumn(name: Bytes("n".utf8), type: "int64")])
        var (sections, batch) = (IndexSections(), WriteBatch())
        sections.all = [IndexSection(definition, keys: .all)]
        sections.all[0].backlog = nil
        for version in versions {
            let stored = VersionedSpace.key(key, at: Timestamp(rawValue: version))
            batch.put(.raw, stored, value + [0, 0])
        }
        for entry in entries {
            value.withUnsafeBytes {
                sections.all[0].addEntries(of: key, $0, at: Timestamp(rawValue: entry), to: &batch)
            }
        }
        change(&sections)
        let engine = MemoryEngine()
        try engine.write(batch, sync: false)
        return try SectionContents.fault(of: sections, in: .all, engine.view())
    }

    @Test func onlyAnIncompleteSectionMayLackEntries() throws {
        #expect(try fault(versions: [1, 2], entries: [1, 2]) == nil)
        #expect(try fault(versions: [1, 2], entries: [2])?.hasSuffix("of x/1 at 1") == true)
        #expect(try fault(versions: [1, 2], entries: [2]) { $0.all[0].backlog = .least } == nil)
    }

    @Test func anEntryNeedsItsVersionAndItsSection() throws {
        #expect(try fault(versions: [2], entries: [1, 2])?.hasSuffix("such a version") == true)
        let stray = try fault(versions: [2], entries: [2]) { $0.all = [] }
        #expect(stray?.hasPrefix("no section") == true)
    }
}
