/// The prefixes under which a shard stores no values. It judges what a write has decided, so a
/// replay, or a branch that only deletes, passes.
///
/// It is absent while no quota is exceeded, so that other writes only test a pointer.
package import Base
package import Commands
package import Placement
internal import Raw
package import Replication
internal import Storage
internal import Transactions

package struct ExceededQuotas: Sendable {
    /// The bytes of SQL's own records that a shard still stores for an exceeded quota. They suffice
    /// to drop about a thousand tables. History without them: (1) a migration exceeds the quota,
    /// (2) it cannot put back the guards of its table, (3) no row of it can be deleted.
    private static let reserveBytes = 8 << 20

    /// Sorted by prefix, without those that lie within another.
    private let raw: [Quota]
    private let versioned: [Quota]
    /// The bytes that each quota, by its name, has taken of `reserveBytes` since it was exceeded.
    private var spent: [String: Int] = [:]

    package init?(_ quotas: [Quota], after previous: ExceededQuotas? = nil) {
        guard !quotas.isEmpty else { return nil }
        let sorted = quotas.sorted { ($0.prefix, $0.name) < ($1.prefix, $1.name) }
        func outermost(in space: KeySpace) -> [Quota] {
            sorted.filter { $0.space == space }.reduce(into: []) { kept, quota in
                if kept.last?.covers(quota.prefix) != true { kept.append(quota) }
            }
        }
        raw = outermost(in: .raw)
        versioned = outermost(in: .versioned)
        for quota in versioned { spent[quota.name] = previous?.spent[quota.name] }
    }

    private func name(covering key: Key, in space: KeySpace) -> String? {
        let quotas = space == .raw ? raw : versioned
        let place = quotas.partitionPoint { $0.prefix <= key }
        return place > 0 && quotas[place - 1].covers(key) ? quotas[place - 1].name : nil
    }

    package func refusal(toStore key: Key, in space: KeySpace) -> Refusal? {
        name(covering: key, in: space).map { .quotaExceeded($0) }
    }

    /// Judges the versioned values of one write, which uses the reserve only if all of them pass.
    private mutating func refusal(among values: ((Key, Int) -> Refusal?) -> Refusal?) -> Refusal? {
        var after = spent
        let refusal = values { key, valueBytes in
            guard let name = name(covering: key, in: .versioned) else { return nil }
            let total = after[name, default: 0] + key.bytes.count + valueBytes
            guard key.isRecordOfSQL, total <= Self.reserveBytes else { return .quotaExceeded(name) }
            after[name] = total
            return nil
        }
        if refusal == nil { spent = after }
        return refusal
    }

    package func refusal(toFill keys: KeyRange, in space: KeySpace) -> Refusal? {
        let found = (space == .raw ? raw : versioned).first {
            KeyRange(prefix: $0.prefix).overlaps(keys)
        }
        return found.map { .quotaExceeded($0.name) }
    }

    func refusal(of command: RawCommand) -> Refusal? {
        command.freesSpace ? nil : command.writtenKey.flatMap { refusal(toStore: $0, in: .raw) }
    }

    mutating func refusal(of writes: PendingWrites) -> Refusal? {
        versioned.isEmpty ? nil : refusal(among: { writes.firstOfStoredKeys($0) })
    }

    /// Only the first prewrite of a part is refused. History that this prevents: (1) the intents of
    /// a transaction exceed the quota, (2) its commit is refused, (3) its locks block all readers.
    mutating func refusal(of step: CommitStep, _ decision: StepDecision) -> Refusal? {
        let isFirst = if case .prewrite(let part) = step { part.revisedAt == nil } else { false }
        guard !versioned.isEmpty, isFirst else { return nil }
        return refusal(among: { decision.firstOfStoredKeys($0) })
    }

    func refusal(ofRawBlock batch: WriteBatch) -> Refusal? {
        for operation in batch.operations where operation.kind == .put {
            let (space, key) = KeySpace.position(of: Key(Bytes(batch.arena[operation.key])))
            if let refusal = refusal(toStore: key, in: space) { return refusal }
        }
        return nil
    }
}

extension Quota {
    func covers(_ key: Key) -> Bool { key.bytes.starts(with: prefix.bytes) }
}

extension Key {
    /// The folders of a schema that the PostgreSQL extension writes to lock, empty or drop a table.
    private static let foldersOfSQL = ["/.guards/", "/.tables/", "/.prefixes/", "/.migrations/"]

    fileprivate var isRecordOfSQL: Bool {
        let afterSchema = bytes.drop { $0 != UInt8(ascii: "/") }
        return Self.foldersOfSQL.contains { afterSchema.starts(with: $0.utf8) }
    }
}
