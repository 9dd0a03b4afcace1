// Random queries over random histories give the rows of one plain scan, whichever way they take.
import Base
import QueryEngine
import Testing
import Transactions

private struct RandomRows {
    static let indexes = ["a", "a,-n", "n", "-t,x", "tags,-x", "l,t", "a,tags", "a,l,-x"]
    private static let long = String(repeating: "b", count: 1_100)
    private static let numbers = ["-1", "0", "1", "2", "3"]
    private static let texts = ["", "a", "A", "ab", "aB", "b", "é"]
    private static let floats = ["-0.0", "0", "-1.5", "2.5", "1e300"]

    var generator: SeededGenerator

    mutating func one<Element>(of all: [Element]) -> Element {
        all[Int.random(in: all.indices, using: &generator)]
    }

    mutating func value(isValid: Bool) -> String {
        if !isValid, generator.chance(1, in: 20) { return "[]" }
        let texts = (Self.texts + [#"a\u0000"#, Self.long]).map { "\"\($0)\"" }
        let lists = ["[]", #"[7,"7",7.0]"#, #"["a","","7.0"]"#, #"["a",[1],0]"#, "7", "[-0]"]
        let members = [
            ("a", ["0", "1", "1.0"]), ("n", Self.numbers), ("t", texts), ("l", texts),
            ("x", Self.floats + [#""NaN""#]), ("tags", lists),
        ]
        let present = members.filter { _ in !generator.chance(1, in: 10) }.map { name, values in
            "\"\(name)\":" + one(of: values + values + [isValid ? "null" : "true"])
        }
        return "{\(present.joined(separator: ","))}"
    }

    private mutating func condition(on column: String, isFixed: Bool) -> String {
        if generator.chance(1, in: 10) {
            return column + one(of: [".is_null", ".is_null", ".not_null"])
        }
        guard column != "tags" else {
            return "tags.contains." + one(of: ["7", "7.0", "a", "", "0"])
        }
        var operations = ["lt", "le", "gt", "ge", "in", "in", "ne"]
        var constants: [String]
        switch column {
        case "x": constants = Self.floats + ["NaN"]
        case "t", "l":
            constants = Self.texts + ["a\0", Self.long]
            operations.append("prefix")
        case "_key": constants = ["r/100003", "r/100050", "r/100051", "r/1001", "s"]
        default:
            constants = column == "a" ? ["0", "1"] : Self.numbers
            if !isFixed || generator.chance(1, in: 10) { constants += ["0.5", "-0.5", "1e40"] }
        }
        let operation = isFixed ? "eq" : one(of: operations)
        let chosen = (0..<(operation == "in" ? one(of: [1, 3]) : 1)).map { _ in one(of: constants) }
        return "\(column).\(operation)." + chosen.joined(separator: ",")
    }

    /// The terms of a query that the index is likely to fit.
    mutating func terms(for index: String) -> [String] {
        let written = index.split(separator: ",")
        let columns = written.map { String($0.drop { $0 == "-" }) }
        let least = columns.firstIndex(of: "tags").map { $0 + 1 } ?? 0
        let fixed = Int.random(in: least...columns.count, using: &generator)
        var terms = columns[..<fixed].map { condition(on: $0, isFixed: generator.chance(5, in: 6)) }
        if least == 0, !terms.isEmpty, generator.chance(1, in: 10) { terms.removeFirst() }
        for _ in 0..<one(of: [0, 1, 1, 2]) where fixed < columns.count {
            terms.append(condition(on: columns[fixed], isFixed: false))
        }
        if generator.chance(1, in: 3) {
            terms.append(
                condition(on: one(of: ["n", "l", "a", "_key"]), isFixed: one(of: [false, true])))
        }
        for _ in 0..<one(of: [0, 0, 0, 0, 1, 2, 3]) {
            let column = one(of: ["a", "n", "t", "l", columns[min(fixed, columns.count - 1)]])
            terms.append("where_any=" + condition(on: column, isFixed: one(of: [false, true])))
        }
        let sortable = written.dropFirst(one(of: [fixed, least]))
        let extreme = one(of: ["min.", "max."]) + (sortable.first?.drop { $0 == "-" } ?? "n")
        let own = order(by: sortable)
        let orders = [own, own, own, own, "n.desc,t", "_key", "_key.desc"].map { "order_by=" + $0 }
        return terms + [
            one(of: orders + ["", "", "aggregates=count,sum.n,max.l", "aggregates=" + extreme])
        ]
    }

    /// An order that resembles these columns of an index.
    private mutating func order(by written: ArraySlice<Substring>) -> String {
        let flips = one(of: [[false], [false], [true], [true, false], [false, true]])
        let order = written.prefix(one(of: [1, 3, 3])).enumerated().map { place, column in
            let isDescending = (column.first == "-") != flips[place % flips.count]
            return column.drop { $0 == "-" } + (isDescending ? ".desc" : "")
        }
        let last =
            order.isEmpty
            ? one(of: [["_key"], ["a"]]) : one(of: [[], [], [], ["_key"], ["_key.desc"], ["n"]])
        return (order.map(String.init) + last).joined(separator: ",")
    }
}

struct RandomQueryTests {
    private static func table(_ random: inout RandomRows, isValid: Bool) throws -> IndexedTable {
        var table = try IndexedTable(RandomRows.indexes)
        table.prepareSplit(at: IndexedTable.key(70))
        let keys = (0..<200).map(IndexedTable.key)
        let binary = isValid ? [] : [0, 90, 199].map { Key(keys[$0].bytes + [0xFF]) }
        for _ in 0..<500 {
            let (key, value) = (random.one(of: keys + binary), random.value(isValid: isValid))
            let end = random.generator.chance(1, in: 10) ? WallTime(milliseconds: 0) : nil
            for _ in 0..<(random.generator.chance(1, in: 80) ? 80 : 1) {
                table.write(key, random.generator.chance(1, in: 8) ? nil : value, expiresAt: end)
            }
        }
        if random.generator.chance(1, in: 2) { table.split(at: IndexedTable.key(70)) }
        return table
    }

    @Test(arguments: 0..<6 as Range<UInt64>) func everyPlanGivesTheRowsOfAScan(seed: UInt64) throws
    {
        var random = RandomRows(generator: SeededGenerator(seed: seed))
        let isValid = seed.isMultiple(of: 2)
        var table = try Self.table(&random, isValid: isValid)
        let newest = table.version
        var indexedCount = 0
        for _ in 0..<250 {
            let name = random.one(of: RandomRows.indexes)
            let terms = random.terms(for: name) + (isValid ? [] : ["invalid=null"])
            let text = terms.joined(separator: " ")
            let query = try IndexedTable.query(text)
            let limit = query.isGrouped ? nil : random.one(of: [1, 3, 5, 70])
            table.version = UInt64.random(in: newest / 2...newest, using: &random.generator)
            table.limits = RuleLimits()
            // Without an origin, one step scans all keys forwards.
            let step = try table.step(query, limit: limit.map { 3 * $0 })
            let scan = try #require(step)
            let sorted = scan.sortedRows.map { String(decoding: $0.content, as: UTF8.self) }
            let expected =
                query.isGrouped
                ? try table.answer(text, index: "none").rows : IndexedTable.rows(of: scan) + sorted
            table.limits.versionsPerQueryStep = random.one(of: [70, 300, 50_000])
            var work: [String?: Int] = [:]
            for index in [nil, name, "none"] {
                let answer = try table.answer(text, limit: limit, pages: 3, index: index)
                if index == name, case .indexUnusable? = answer.failure { continue }
                #expect(answer.failure == nil && answer.rows == expected, "\(text) \(index ?? "")")
                if answer.index != nil, !expected.isEmpty { indexedCount += 1 }
                work[index] = answer.work
            }
            guard table.limits == RuleLimits() else { continue }
            #expect(work[nil, default: 0] <= 2 * work["none", default: 0], "\(text) \(limit ?? 0)")
        }
        #expect(indexedCount > 100)
    }
}
