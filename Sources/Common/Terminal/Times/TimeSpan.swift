/// A duration as users write it: `10s`, `500ms`, `1h30m`, `1.5h`, `5 minutes`, or seconds as a bare
/// number.
///
/// A text with two readings is refused: `5M` may be months, `1h30` has no second unit, and a bare
/// number of ten digits is a Unix time.

package struct TimeSpan: Hashable, Sendable {
    package let duration: Duration

    /// The smallest bare number that is a Unix time, in 2001, and not a duration of 31 years.
    package static let unixSecondsMin: Int64 = 1_000_000_000

    private static let units: [(milliseconds: Int64, names: [String])] = [
        (1, ["ms", "msec", "millisecond", "milliseconds"]),
        (1_000, ["s", "sec", "secs", "second", "seconds"]),
        (60_000, ["m", "min", "mins", "minute", "minutes"]),
        (3_600_000, ["h", "hr", "hrs", "hour", "hours"]),
        (86_400_000, ["d", "day", "days"]),
        (604_800_000, ["w", "week", "weeks"]),
    ]

    package init?(_ text: String) {
        if text.isDigits {
            guard let seconds = Int64(text), seconds < Self.unixSecondsMin else { return nil }
            duration = .seconds(seconds)
            return
        }
        // In the form of ISO 8601, M after the T means minutes.
        var rest = text.hasPrefix("PT") ? text.lowercased().dropFirst(2) : text[...]
        var total = Duration.zero
        var previousUnit = Int64.max
        repeat {
            let number = rest.prefix { $0.isDigit || $0 == "." }
            rest = rest.dropFirst(number.count).drop { $0 == " " }
            let name = rest.prefix(while: \.isLetter)
            rest = rest.dropFirst(name.count).drop { $0 == " " }
            let unit = Self.units.first { $0.names.contains(name.lowercased()) }?.milliseconds
            guard let unit, unit < previousUnit, name != "M",
                let milliseconds = Self.multiply(number, by: unit)
            else { return nil }
            total += .milliseconds(milliseconds)
            previousUnit = unit
        } while !rest.isEmpty
        duration = total
    }

    /// The duration in seconds; nil if it has a fraction.
    package var wholeSeconds: Int64? {
        duration.components.attoseconds == 0 ? duration.components.seconds : nil
    }

    /// Returns nil unless the product is a whole number that fits.
    private static func multiply(_ decimal: Substring, by unit: Int64) -> Int64? {
        let parts = decimal.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, parts.allSatisfy(\.isDigits), decimal.count <= 18,
            let digits = Int64(parts.joined())
        else { return nil }
        let scale = parts.dropFirst().joined().reduce(Int64(1)) { scale, _ in scale * 10 }
        let (product, hasOverflowed) = digits.multipliedReportingOverflow(by: unit)
        return hasOverflowed || product % scale != 0 ? nil : product / scale
    }
}

extension Character {
    var isDigit: Bool { isASCII && isNumber }
}

extension StringProtocol {
    /// Whether the text is a number without a sign or a fraction.
    package var isDigits: Bool { !isEmpty && allSatisfy(\.isDigit) }
}
