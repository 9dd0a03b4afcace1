/// The changes of a round that some watches get.
///
/// All selections of a round share its arrays, and the core of the watches picks their changes.
/// History with a copy for each: (1) 10,000 watches have different ranges that overlap, (2) a
/// commit writes 1,000 keys that are in all of them, (3) one step copies ten million changes.
package import Transactions

package struct ChangeSelection: Sendable {
    /// Whole commits in order. There is at least one.
    private let all: [Change]
    /// The indices of `all` in the order of their keys.
    private let byKey: [Int]
    /// The size of all changes of the round, which the selection keeps in memory.
    let heldBytes: Int
    /// The selected parts of `byKey`, which are disjoint.
    var spans: [Range<Int>]
    /// The watches have all their commits up to this version.
    var after: Timestamp

    /// Selects all changes.
    /// - Parameter byKey: may be empty if `spans` stays as it is.
    init(_ all: [Change], byKey: [Int] = []) {
        (self.all, self.byKey, spans) = (all, byKey, [all.indices])
        heldBytes = all.reduce(0) { $0 + $1.byteCount }
        after = all[0].position.version.predecessor
    }

    /// The number of changes that `changes` visits.
    var count: Int { spans.reduce(0) { $0 + $1.count } }

    /// Whole commits in order; empty if the watches have them all.
    package func changes() -> [Change] {
        let own = count == all.count ? all : spans.flatMap { byKey[$0] }.sorted().map { all[$0] }
        let rest = own.drop { $0.position.version <= after }
        return rest.count == own.count ? own : Array(rest)
    }
}
