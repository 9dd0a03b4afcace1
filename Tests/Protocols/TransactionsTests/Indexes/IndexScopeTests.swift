// Which entries the rows get under conditions and folders, and what a build counts.
import Base
import QueryEngine
import QuerySyntax
import Storage
import Testing
import Transactions

@Suite struct IndexScopeTests {
    private static func column(_ name: String, _ type: String) -> IndexColumn {
        IndexColumn(name: Bytes(name.utf8), type: type)
    }

    private func index(
        _ columns: [IndexColumn] = [column("a", "text")], where conditions: [IndexCondition] = [],
        isPerFolder: Bool = false
    ) throws -> IndexDefinition {
        try IndexDefinition(
            name: "n", prefix: Key(utf8: "k/"), columns: columns, where: conditions,
            isPerFolder: isPerFolder)
    }

    private func cells(_ json: String, at key: String = "k/1", in index: IndexDefinition) -> Bytes?
    {
        index.uniqueCells(of: Bytes(json.utf8), at: Key(utf8: key))
    }

    @Test func onlyRowsThatMeetAllConditionsHaveCells() throws {
        let index = try index(where: [
            IndexCondition(Self.column("gone", "int64"), "is_null"),
            IndexCondition(Self.column("n", "int64"), "gt", [Bytes("0".utf8)]),
        ])
        #expect(cells(#"{"a":"x","n":1}"#, in: index) == [1, 0x78, 0, 0])
        for json in [#"{"a":"x"}"#, #"{"a":"x","n":1,"gone":5}"#, #"{"a":7,"n":0}"#] {
            #expect(cells(json, in: index) == nil)
        }
        for json in [#"{"a":"x","n":"1","gone":5}"#, #"{"a":7,"n":1}"#, "[]"] {
            #expect(cells(json, in: index) == IndexSection.oddCells)
        }
    }

    /// A row is also odd if a member of the index's condition has the wrong type. Odd entries have
    /// no folder and are ordered by their keys, so a query reads only those of its range.
    @Test func theFolderPrecedesTheCellsUnlessTheRowIsOdd() throws {
        let index = try index(isPerFolder: true)
        for (key, folder) in [("k/u/1/2", "u/"), ("k/u/", "u/"), ("k//1", "/"), ("k/u", "")] {
            let wanted: Bytes = [1] + Bytes(folder.utf8) + [0, 0, 1, 0x78, 0, 0]
            #expect(cells(#"{"a":"x"}"#, at: key, in: index) == wanted)
        }
        #expect(cells(#"{"a":1}"#, at: "k/u/1", in: index) == IndexSection.oddCells)
    }

    @Test func aMistakeNamesItsCondition() {
        let valid = IndexCondition(Self.column("a", "text"), "not_null")
        let wrong: [IndexCondition] = [
            IndexCondition(Self.column("a", "int64"), "not_null"),
            IndexCondition(Self.column("b", "word"), "not_null"),
            IndexCondition(Self.column("_key", "text"), "not_null"),
            IndexCondition(Self.column("b", "text"), "like", [[]]),
            IndexCondition(Self.column("b", "text"), "eq"),
            IndexCondition(Self.column("b", "int64"), "eq", [[0x78]]),
        ]
        for condition in wrong {
            let mistake = #expect(throws: QueryMistake.self) {
                try index(where: [valid, condition])
            }
            #expect(mistake?.part == .conditions && mistake?.index == 1)
        }
        #expect(throws: QueryMistake.self) { try index(where: Array(repeating: valid, count: 5)) }
    }

    /// Each text is a key and a value, which may be missing for a deletion.
    private func fit(of writes: [String], in index: IndexDefinition, visits: Int) throws -> IndexFit
    {
        var batch = WriteBatch()
        for (version, write) in zip(UInt64(1)..., writes) {
            let words = write.split(separator: " ")
            let key = VersionedSpace.key(Key(utf8: "k/\(words[0])"), at: .init(rawValue: version))
            let record = words.dropFirst().first.map {
                VersionRecord.encode(Bytes($0.utf8), expiresAt: nil)
            }
            batch.put(.raw, key, record ?? VersionRecord.deletion)
        }
        let engine = MemoryEngine()
        try engine.write(batch, sync: false)
        var (section, limits, fit) = (IndexSection(index, keys: .all), RuleLimits(), IndexFit())
        limits.visitsPerSectionStep = visits
        for _ in 0...writes.count where section.hasWork {
            let step = try section.step(over: engine.view(), limits: limits)
            fit.add(step.fit)
            section = try #require(step.after)
        }
        #expect(section.isComplete)
        return fit
    }

    @Test(arguments: [1, 2, 100]) func aBuildCountsOnlyTheNewestVersions(visits: Int) throws {
        let (good, odd) = (
            #"{"t":"2026-01-02T03:04:05Z"}"#, #"{"t":"2026-01-02T03:04:05.1234567Z"}"#
        )
        let index = try index([Self.column("t", "timestamp")])
        let writes = ["1 \(odd)", "1 \(odd)", "1 \(good)", "2 \(odd)", "2", "3 \(good)"]
        #expect(try fit(of: writes, in: index, visits: visits).warning(for: index) == nil)
        var found = try fit(of: writes + ["3 \(odd)", "4 7"], in: index, visits: visits)
        #expect(found.rowCount == 3 && found.oddCount == 2)
        let warning = try #require(found.warning(for: index))
        #expect(warning.hasPrefix("2 of the 3 rows") && warning.hasSuffix("as timestamp_ns."))
        found.forgetOddRows()
        #expect(found.warning(for: index) == nil)
    }

    @Test func aColumnWithoutValuesGetsAWarning() throws {
        func warning(_ name: String, _ writes: String...) throws -> String? {
            let index = try index([Self.column(name, "text")])
            return try fit(of: writes, in: index, visits: 100).warning(for: index)
        }
        #expect(try warning("a") == nil && warning("a.b", #"1 {"a.b":"x"}"#, "2 {}") == nil)
        #expect(try warning("a", #"1 {"b":"x"}"#)?.hasSuffix("Check its spelling.") == true)
        #expect(try warning("a.b")?.hasSuffix(#"the path "a.b" in that column."#) == true)
    }
}
