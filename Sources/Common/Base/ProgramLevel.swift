/// The level of a program says which messages and records it understands.

package struct ProgramLevel: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Frozen: it is a field of both greetings (`peers.proto`).
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }

    /// The first released program. Its greetings have no level.
    package static let first = ProgramLevel(0)
    /// Added counters, versioned keys with their transactions, and splits.
    package static let regions = ProgramLevel(4)
    /// Added placement, the change feed, tokens, restores, queries, and comparisons of numbers.
    package static let services = ProgramLevel(7)
    /// Added the survey of health, the lineages of stores, the order to split, and
    /// `QueryStep.isBeyondFirstRelease`.
    package static let health = ProgramLevel(8)
    /// Added patches, inserts, sorted queries, reserved ranges, the handover of key locks between
    /// leaders, and the broken links that each store reports.
    package static let patches = ProgramLevel(9)
    /// Added the shortcuts between zones, lock modes, inquiries, quotas and archives.
    package static let zones = ProgramLevel(10)

    /// The level of this program. A release has one level, however much it adds.
    package static let current = zones

    package static func < (a: ProgramLevel, b: ProgramLevel) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}
