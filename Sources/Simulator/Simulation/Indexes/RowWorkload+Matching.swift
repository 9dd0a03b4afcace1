/// Draws comparisons of ranges and writes by a condition, with the conditions of queries.
internal import Base

extension RowWorkload {
    mutating func drawMatching(after history: IndexHistory) -> MatchingJob {
        var job = MatchingJob(number: takeMark(), after: history.told)
        switch generator.pick(1...10) {
        case 1: job.comparison = drawRows(after: history, mayLackCondition: true)
        case 2...4:
            job.comparison = drawRows(after: history, mayLackCondition: true)
            job.booking = drawRow(.put, drawKey(), mail: nil)
        case 5...7:
            job.write = drawWrite(of: drawRows(after: history))
            job.write?.limit = generator.pick([1, 1, 2, 5, 100])
            job.write?.returnsEntries = generator.chance(2, in: 3)
        default:
            job.write = drawWrite(of: drawRows(after: history))
            if generator.chance(1, in: 3) { job.comparison = drawRows(after: history) }
            if generator.chance(1, in: 3) { job.booking = drawRow(.put, drawKey(), mail: nil) }
        }
        job.isBatch = job.comparison == nil && job.booking == nil && generator.chance(1, in: 5)
        job.isNamed = !job.isBatch && generator.chance(1, in: 2)
        return job
    }

    private mutating func drawWrite(of rows: SimQuery) -> MatchingJob.Write {
        let isDelete = generator.chance(1, in: 5)
        return .init(rows: rows, members: isDelete ? nil : ["n": .number(generator.pick(-2...4))])
    }

    private mutating func drawRows(
        after history: IndexHistory, mayLackCondition: Bool = false
    ) -> SimQuery {
        let drawn = drawQuery(after: history).query
        var rows = SimQuery(keys: drawn.keys, isStrict: drawn.isStrict)
        if mayLackCondition, generator.chance(1, in: 8) { return rows }
        (rows.conditions, rows.alternatives) = (drawn.conditions, drawn.alternatives)
        if !rows.hasCondition { rows.conditions = [SimCondition(column: .n, test: .notNull)] }
        return rows
    }
}
