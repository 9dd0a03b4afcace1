/// The ways in which a step of a query can find its rows through sections. Each step chooses from
/// its own view, so an index may appear or disappear at any time.
internal import Base
internal import QueryEngine
internal import QuerySyntax

/// Some entries of one section. It is a class, because a section is costly to copy.
final class IndexChoice {
    let section: IndexSection
    let plan: IndexPlan
    /// The first key of the query. An index with folders serves only the folder of this key.
    let origin: Key
    /// The rows that it proposes.
    let rows: KeyRange

    init(section: IndexSection, plan: IndexPlan, origin: Key, rows: KeyRange? = nil) {
        (self.section, self.plan, self.origin) = (section, plan, origin)
        self.rows = rows ?? section.keys
    }

    /// The choices that propose all rows of a range by this index: this one, or after a merge one
    /// for each section. Returns nil if entries are missing, or if another choice has them all.
    fileprivate func covering(_ range: KeyRange, among all: [IndexChoice]) -> [IndexChoice]? {
        if section.serves(range) { return [self] }
        let all = all.filter { $0.plan.element == plan.element }
        guard section.keys.covers(range),
            let pieces = all.map(\.section).pieces(of: section.definition.id, serving: range),
            pieces.count > 1
        else { return nil }
        return pieces.map {
            IndexChoice(section: all[$0.place].section, plan: plan, origin: origin, rows: $0.rows)
        }
    }

    /// Why the section cannot serve these keys; nil if it can. History without the checks of the
    /// keys: (1) a tenant queries its own part of the prefix, (2) the step walks through the
    /// entries of all tenants, (3) its work reveals their values.
    fileprivate static func obstacle(
        of plan: IndexPlan?, in section: IndexSection, to request: KeyRange, isNamed: Bool
    ) -> Obstacle? {
        let keys = section.definition.keys
        guard keys.covers(request) else { return .otherKeys }
        var scope = keys
        if section.definition.columns.isPerFolder {
            scope = section.definition.scope(of: request.start)
            // The keys of the empty folder lie between all others.
            guard scope != keys, scope.covers(request) else { return .noFolder }
        }
        guard request == scope || plan?.isExact == true else { return .partOfPrefix }
        guard let plan else { return .firstColumn }
        return plan.obstacle.map { .ofPlan($0) }
            ?? (isNamed && plan.isDoubtful ? .firstColumn : nil)
    }

    fileprivate enum Obstacle {
        case otherKeys, noFolder, partOfPrefix, firstColumn
        case ofPlan(String)

        func clause(about index: IndexDefinition) -> String {
            switch self {
            case .otherKeys: "the query has keys outside its prefix"
            case .noFolder: "it is per_folder, and the keys of the query are not in one folder"
            case .partOfPrefix:
                "the query has only a part of its "
                    + (index.columns.isPerFolder ? "folder" : "prefix")
                    + ", and where does not fix all its columns"
            case .firstColumn: index.columns.obstacleOfFirstColumn
            case .ofPlan(let clause): clause
            }
        }
    }

    /// The entries in the order of their keys, or with `leg` in the order of the query.
    func entries(
        of rows: KeyRange, leg: IndexOrder.Leg? = nil, before cutoff: Bytes? = nil,
        isReverse: Bool = false
    ) -> WantedEntries {
        var (cells, place) = (plan.columns, leg == nil ? nil : plan.order?.place)
        if section.definition.columns.isPerFolder {
            cells.insert(CellRanges(only: section.definition.folderCell(of: origin)), at: 0)
            place = place.map { $0 + 1 }
        }
        return WantedEntries(
            cells, of: rows, in: self, isReverse: isReverse || leg == .backwards,
            window: leg.map { window(of: $0, before: cutoff) } ?? .all, at: place)
    }

    func window(of leg: IndexOrder.Leg, before cutoff: Bytes?) -> KeyRange {
        plan.order?.window(of: leg, before: cutoff) { VersionedSpace.append($0, to: &$1) } ?? .all
    }
}

/// Entries that together propose all rows of a query.
struct IndexRoute {
    /// One, or one for each condition of `where_any`, and for each section that a merge has left.
    let choices: [IndexChoice]

