/// The version of everything in the versioned key space: a commit timestamp.
///
/// Milliseconds of group time in the upper 46 bits, a counter in the lower 18, as in TiKV. Clients
/// see it as a decimal string. Frozen: it is part of every stored key.
package import Base

package struct Timestamp: Hashable, Comparable, Sendable {
    package static let counterBits: UInt64 = 18

    package var rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The first timestamp of a millisecond.
    package init(_ wall: WallTime) {
        rawValue = min(wall.milliseconds, UInt64.max >> Self.counterBits) << Self.counterBits
    }

    /// The last timestamp of a millisecond: a version that contains every commit in it.
    package static func last(of wall: WallTime) -> Timestamp {
        Timestamp(rawValue: Timestamp(wall).rawValue + ((1 << counterBits) - 1))
    }

    package var wall: WallTime { WallTime(milliseconds: rawValue >> Self.counterBits) }

    package static let zero = Timestamp(rawValue: 0)
    /// Above every timestamp that is ever issued: a read at it finds the newest versions.
    package static let newest = Timestamp(rawValue: .max)

    package static func < (a: Timestamp, b: Timestamp) -> Bool { a.rawValue < b.rawValue }
}
