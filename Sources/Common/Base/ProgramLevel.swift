/// The level of a program says which messages and records it understands.

package struct ProgramLevel: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Frozen: it is a field of both greetings (`peers.proto`).
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }

    // Releases are counted, because some share a version number.

    /// Version 0.1.0 at commit c7db56b. Its greetings have no level.
    package static let release1 = ProgramLevel(0)
    /// Version 0.1.0 at commit 129edd2 added counters, versioned keys with their transactions, and
    /// splits.
    package static let release2 = ProgramLevel(4)
    /// Version 0.2.0 added placement, the change feed, tokens, restores, queries, and comparisons
    /// of numbers.
    package static let release3 = ProgramLevel(7)
    /// Version 0.3.0 at commit 3e641a95 added open transactions, the survey of health, the lineages
    /// of stores, the order to split, and paths in queries.
    package static let release4 = ProgramLevel(8)
    /// Version 0.3.0 at commit f188d068 added patches, inserts, sorted queries, reserved ranges,
    /// the handover of key locks between leaders, and the broken links that each store reports.
    package static let release5 = ProgramLevel(9)
    /// Version 0.4.0 added the shortcuts between zones, lock modes, inquiries, quotas and archives.
    package static let release6 = ProgramLevel(10)
    /// Version 0.5.0 added indexes, sorted pages, tokens for JWTs and joined primaries.
    package static let release7 = ProgramLevel(11)
    /// Version 0.6.0.
    package static let release8 = ProgramLevel(12)
    /// Version 0.7.0 added the step `remove_elements` of patches.
    package static let release9 = ProgramLevel(13)

    /// The level of this program. A release has one level, however much it adds.
    package static let current = release9

    package static func < (a: ProgramLevel, b: ProgramLevel) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}
