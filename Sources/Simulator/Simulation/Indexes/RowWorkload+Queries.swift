/// Draws queries. Most of them fit an index, and the others miss it narrowly.
internal import Base

extension RowWorkload {
    mutating func drawQuery(after history: IndexHistory) -> QueryJob {
        let live = history.indexes.filter { $0.removedAfter == nil }.map(\.index)
        let index = generator.pick(live.isEmpty ? SimIndex.plain : live)
        var query = drawQuery(fitting: index)
        disturb(&query)
        query.limit = generator.pick([1, 2, 3, 5, 100])
        query.isPaged = !query.order.isEmpty && generator.chance(1, in: 2)
        query.isStrict = generator.chance(1, in: 3)
        if !live.isEmpty, generator.chance(1, in: 4) { query.index = index.name }
        if history.told > 0, generator.chance(1, in: 4) {
            query.version = generator.pick(history.versions)
        }
        var job = QueryJob(query, after: history.told)
        job.repeatsAsScan = generator.chance(1, in: 3)
        job.variesPages = generator.chance(1, in: 3)
        return job
    }

    private mutating func drawQuery(fitting index: SimIndex) -> SimQuery {
        var query = SimQuery(keys: index.keys.intersection(SimRow.keys))
        let least = index.columns.firstIndex { $0.column == .tags }.map { $0 + 1 } ?? 0
        let fixed = generator.pick(least...index.columns.count)
        query.conditions = index.columns[..<fixed].map {
            drawCondition(on: $0.column, among: [.eq, .eq, .eq, .eq, .isNull, .among])
        }
        for condition in index.conditions where generator.chance(7, in: 8) {
            // An equality may meet the condition, or miss it.
            let isSame = generator.chance(3, in: 4)
            query.conditions.append(
                isSame ? condition : drawCondition(on: condition.column, among: [.eq, .among]))
        }
        if index.isPerFolder, generator.chance(7, in: 8) {
            let folder = index.folder(of: generator.pick(Self.prefixes) + "/")
            query.keys = KeyRange(prefix: Key(utf8: index.prefix + folder))
        }
        let rest = Array(index.columns[fixed...])
        if let next = rest.first?.column {
            for _ in 0..<generator.pick(0...2) { query.conditions.append(drawCondition(on: next)) }
        }
        switch generator.pick(1...10) {
        case 1, 2: query.order = rest
        case 3, 4:
            query.order = rest.prefix(generator.pick(1...2)).map {
                SimOrder(column: $0.column, isDescending: generator.chance(1, in: 2))
            }
        case 5, 6:
            let column = generator.pick([SimColumn.key, .key, .n, .city, .mail])
            let last = SimOrder(column: column, isDescending: generator.chance(1, in: 2))
            let first = generator.chance(1, in: 3) ? rest.filter { $0.column != column } : []
            query.order = first + [last]
        case 7: query.form = .total
        case 8: query.form = .groups
        default: break
        }
        return query
    }

    private mutating func disturb(_ query: inout SimQuery) {
        switch generator.pick(1...16) {
        case 1: query.keys = SimRow.keys
        case 2: query.keys = KeyRange(prefix: Key(utf8: generator.pick(Self.prefixes)))
        case 3:
            let bounds = [drawKey(), drawKey()].sorted()
            query.keys = KeyRange(start: Key(utf8: bounds[0]), end: Key(utf8: bounds[1] + "-"))
        case 4, 5: query.conditions.append(drawCondition(on: .key))
        case 6, 7:
            query.conditions.insert(drawCondition(on: generator.pick(SimColumn.allCases)), at: 0)
        case 8: query.alternatives = [drawCondition(on: .n), drawCondition(on: .key)]
        case 9 where query.conditions.first?.column == .mail: query.conditions[0].column = .exact
        case 10, 11:
            guard let last = query.conditions.popLast() else { break }
            query.alternatives = [last, drawCondition(on: last.column)]
        default: break
        }
    }

    private mutating func drawCondition(
        on column: SimColumn, among tests: [SimCondition.Test] = SimCondition.Test.allCases
    ) -> SimCondition {
        let possible = tests.filter { $0 != .contains && ($0 != .prefix || column != .n) }
        let test = column == .tags ? .contains : generator.pick(possible)
        let count = test == .isNull || test == .notNull ? 0 : test == .among ? 3 : 1
        return SimCondition(
            column: column, test: test, constants: (0..<count).map { _ in drawConstant(column) })
    }

    private mutating func drawConstant(_ column: SimColumn) -> String {
        switch column {
        case .city: generator.pick(Self.cities)
        case .n: "\(generator.pick(-2...4))" + generator.pick(["", "", "", ".0", ".5"])
        case .tags: generator.pick(["p", "q", "7", "7.0"])
        case .mail, .exact: drawMail()
        case .key: generator.chance(1, in: 3) ? generator.pick(Self.prefixes) : drawKey()
        }
    }
}
