// Which queries use an index with conditions or folders, and that they get the rows of a scan.
import Base
import QueryEngine
import Testing
import Transactions

@Suite struct ScopedQueryTests {
    private static let folder = KeyRange(prefix: Key(utf8: "r/b/"))

    /// Three folders have 200 rows each, under an index `i` on `n`.
    private func table(where conditions: [IndexCondition] = [], isPerFolder: Bool = false) throws
        -> IndexedTable
    {
        var table = try IndexedTable([])
        let definition = try IndexDefinition(
            id: Timestamp(rawValue: 1), name: "i", prefix: IndexedTable.keys.start,
            columns: [IndexColumn(name: Bytes("n".utf8), type: "int64")], where: conditions,
            isPerFolder: isPerFolder)
        table.sections.all = [IndexSection(definition, keys: .all)]
        table.sections.all[0].backlog = nil
        for number in 0..<600 {
            let key = Key(utf8: "r/\(["a", "b", "c"][number % 3])/\(1_000 + number)")
            table.write(key, #"{"n":\#(number * 7 % 601),"a":\#(number % 10),"t":"x"}"#)
        }
        return table
    }

    private func condition(_ name: String, _ type: String, _ operation: String, _ constant: String?)
        -> IndexCondition
    {
        let constants = constant.map { [Bytes($0.utf8)] } ?? []
        return IndexCondition(IndexColumn(name: Bytes(name.utf8), type: type), operation, constants)
    }

    private func refusal(_ answer: IndexedTable.Answer) -> String {
        if case .indexUnusable(let reason)? = answer.failure { reason } else { "" }
    }

    @Test(arguments: [
        ("a.gt.7 t.not_null", true), ("a.gt.7.0 t.prefix.x", true), ("a.eq.9 t.eq.x", true),
        ("a.in.8,9 t.not_null", true), ("", false), ("a.gt.7", false), ("a.eq.7 t.eq.x", false),
        ("a.in.7,9 t.eq.x", false), ("a.gt.6 t.eq.x", false), ("a.gt.7 l.eq.x", false),
        ("a.gt.7 t.is_null", false), ("t.eq.x where_any=a.eq.9 where_any=a.eq.1", false),
    ])
    func aQueryNeedsEachCondition(terms: String, isUsable: Bool) throws {
        var table = try table(where: [
            condition("a", "int64", "gt", "7"), condition("t", "text", "not_null", nil),
        ])
        let terms = terms + " order_by=n"
        let scan = try table.answer(terms, limit: 3, index: "none")
        let chosen = try table.answer(terms, limit: 3)
        #expect(chosen.rows == scan.rows && (chosen.index == "i") == isUsable)
        let named = try table.answer(terms, limit: 3, index: "i")
        #expect(isUsable ? named.rows == scan.rows : refusal(named).contains("its condition"))
    }

    @Test func theConditionAloneSelectsRows() throws {
        var table = try table(where: [condition("a", "int64", "eq", "3")])
        let found = try table.answer("a.eq.3 aggregates=count", index: "i")
        #expect(found.rows == [#"{"count":60}"#] && found.scannedCount == 60)
        table.write(Key(utf8: "r/odd"), #"{"a":"3"}"#)
        #expect(try table.answer("a.eq.3 n.eq.21", index: "i").failure != nil)
    }

    @Test(arguments: ["order_by=n", "order_by=n.desc", "n.gt.300 order_by=n", "n.in.0,7,14,28"])
    func oneFolderIsLikeAWholePrefix(terms: String) throws {
        var table = try table(isPerFolder: true)
        let clean = try table.answer(terms, limit: 2, pages: 2, index: "i", over: Self.folder)
        for number in 0..<50 {
            for folder in ["a", "c"] { table.write(Key(utf8: "r/\(folder)/odd\(number)"), "7") }
        }
        let scan = try table.answer(terms, limit: 2, pages: 2, index: "none", over: Self.folder)
        let found = try table.answer(terms, limit: 2, pages: 2, index: "i", over: Self.folder)
        #expect(!scan.rows.isEmpty && found.rows == scan.rows && found.failure == nil)
        #expect(found.scannedCount == clean.scannedCount && found.scannedCount < 10)
        #expect(try table.answer(terms, limit: 2, over: Self.folder).index == "i")
    }

    @Test func otherRangesDoNotFitFolders() throws {
        var table = try table(isPerFolder: true)
        let two = KeyRange(start: Self.folder.start, end: Key(utf8: "r/c0"))
        for keys in [IndexedTable.keys, two, KeyRange(prefix: Key(utf8: "r/b"))] {
            #expect(try refusal(table.answer("n.eq.7", index: "i", over: keys)).contains("folder"))
            #expect(try table.answer("n.lt.99", over: keys).index == nil)
        }
        let part = KeyRange(prefix: Key(utf8: "r/b/10"))
        #expect(try table.answer("n.eq.7", index: "i", over: part).rows.count == 1)
        #expect(try refusal(table.answer("n.gt.7", index: "i", over: part)).contains("a part"))
    }
}
