/// Draws the writes of worlds with indexes. Few keys and few values make them race.
internal import Base
internal import QueryEngine

struct RowWorkload {
    static let prefixes = ["x/a", "x/b", "x/c"]
    static let cities = ["", "a", "ab", "B", "b"]
    private static let tags: [SimJSON] = ["p", "q", "7", 7, .raw("7.0"), .raw("null")]
    /// Writers claim the value of a lease for so long before and after its end.
    private static let contest = Duration.milliseconds(30)

    let shape: IndexShape
    var generator: SeededGenerator
    private var markCount = 0
    /// A value whose row expires at about this time, unless it is touched.
    private var lease: (mail: String, end: Instant, isTouched: Bool)?

    init(shape: IndexShape, generator: SeededGenerator) {
        (self.shape, self.generator) = (shape, generator)
    }

    /// A few keys are directly outside of the indexed prefix.
    mutating func drawKey() -> String {
        if generator.chance(1, in: 40) { return generator.pick(["x", "x0"]) }
        let slash = shape.hasScopes && generator.chance(3, in: 4) ? "/" : ""
        return generator.pick(Self.prefixes) + slash + "\(generator.pick(1...shape.keysPerPrefix))"
    }

    mutating func drawMail() -> String {
        generator.pick(["m", "m", "M"]) + "\(generator.pick(1...shape.mailCount))"
    }

    mutating func drawWrite(after history: IndexHistory, at now: Instant) -> WriteJob {
        var keys: [String] = []
        for _ in 1...generator.pick([1, 1, 2, 2, 3, 5]) {
            if case let key = drawKey(), !keys.contains(key) { keys.append(key) }
        }
        var (way, changes) = drawChanges(of: keys, after: history)
        if let lease, now + Self.contest > lease.end, now < lease.end + Self.contest {
            (way, changes) = (.transaction, [drawRow(.put, keys[0], mail: lease.mail)])
        }
        var job = WriteJob(way, changes, after: history.told)
        job.mayMeetOddRows = shape.hasOddRows
        if case .transaction = way, generator.chance(1, in: 4) { job.name = "row\(takeMark())" }
        return job
    }

    /// A number that no other request has.
    mutating func takeMark() -> Int {
        markCount += 1
        return markCount
    }

    /// Writes a row that lives for a second, and then touches it at the last moment.
    mutating func drawLease(after history: IndexHistory, at now: Instant) -> WriteJob {
        var (change, pause) = (RowChange(.touch, "x/b-lease"), Duration.zero)
        if let held = lease, !held.isTouched {
            lease?.isTouched = true
            let due = now + generator.pick(upTo: Self.contest / 3)
            pause = max(held.end, due).since(due)
        } else {
            pause = lease == nil ? .zero : Self.contest * 4
            change = drawRow(.put, change.key, mail: "lease\(markCount)")
            change.seconds = 1
            lease = change.mail.map { ($0, now + pause + .seconds(1), false) }
        }
        var job = WriteJob(.transaction, [change], after: history.told)
        (job.pause, job.mayMeetOddRows) = (pause, shape.hasOddRows)
        return job
    }

    private mutating func drawChanges(of keys: [String], after history: IndexHistory)
        -> (WriteJob.Way, [RowChange])
    {
        let prefix = generator.pick(Self.prefixes)
        switch generator.pick(1...40) {
        case 1: return (.transaction, [RowChange(.deleteRange, prefix)])
        case 2 where history.told > 0, 21 where history.told > 0:
            let version = generator.pick(history.versions)
            return (.undo(prefix: generator.pick([prefix, "x/"]), version: version), [])
        case 3, 4: return (.transaction, [drawChange(.insert, prefix + "/")])
        case 5...10:
            // Each row takes the value of the next one.
            let mails = (keys.dropFirst() + [keys[0]]).map { history.mails[$0] }
            return (.transaction, zip(keys, mails).map { drawRow(.put, $0, mail: $1) })
        case 22...24:
            // Each row takes the value that the one before it has given up.
            let mails = [drawMail()] + keys.map { history.mails[$0] }
            return (.batch, zip(keys, mails).map { drawRow(.put, $0, mail: $1) })
        case 11...14: return (.batch, drawChanges(of: keys + [keys[0]], among: [.merge]))
        case 15...17 where history.told > 0: return (.optimistic, drawChanges(of: keys, among: []))
        case 18...20 where shape.hasOpenWrites:
            return (.open, drawChanges(of: keys, among: [.merge]))
        default: return (.transaction, drawChanges(of: keys, among: [.merge, .merge, .touch]))
        }
    }

    /// - Parameter kinds: the kinds of change that are drawn besides puts and deletes.
    private mutating func drawChanges(of keys: [String], among kinds: [RowChange.Kind])
        -> [RowChange]
    {
        keys.map { drawChange(generator.pick([.put, .put, .put, .delete] + kinds), $0) }
    }

    private mutating func drawChange(_ kind: RowChange.Kind, _ key: String) -> RowChange {
        var change = RowChange(kind, key)
        guard kind != .delete else { return change }
        if kind == .put, drawIsOdd() {
            change.value = generator.pick([7, .array([1])])
        } else if kind != .touch {
            change = drawRow(kind, key, mail: generator.chance(1, in: 2) ? drawMail() : nil)
        }
        if kind != .merge, generator.chance(1, in: 5) { change.seconds = 1 }
        return change
    }

    private mutating func drawIsOdd() -> Bool { shape.hasOddRows && generator.chance(1, in: 50) }

    mutating func drawRow(_ kind: RowChange.Kind, _ key: String, mail: String?) -> RowChange {
        var members: SimFields = [:]
        if generator.chance(5, in: 6) {
            members += ["n": drawIsOdd() ? "one" : .number(generator.pick(-2...4))]
        }
        // A patch keeps the city, so that only a request with a `mail` can be a duplicate.
        if kind != .merge, generator.chance(5, in: 6) {
            let long = SimJSON.text(String(repeating: "a", count: Limits.indexCellBytes + 1))
            let usual = Self.cities.map(SimJSON.text) + [.raw("null")]
            members += ["city": generator.pick(drawIsOdd() ? [5, long] : usual)]
        }
        if generator.chance(2, in: 3) {
            let count = drawIsOdd() ? Limits.indexedElements + 1 : generator.pick(0...3)
            members += ["tags": .array((0..<count).map { _ in generator.pick(Self.tags) })]
        }
        return row(kind, key, members, mail: mail)
    }

    mutating func row(_ kind: RowChange.Kind, _ key: String, _ members: SimFields, mail: String?)
        -> RowChange
    {
        var (change, members) = (RowChange(kind, key), members + ["mark": .number(takeMark())])
        if let mail { members += ["mail": .text(mail)] }
        (change.value, change.mail, change.mark) = (.object(members), mail, markCount)
        return change
    }
}
