/// The locks that a SQL transaction has asked the cluster for, in their order. A key is noted
/// before it is requested, because a cancelled request may still have got it.
package import Base

/// The modes of the cluster's locks, from the weakest. Locks.c uses the numbers.
package enum LockStrength: Int32, CaseIterable, Comparable, Sendable {
    case exists, shared, update, exclusive

    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }

    var name: String {
        switch self {
        case .exists: "exists"
        case .shared: "shared"
        case .update: "update"
        case .exclusive: "exclusive"
        }
    }
}

package struct LockName: Hashable, Sendable {
    package var key: Key
    package var strength: LockStrength
}

struct HeldLocks {
    /// A key, and its mode before a request; nil if it had no lock.
    typealias Former = (key: Key, strength: LockStrength?)

    /// Grows with each request, so that later locks can be told from earlier ones.
    private(set) var lastNumber = 0
    /// The versions that the locks protect; 0 for a key without a value.
    private(set) var versions: [Key: UInt64] = [:]
    /// Keys whose lock was requested again without a result. The cluster may have read a newer
    /// version than the one in `versions`.
    private var unsettled: Set<Key> = []
    private var strengths: [Key: LockStrength] = [:]
    private var log: [(former: Former, number: Int)] = []

    var count: Int { strengths.count }

    func contains(_ key: Key, _ strength: LockStrength = .exists) -> Bool {
        strengths[key].map { $0 >= strength } ?? false
    }

    mutating func note(_ keys: [Key], as strength: LockStrength) {
        lastNumber += 1
        if !versions.isEmpty {
            unsettled.formUnion(keys.lazy.filter { [versions] in versions[$0] != nil })
        }
        for key in keys where !contains(key, strength) {
            log.append(((key, strengths.updateValue(strength, forKey: key)), lastNumber))
        }
    }

    mutating func note(_ row: StoredRow?, at key: Key) {
        if contains(key, .shared) { versions[key] = row?.version ?? 0 }
        unsettled.remove(key)
    }

    /// Whether the commit of the open transaction checks this anyway, even if the lock gets lost.
    func imply(_ comparison: Comparison) -> Bool {
        let expected: UInt64
        switch comparison.expectation {
        case .absent: expected = 0
        case .version(let version): expected = version
        case .present, .value: return false
        }
        return versions[comparison.key] == expected && !unsettled.contains(comparison.key)
    }

    /// The keys that were locked or strengthened after a number, as they were then.
    func changes(after number: Int, among keys: Set<Key>?) -> [Former] {
        var seen = Set<Key>()
        return log[start(after: number)...].map(\.former).filter {
            keys?.contains($0.key) != false && seen.insert($0.key).inserted
        }
    }

    mutating func revert(after number: Int, among keys: Set<Key>? = nil) {
        for (key, strength) in changes(after: number, among: keys) {
            strengths[key] = strength
            if !contains(key, .shared) { versions[key] = nil }
        }
        let start = start(after: number)
        log.replaceSubrange(
            start..., with: log[start...].filter { keys?.contains($0.former.key) == false })
    }

    mutating func removeAll() { (versions, unsettled, strengths, log) = ([:], [], [:], []) }

    private func start(after number: Int) -> Int { log.partitionPoint { $0.number <= number } }
}
