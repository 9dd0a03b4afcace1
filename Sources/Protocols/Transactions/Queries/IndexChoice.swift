/// The section that a step of a query uses. Each step chooses from its own view, so an index may
/// appear or disappear at any time.
internal import Base
internal import QueryEngine
internal import QuerySyntax

struct IndexChoice {
    let section: IndexSection
    let plan: IndexPlan

    /// Returns nil if the step has to scan. Only an index that the query names can fail it.
    static func best(
        of sections: [IndexSection], for query: Query, over range: KeyRange
    ) throws(QueryFailure) -> IndexChoice? {
        let named = query.text.index
        let choices = sections.filter {
            $0.stage != .removing && (named == nil || named == $0.definition.name)
        }.map { IndexChoice(section: $0, plan: IndexPlan(query, $0.definition.columns)) }
        let request = query.scope.origin ?? .all
        let fitting = choices.filter { $0.obstacle(to: request) == nil }
        guard named == nil || !fitting.isEmpty else {
            throw .indexUnusable(
                reason: choices.first?.obstacle(to: request)
                    ?? "no index of that name covers all keys of the query")
        }
        let ready = fitting.filter {
            $0.section.isComplete && $0.section.keys.intersection(range) == range
        }
        return ready.min {
            $0.plan.rank == $1.plan.rank
                ? $0.section.definition.name < $1.section.definition.name
                : $0.plan.rank > $1.plan.rank
        }
    }

    /// Why the section cannot serve these keys; nil if it can. History without the checks of the
    /// keys: (1) a tenant queries its own part of the prefix, (2) the step walks through the
    /// entries of all tenants, (3) its work reveals their values.
    private func obstacle(to request: KeyRange) -> String? {
        let keys = section.definition.keys
        guard keys.intersection(request) == request else {
            return "the query has keys outside its prefix"
        }
        guard request == keys || plan.isExact else {
            return "the query has only a part of its prefix, and where does not fix all its columns"
        }
        return plan.obstacle
    }

    /// Where the entries within one of the plan's bounds stand. Unless the plan is exact, entries
    /// of other rows stand between them.
    func entries(within bound: KeyRange, of rows: KeyRange) -> KeyRange {
        guard !plan.isExact else { return section.entries(cells: plan.fixed, rows: rows) }
        let shared = section.prefix + plan.fixed
        let first = max(bound.start, Key(IndexSection.oddCells).prefixSuccessor ?? .least)
        return KeyRange(
            start: Key(shared + first.bytes),
            end: bound.end.map { Key(shared + $0.bytes) } ?? Key(shared).prefixSuccessor)
    }

    /// Every query evaluates the odd rows, because they may belong to its result, or fail it.
    func oddEntries(of rows: KeyRange) -> KeyRange {
        section.entries(cells: IndexSection.oddCells, rows: rows)
    }
}
