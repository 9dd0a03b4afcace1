/// Refuses a number that stands in the place of a version but is something else.
///
/// A version contains its time. Read as versions, Unix times in seconds, milliseconds or
/// microseconds and the versions of raw keys all lie in 1970, before every write. History: (1) a
/// client sends `date +%s` as the version of an undo, (2) no key existed at that version, (3) the
/// undo deletes its whole range.
package import Base
internal import Transactions

extension CommandRequest {
    /// The first version of 1971.
    private static let plausible = Timestamp(WallTime(milliseconds: 365 * 86_400_000))
    /// The Unix time of September 2001 in seconds: the first one with ten digits.
    private static let unixTime: UInt64 = 1_000_000_000

    /// A node whose clock was never set issues versions of 1970 itself, so it refuses none.
    // Hot path: every request for keys, as far as the guard.
    package func misreadVersion(at now: WallTime) -> Problem? {
        guard let transaction, case .versioned = answer.lane,
            now.milliseconds >= Self.unixTime * 1_000
        else { return nil }
        if case .version(let version) = transaction.asOf {
            // A read of a small version finds nothing, which is true and does no harm.
            let least = transaction.isUndo ? 1 : Self.unixTime
            if Self.isMisread(version, from: least) {
                return Self.problem(version, at: transaction.pointerToVersion)
            }
        }
        if let version = transaction.readSet?.version, Self.isMisread(version, from: Self.unixTime)
        {
            return Self.problem(version, at: Place.body.pointer(to: FieldName.readVersion.text))
        }
        if transaction.isUndo, case .undo(let undo)? = transaction.then.first,
            let until = undo.until,
            Self.isMisread(until, from: 1)
        {
            return Self.problem(until, at: Place.body.pointer(to: FieldName.until.text))
        }
        return nil
    }

    private static func isMisread(_ version: Timestamp, from least: UInt64) -> Bool {
        version.rawValue >= least && version < plausible
    }

    private static func problem(_ version: Timestamp, at pointer: String) -> Problem {
        .mistake(
            .invalidArgument, at: pointer,
            "As a version, \(version.rawValue) lies in 1970. It may be a Unix time, or the version "
                + "of a raw key. Nothing was done. GET /v1/version?time=2026-12-24T18:00:00Z "
                + "converts a time into a version.")
    }
}
