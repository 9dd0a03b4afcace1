/// Cuts a large transaction into parts, and combines their results.
///
/// A part is an interval of keys with all comparisons and operations in it, in their order.
/// Operations on different keys do not affect each other, so the parts can run independently. A
/// range is cut only at the borders of regions, where a part always ends.
///
/// A request with an `Idempotency-Key` has a first part that locks only its name. History that this
/// prevents: (1) a payment commits at its primary part, and the coordinator dies, (2) the client
/// repeats it, and no outcome is recorded yet, (3) both payments take effect.
///
/// The name can instead *join* a part of its region, which then becomes the first. That saves a
/// lock, a verdict and two steps, but the parts no longer ascend.
package import Base

package struct CommitPlan: Sendable {
    package enum Branch: Hashable, Sendable {
        case then, otherwise
    }

    /// The lists of a transaction.
    private enum List: Comparable, Sendable {
        case comparisons, then, otherwise, readKeys, readRanges, locks
        /// The prefixes of inserts. They are not locked, but the alias may belong to one.
        case prefixes
    }

    /// An element of one of those lists.
    private struct Item: Sendable {
        var list: List
        var index: Int
        var range: KeyRange
        var valueBytes = 0
    }

    private var transaction: Transaction
    /// The items of each part, in the order of the transaction.
    private var parts: [[Item]]
    private let alias: TransactionIdentity?
    /// The place in `parts` that the name can join.
    private let home: Int?
    /// While the name has joined a part: the place of that part, and its previous anchor.
    private var joined: (place: Int, anchor: Key)?
    /// The anchor of the name, then the least key of each other part in ascending order.
    package private(set) var anchors: [Key]
    /// The size of all keys and values.
    package let byteCount: Int
    /// Whether the transaction spans regions, and all its parts may be sent at once.
    package let isSmall: Bool

    /// Whether the ranges cross more borders than one transaction may. Such a plan has no parts.
    package let isTooLarge: Bool

    package var identity: TransactionIdentity? { transaction.identity }
    package var isOptimistic: Bool {
        transaction.readSet != nil || transaction.hold?.purpose == .commit
    }
    package var isUndo: Bool { transaction.isUndo }
    package var undo: Transaction.Undo? {
        if case .undo(let undo)? = transaction.then.first { undo } else { nil }
    }
    /// The pieces of an undo, in ascending order. Each is a part.
    package var undone: [KeyRange] { parts.compactMap(\.first?.range) }
    /// The keys of a joint transaction, in the order of its batch.
    package var jointKeys: [Key]? { transaction.isJoint ? transaction.then.compactMap(\.key) : nil }
    package var hasOtherBranch: Bool { !transaction.otherwise.isEmpty }
    package var hasAlias: Bool { alias != nil }
    package var isJoined: Bool { joined != nil }
    /// Whether the name has joined the part with the highest keys.
    package var isPrimaryHighest: Bool { joined?.place == parts.count - 1 }

    /// The `PartResults` of a recorded outcome cannot join the pieces of an operation that crosses
    /// a border.
    package var allowsAsyncCommit: Bool {
        guard isSmall, identity != nil else { return isSmall }
        return anchors.indices.reduce(0) { $0 + items(.then, $1).count } == transaction.then.count
    }

    /// See `Prewrite.positions`.
    package func positions(ofPart part: Int) -> [UInt64]? {
        identity.map { $0.isOpen ? [] : items(.then, part).map { UInt64($0.index) } }
    }

    /// Returns nil for a transaction that commits in one phase.
    /// - Parameters:
    ///   - borders: Ascending; the first keys of the regions inside the transaction's extent.
    ///   - needsLocks: Two phases are needed even for a single part.
    ///   - piece: What the first region has of `rangeBeyondRegion`. Without it there is no plan.
    // Hot path: every transaction, as far as the first guard.
    package init?(
        _ transaction: Transaction, limits: CommitLimits, borders: [Key] = [],
        needsLocks: Bool = false, piece: KeyRange? = nil
    ) {
        guard
            !borders.isEmpty || needsLocks
                || Self.mayExceed(limits, transaction) && !limits.fitsOneEntry(transaction),
            transaction.isWrite, let items = Self.items(of: transaction, piece), !items.isEmpty
        else { return nil }
        isTooLarge = Self.crossTooMany(borders, items)
        let regions = isTooLarge ? [] : Self.divide(items, at: borders)
        let parts = regions.flatMap { Self.cut($0, limits) }
        // With borders and a single part, the record of the outcome is in another region.
        guard parts.count > 1 || needsLocks || !borders.isEmpty else { return nil }
        self.transaction = transaction
        alias = transaction.alias
        byteCount = items.reduce(0) { $0 + $1.range.start.bytes.count + $1.valueBytes }
        isSmall =
            (regions.count > 1 || !borders.isEmpty && transaction.identity != nil)
            && parts.count <= Limits.partsPerAsyncCommit
            && items.count <= Limits.keysPerAsyncCommit && byteCount <= Limits.bytesPerAsyncCommit
        let named = transaction.identity.map { [$0.anchor] } ?? []
        self.parts =
            named.map { _ in [] }
            + parts.map { $0.sorted { ($0.list, $0.index) < ($1.list, $1.index) } }
        anchors = named + parts.map { $0[0].range.start }
        let place = isSmall ? Self.home(ofNameOf: transaction, among: parts, borders) : nil
        // A lock has only one name, and the lock of the least key already has the alias.
        home = alias != nil && place == 0 ? nil : place.map { $0 + 1 }
    }

    /// Makes a part in the region of the name the primary, if there is one. Only for a plan that
    /// allows an async commit, because `outcome` needs the pieces of an operation in key order.
    package mutating func joinName() {
        if joined == nil, let home { joined = (home, anchors.remove(at: home)) }
    }

    /// Gives the name its own part again.
    package mutating func separateName() {
        if let (place, anchor) = joined.take() { anchors.insert(anchor, at: place) }
    }

    /// Replaces the pieces of an undo. The first one must keep its start.
    /// - Parameter version: the state to restore, because each leader would convert a time anew.
    package mutating func undo(_ pieces: [KeyRange], to version: Timestamp) {
        transaction.asOf = .version(version)
        let named = identity == nil ? 0 : 1
        parts = parts.prefix(named) + pieces.map { [Item(list: .then, index: 0, range: $0)] }
        anchors = anchors.prefix(named) + pieces.map(\.start)
    }

    /// What the prewrite of a part carries out.
    package func work(ofPart part: Int, _ branch: Branch) -> Transaction {
        guard !items(of: part).isEmpty else { return Transaction(then: [], identity: identity) }
        let operations = branch == .then ? transaction.then : transaction.otherwise
        var work = Transaction(
            comparisons: items(.comparisons, part).map {
                transaction.comparisons[$0.index].restricted(to: $0.range)
            },
            then: items(branch == .then ? .then : .otherwise, part).map {
                operations[$0.index].restricted(to: $0.range)
            },
            readSet: transaction.readSet.map { all in
                Transaction.ReadSet(
                    version: all.version, keys: indices(.readKeys, part).map { all.keys[$0] },
                    ranges: items(.readRanges, part).map(\.range))
            },
            // The part after the name begins at the least key.
            identity: part == 0 ? identity : part == 1 ? alias : nil)
        if isUndo { work.asOf = transaction.asOf }
        if let all = transaction.hold {
            work.hold = KeyHold(
                all.purpose, indices(.locks, part).map { all.keys[$0] }, by: all.holder)
        }
        return work
    }

    /// A few ranges with all keys that a branch may write.
    package func writtenRanges(_ branch: Branch) -> [KeyRange] {
        let (list, operations): (List, _) =
            branch == .then ? (.then, transaction.then) : (.otherwise, transaction.otherwise)
        let hulls = parts.compactMap { part in
            part.reduce(nil) { (hull: KeyRange?, item) in
                item.list == list && operations[item.index].isWrite
                    ? item.range.hull(with: hull) : hull
            }
        }
        return NamedRanges.covering(hulls, limit: Limits.rangesPerCommit)
    }

    /// The first comparison of the transaction that does not hold.
    package func mismatch(in prepared: [PreparedPart]) -> TransactionOutcome.Mismatch? {
        prepared.enumerated().compactMap { part, found in
            found.outcome.mismatch.map {
                TransactionOutcome.Mismatch(
                    index: indices(.comparisons, part)[$0.index], actual: $0.actual)
            }
        }.min { $0.index < $1.index }
    }

    /// The outcome of a transaction whose parts have all carried out their operations.
    package func outcome(
        of prepared: [PreparedPart], _ branch: Branch, at version: Timestamp
    ) -> TransactionOutcome {
        if identity?.isOpen == true {
            return TransactionOutcome(
                version: version, mismatch: mismatch(in: prepared), results: [])
        }
        let operations = branch == .then ? transaction.then : transaction.otherwise
        var pieces = [[OperationResult]](repeating: [], count: operations.count)
        for (part, found) in prepared.enumerated() {
            let places = indices(branch == .then ? .then : .otherwise, part)
            for (place, result) in zip(places, found.outcome.results) {
                pieces[place].append(result)
            }
        }
        var results = zip(operations, pieces).map { operation, pieces -> OperationResult in
            if let undo { return .undone(UndoResult(of: pieces, in: undo.range, first: undone[0])) }
            guard pieces.count > 1 else { return pieces[0] }
            var joined = JoinedResult(operation)
            for piece in operation.isReverseScan ? pieces.reversed() : pieces { joined.add(piece) }
            return joined.result
        }
        for place in results.indices { results[place].settleOwn(at: version) }
        return TransactionOutcome(
            version: version, mismatch: mismatch(in: prepared), results: results)
    }

    private func indices(_ list: List, _ part: Int) -> [Int] {
        items(list, part).map(\.index)
    }

    private func items(_ list: List, _ part: Int) -> ArraySlice<Item> {
        let all = items(of: part)
        return all[all.partitionPoint { $0.list < list }..<all.partitionPoint { $0.list <= list }]
    }

    private func items(of part: Int) -> [Item] {
        guard let place = joined?.place else { return parts[part] }
        return parts[part == 0 ? place : part < place ? part : part + 1]
    }

    // MARK: Cutting

    /// The part at the anchor of the name, or the next one in that region.
    private static func home(
        ofNameOf transaction: Transaction, among parts: [[Item]], _ borders: [Key]
    ) -> Int? {
        guard parts.count > 1, let anchor = transaction.identity?.anchor else { return nil }
        let region = borders.partitionPoint { $0 <= anchor }
        func isAtHome(_ key: Key) -> Bool { borders.partitionPoint { $0 <= key } == region }
        // Work with a name extends to the prefixes of its inserts, so no region would accept it.
        for case .insert(let insert) in transaction.then {
            if isAtHome(insert.key), !isAtHome(insert.prefix) { return nil }
        }
        let next = parts.partitionPoint { $0[0].range.start <= anchor }
        return (next - 1...next).first {
            parts.indices.contains($0) && isAtHome(parts[$0][0].range.start)
        }
    }

    private static func mayExceed(_ limits: CommitLimits, _ transaction: Transaction) -> Bool {
        let count =
            transaction.comparisons.count + transaction.then.count + transaction.otherwise.count
            + (transaction.readSet.map { $0.keys.count + $0.ranges.count } ?? 0)
            + (transaction.hold?.keys.count ?? 0)
        guard count > 1, count <= limits.keys else { return count > 1 }
        guard count * Limits.keyBytes + transaction.valueBytes > limits.bytes else { return false }
        let named = transaction.footprint
        let rangeBytes = (count - named.keys.count) * Limits.keyBytes
        return named.keys.reduce(transaction.valueBytes + rangeBytes) { $0 + $1.bytes.count }
            > limits.bytes
    }

    /// Returns nil if an operation needs a transaction of its own.
    private static func items(of transaction: Transaction, _ piece: KeyRange?) -> [Item]? {
        if let piece { return [Item(list: .then, index: 0, range: piece)] }
        var leastPrefix: Key?
        var items: [Item] = []
        func add(_ list: List, _ index: Int, _ key: Key, valueBytes: Int = 0) {
            add(list, index, KeyRange(only: key), valueBytes: valueBytes)
        }
        func add(_ list: List, _ index: Int, _ range: KeyRange, valueBytes: Int = 0) {
            items.append(Item(list: list, index: index, range: range, valueBytes: valueBytes))
        }
        for (index, one) in transaction.comparisons.enumerated() {
            add(.comparisons, index, one.extent)
        }
        for (list, branch) in [(List.then, transaction.then), (.otherwise, transaction.otherwise)] {
            for (index, operation) in branch.enumerated() {
                let traits = operation.traits
                guard traits.scope == .everywhere || traits.scope == .oneRequest else { return nil }
                switch traits.target {
                case .key(let key): add(list, index, key, valueBytes: traits.valueBytes)
                case .newKey(let key, let prefix):
                    add(list, index, key, valueBytes: traits.valueBytes)
                    leastPrefix = min(leastPrefix ?? prefix, prefix)
                case .range(let range): add(list, index, range, valueBytes: traits.valueBytes)
                case .firstRegion, .settings, .records: return nil
                }
            }
        }
        if let leastPrefix, leastPrefix == transaction.alias?.anchor {
            add(.prefixes, 0, leastPrefix)
        }
        if let readSet = transaction.readSet {
            for (index, key) in readSet.keys.enumerated() { add(.readKeys, index, key) }
            for (index, range) in readSet.ranges.enumerated() { add(.readRanges, index, range) }
        }
        for (index, lock) in (transaction.hold?.keys ?? []).enumerated() {
            add(.locks, index, lock.key)
        }
        return items
    }

    /// Each crossing makes two more bounds, so ranges × regions would need gigabytes.
    private static func crossTooMany(_ borders: [Key], _ items: [Item]) -> Bool {
        guard !borders.isEmpty else { return false }
        var sizes = [0]
        for border in borders { sizes.append(sizes[sizes.count - 1] + border.bytes.count) }
        var (count, byteCount) = (0, 0)
        for item in items {
            let first = borders.partitionPoint { $0 <= item.range.start }
            let end = item.range.end.map { end in borders.partitionPoint { $0 < end } }
            let crossed = first..<max(first, end ?? borders.count)
            count += crossed.count
            byteCount += sizes[crossed.upperBound] - sizes[first]
        }
        return count > Limits.bordersPerCommit || byteCount > Limits.borderBytesPerCommit
    }

    /// The items of each region that has any.
    private static func divide(_ items: [Item], at borders: [Key]) -> [[Item]] {
        guard !borders.isEmpty else { return [items] }
        var regions: [Int: [Item]] = [:]
        for var item in items {
            var region = borders.partitionPoint { $0 <= item.range.start }
            while region < borders.count, item.range.contains(borders[region]) {
                var piece = item
                piece.range.end = borders[region]
                regions[region, default: []].append(piece)
                item.range.start = borders[region]
                region += 1
            }
            regions[region, default: []].append(item)
        }
        return regions.sorted { $0.key < $1.key }.map(\.value)
    }

    private static func cut(_ items: [Item], _ limits: CommitLimits) -> [[Item]] {
        var parts: [[Item]] = [[]]
        var (keys, bytes) = (0, 0)
        // The end of all items so far; nil is the end of the key space.
        var end: Key? = .least
        for item in items.sorted(by: { $0.range.start < $1.range.start }) {
            let size = item.range.start.bytes.count + item.valueBytes
            if let end, item.range.start >= end {
                if keys > 0, keys >= limits.keys || bytes + size > limits.bytes {
                    parts.append([])
                    (keys, bytes) = (0, 0)
                }
                keys += 1
            }
            bytes += size
            parts[parts.count - 1].append(item)
            end = end.flatMap { known in item.range.end.map { max(known, $0) } }
        }
        return parts
    }
}
