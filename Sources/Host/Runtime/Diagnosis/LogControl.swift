/// The log level and the threshold of slow requests, which all threads of a node share, and which
/// an operator can change for some time.
internal import Base
package import Logging
internal import Placement
internal import Synchronization

package final class LogControl: Sendable {
    private let flags: (level: Logger.Level, slowMilliseconds: UInt64)
    /// The byte of a `Logger.Level`, whose raw value is a string.
    private let levelByte: Atomic<UInt8>
    private let slow: Atomic<UInt64>

    package init(level: Logger.Level, slowMilliseconds: UInt64) {
        flags = (level, slowMilliseconds)
        levelByte = Atomic(unsafeBitCast(level, to: UInt8.self))
        slow = Atomic(slowMilliseconds * 1_000_000)
    }

    // Hot path: every request.
    var level: Logger.Level {
        unsafeBitCast(levelByte.load(ordering: .relaxed), to: Logger.Level.self)
    }

    var slowNanoseconds: UInt64 { slow.load(ordering: .relaxed) }

    func apply(_ change: LogChange) {
        let level = change.level.flatMap(Logger.Level.init(rawValue:)) ?? flags.level
        let milliseconds = change.slowMilliseconds ?? flags.slowMilliseconds
        levelByte.store(unsafeBitCast(level, to: UInt8.self), ordering: .relaxed)
        slow.store(milliseconds * 1_000_000, ordering: .relaxed)
    }
}
