/// The level of a program says which messages and records it understands.
///
/// A rolling upgrade starts only from the previous release, so a program knows two levels. What the
/// later one has added waits for the cluster's `Upgrade`.
package struct ProgramLevel: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Frozen: it is a field of both greetings (`peers.proto`).
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }

    /// The level of version 0.6.0. A store with a lower one is refused.
    package static let oldest = ProgramLevel(12)
    /// The level of this program. It adds the step `remove_elements` of patches, merges in place,
    /// locks with values, and notices.
    package static let current = ProgramLevel(13)

    package static func < (a: ProgramLevel, b: ProgramLevel) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}
