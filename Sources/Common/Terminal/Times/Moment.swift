/// A point in the history of the versioned keys, as `--at` and `--to` take it.
///
/// A number is read by its size, and one that fits no reading is refused. History: (1) a user gave
/// `--to $(date +%s)`, (2) it was taken for an age of 57 years, (3) no key existed at that time, so
/// the undo deleted all of them.
package import Base

package enum Moment: Hashable, Sendable {
    case version(UInt64)
    case age(seconds: Int64)
    case time(WallTime)

    /// A version is a time in milliseconds above a counter of this many bits. This is frozen.
    private static let counterBits: UInt64 = 18
    /// The smallest number of 18 digits, a version of 1982.
    private static let versionMin: UInt64 = 100_000_000_000_000_000

    /// - Parameter now: only distinguishes nanoseconds from versions after the year 2090, which
    ///   both have 19 digits.
    package init(_ given: String, now: WallTime) throws(TimeMistake) {
        // A version has quotes in JSON and in the ETag header.
        let words = given.filter { $0 != "\"" }.split(whereSeparator: \.isWhitespace)
        let text = words.joined(separator: " ")
        if text.isDigits {
            self = try Self.number(text, now: now)
        } else if text.lowercased() == "now" {
            self = .age(seconds: 0)
        } else if let span = Self.age(text) {
            guard let seconds = span.wholeSeconds else {
                throw TimeMistake(cause: "An age is a whole number of seconds.")
            }
            self = .age(seconds: seconds)
        } else if text.wholeMatch(of: /[0-9](\.[0-9]+)?[eE]\+?[0-9]+/) != nil {
            throw TimeMistake(
                cause: "It was rounded as a floating-point number. Keep versions as strings.")
        } else {
            self = .time(try TimeText.read(text))
        }
    }

    /// The time at which a version was issued.
    package static func time(ofVersion version: UInt64) -> WallTime {
        WallTime(milliseconds: version >> counterBits)
    }

    /// Reads `5m`, `-5m`, `now-5m` and `5 minutes ago`. The unit is required: `-1` may mean the
    /// previous version.
    private static func age(_ text: String) -> TimeSpan? {
        var span = text.trimmingPrefix(/now ?- ?|-/)
        if span.hasSuffix(" ago") { span = span.dropLast(" ago".count) }
        return span.isDigits ? nil : TimeSpan(String(span))
    }

    private static func number(_ text: String, now: WallTime) throws(TimeMistake) -> Moment {
        func distance(_ time: WallTime) -> UInt64 {
            max(time, now).milliseconds - min(time, now).milliseconds
        }
        let unix = TimeText.unixTime(text)
        if let number = UInt64(text), text.first != "0" || text == "0" {
            if number <= Limits.historySeconds.upperBound { return .age(seconds: Int64(number)) }
            let issued = time(ofVersion: number)
            if number >= versionMin, unix.map({ distance(issued) < distance($0) }) ?? true {
                return .version(number)
            }
        }
        if let unix { return .time(unix) }
        throw TimeMistake(
            cause: "A number of \(text.count) digits is neither a version, which has 18, nor a "
                + "Unix time, which has 10, 13, 16 or 19. Give an age with its unit, such as 5m, "
                + "or a time such as 2026-12-24T18:00:00Z.")
    }
}