    var name: String { choices[0].section.definition.name }
    var isDoubtful: Bool { choices[0].plan.isDoubtful }
    var isListed: Bool { choices.allSatisfy { $0.plan.isListed } }
    var isOrdered: Bool { choices.contains { $0.plan.order != nil } }
    /// Whether a step collects its candidates in the order of their keys, a batch at a time.
    var hasKeyOrder: Bool { isListed && !isOrdered }
    /// Its plan, unless it has several.
    var plan: IndexPlan? { choices.count == 1 ? choices[0].plan : nil }

    /// Whether it has all conditions and sorting columns.
    var readsFewInVain: Bool { plan?.decidesAll == true && plan?.order?.isThorough == true }

    /// The id of the unique index that has at most one row for it.
    var uniqueIndex: Timestamp? {
        guard choices.count == 1, choices[0].section.stage == .enforced,
            choices[0].section.definition.isUnique, choices[0].plan.namesOneValue
        else { return nil }
        return choices[0].section.definition.id
    }

    /// The routes that are worth a try, the most promising first. Without any, the step scans.
    /// Only an index that the query names can fail it.
    static func all(
        through sections: [IndexSection], for query: Query, over range: KeyRange
    ) throws(QueryFailure) -> [IndexRoute] {
        let named = query.namedIndex
        func isOther(_ place: Int) -> Bool {
            sections[place].stage == .removing
                || named != nil && named != sections[place].definition.name
        }
        let usable =
            sections.indices.contains(where: isOther)
            ? sections.indices.filter { !isOther($0) }.map { sections[$0] } : sections
        let plain = choices(among: usable, for: query)
        let branches = (0..<query.alternativeCount).map {
            choices(among: usable, for: query, alternative: $0)
        }
        let hasUnion = !branches.isEmpty && !branches.contains(where: \.isEmpty)
        guard named == nil || !plain.isEmpty || hasUnion else {
            throw .indexUnusable(reason: obstacle(of: usable.first, to: query))
        }
        var routes: [IndexRoute] = []
        for choice in plain {
            guard let choices = choice.covering(range, among: plain) else { continue }
            let route = IndexRoute(choices: choices)
            if route.uniqueIndex != nil { return [route] }
            guard !routes.contains(where: { $0.choices[0].plan.makesNeedless(choice.plan) }) else {
                continue
            }
            routes.append(route)
        }
        let union = branches.compactMap { all in
            all.lazy.compactMap { $0.covering(range, among: all) }.first
        }
        if hasUnion, union.count == branches.count {
            routes.insert(
                IndexRoute(choices: union.flatMap(\.self)), at: routes.count { !$0.isDoubtful })
        }
        return routes
    }

    /// The plans of the sections that fit a query, in the order of their ranks.
    private static func choices(
        among sections: [IndexSection], for query: Query, alternative: Int? = nil
    ) -> [IndexChoice] {
        let (request, isNamed) = (query.scope.origin ?? .all, query.namedIndex != nil)
        var fitting: [IndexChoice] = []
        for place in sections.indices {
            let columns = sections[place].definition.columns
            guard query.mentionsColumn(of: columns) else { continue }
            for element in 0..<query.planCount(for: columns, alternative: alternative) {
                guard
                    let plan = IndexPlan(
                        query, columns, alternative: alternative, element: element),
                    case let section = sections[place],
                    IndexChoice.obstacle(of: plan, in: section, to: request, isNamed: isNamed)
                        == nil
                else { continue }
                fitting.append(IndexChoice(section: section, plan: plan, origin: request.start))
            }
        }
        fitting.sort {
            $0.plan.rank == $1.plan.rank
                ? $0.section.definition.name < $1.section.definition.name
                : $0.plan.rank > $1.plan.rank
        }
        return fitting
    }

    private static func obstacle(of section: IndexSection?, to query: Query) -> String {
        guard let section else { return "no index of that name covers all keys of the query" }
        let plan = IndexPlan(query, section.definition.columns)
        let obstacle = IndexChoice.obstacle(
            of: plan, in: section, to: query.scope.origin ?? .all, isNamed: true)
        return (obstacle ?? .firstColumn).clause(about: section.definition)
    }
}
