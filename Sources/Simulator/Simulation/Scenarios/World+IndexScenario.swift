/// The scenario commands for indexes, which `SimIndex` names. `set index-step 1` before `cluster`
/// lets each step of a build take one version.
///
///     index create best at 1    waits for the response; also `index remove best at 1`
///     index await best at 1     until it is ready, violated or gone
///     rows put x/a1 mail=m n=1 for 1, delete x/b1, touch x/c1 at 2     sends one transaction
///     rows batch put x/a1 mail=m, put x/b1 mail=m at 1     the same as a batch
///     rows undo x/ V at 1       the first request of an undo to the version of `keep`
///     query city.eq.a n.desc at 2       sends a query for x/; `past V` may precede `at`
///     matching unless n.eq.1 put x/a1 n=1 at 2     compares the range x/ (`matchingJob`)
///     matching merge n.eq.1 n=2 limit=1 named at 2     also `delete`; it follows `next`
///     await rows                until all these requests have ended
///     rivals 64 for ada in 900  so many rows claim one `mail`, and all know the result in time
///     await sections            until the sections of all regions are finished
///     sections                  a line for each region that has some
internal import Base
internal import Replication
internal import Transactions

extension World {
    /// Returns false for any other command.
    func playIndexes(_ verb: String, _ words: [String]) -> Bool {
        let node = nodes.first { words.suffix(2) == ["at", "\($0.id + 1)"] }
        let rest = Array(words.dropLast(2))
        switch (verb, node) {
        case ("index", let node?), ("rows", let node?), ("query", let node?),
            ("matching", let node?):
            if !splits.hasBegun { beginServices() }
            let job: (any IndexJob)? =
                switch verb {
                case "index": catalogJob(rest)
                case "rows": writeJob(rest)
                case "matching": matchingJob(rest)
                default: queryJob(rest)
                }
            guard let job else { return false }
            submit(job, at: node.id)
            if verb == "index" { waitFor("answer") { indexes.clients.last?.job == nil } }
        case ("rivals", _) where words.count == 5:
            guard let count = UInt8(words[0]), let limit = Int(words[4]) else { return false }
            race(of: Int(count), for: words[2], within: .milliseconds(limit))
        case ("await", _) where words == ["rows"]: waitFor("answers") { indexes.areIdle }
        case ("await", _) where words == ["sections"]:
            waitFor("sections") { unfinishedSection == nil }
        case ("sections", _):
            for group in regions.current.map(\.route.region) {
                guard let stored = storedSections(of: group), !stored.isEmpty else { continue }
                record("region \(group): \(stored.shown)")
            }
        default: return false
        }
        return true
    }

    private func catalogJob(_ words: [String]) -> CatalogJob? {
        let all: [[SimIndex]] = [
            SimIndex.plain, SimIndex.unique, SimIndex.plainWithScopes, SimIndex.uniqueWithScopes,
        ]
        guard let index = all.joined().first(where: { $0.name == words.last }) else { return nil }
        let place = indexes.history.indexes.lastIndex { $0.index.name == index.name }
        let isLive = place.map { indexes.history.indexes[$0].removedAfter == nil } ?? false
        let steps: [String: CatalogJob.Step] = [
            "create": .declare, "remove": .remove, "await": isLive ? .watchBuild : .watchRemoval,
        ]
        var job: CatalogJob
        if words[0] == "create", !isLive {
            job = CatalogJob(declaring: index, in: &indexes.history)
        } else {
            guard let place, let step = steps[words[0]] else { return nil }
            job = CatalogJob(step, ofIndex: place, in: &indexes.history)
        }
        (job.repairs, job.requestsLeft) = (false, words[0] == "await" ? .max : 1)
        return job
    }

    private func writeJob(_ words: [String]) -> WriteJob? {
        if words.count == 3, words[0] == "undo", let version = versioned.named[words[2]] {
            let way = WriteJob.Way.undo(prefix: words[1], version: version)
            return WriteJob(way, [], after: indexes.history.told)
        }
        let isBatch = words.first == "batch"
        var changes: [RowChange] = []
        for part in words.dropFirst(isBatch ? 1 : 0).joined(separator: " ").split(separator: ",") {
            let words = part.split(separator: " ").map(String.init)
            guard words.count > 1, let kind = RowChange.Kind(rawValue: words[0]) else { return nil }
            var (members, mail): (SimFields, String?) = ([:], nil)
            for pair in words.map({ $0.split(separator: "=").map(String.init) })
            where pair.count == 2 {
                let value = Int(pair[1]).map(SimJSON.number) ?? .text(pair[1])
                if pair[0] == "mail" { mail = pair[1] } else { members += [pair[0]: value] }
            }
            var change =
                [.put, .merge, .insert].contains(kind)
                ? indexes.workload.row(kind, words[1], members, mail: mail)
                : RowChange(kind, words[1])
            change.seconds = words.last.flatMap { Int($0) }
            changes.append(change)
        }
        var job = WriteJob(isBatch ? .batch : .transaction, changes, after: indexes.history.told)
        job.mayMeetOddRows = true
        return job
    }

    private func matchingJob(_ words: [String]) -> MatchingJob? {
        guard words.count > 1, let rows = queryJob([words[1]])?.query else { return nil }
        var job = MatchingJob(number: indexes.workload.takeMark(), after: indexes.history.told)
        var numbers: [String: Int] = [:]
        for pair in words.map({ $0.split(separator: "=") }) where pair.count == 2 {
            numbers[String(pair[0])] = Int(pair[1])
        }
        let members: SimFields = ["n": .number(numbers["n"] ?? 0)]
        job.isNamed = words.contains("named")
        switch words[0] {
        case "unless" where words.count > 3:
            job.comparison = rows
            job.booking = indexes.workload.row(.put, words[3], members, mail: nil)
        case "merge", "delete":
            job.write = .init(
                rows: rows, members: words[0] == "merge" ? members : nil, limit: numbers["limit"],
                returnsEntries: numbers["limit"] != nil)
        default: return nil
        }
        return job
    }

    private func queryJob(_ words: [String]) -> QueryJob? {
        var (query, words) = (SimQuery(isStrict: true), words)
        if words.dropLast().last == "past" {
            guard let version = versioned.named[words.removeLast()] else { return nil }
            (query.version, words) = (version, words.dropLast())
        }
        for parts in words.map({ $0.split(separator: ".").map(String.init) }) {
            guard parts.count > 1, let column = SimColumn(rawValue: parts[0]) else { return nil }
            if let test = SimCondition.Test(rawValue: parts[1]) {
                query.conditions.append(
                    SimCondition(column: column, test: test, constants: Array(parts[2...])))
            } else {
                query.order.append(SimOrder(column: column, isDescending: parts[1] == "desc"))
            }
        }
        return QueryJob(query, after: indexes.history.told)
    }
}
