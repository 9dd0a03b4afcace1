/// The number of a Raft group, which replicates one range of keys. It is never reused.
package struct GroupID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }
    package static func < (a: GroupID, b: GroupID) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}
