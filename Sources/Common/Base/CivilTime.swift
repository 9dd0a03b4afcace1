/// Dates and times of the proleptic Gregorian calendar, as the text of RFC 3339.
///
/// The calendar is computed in 400-year cycles that begin on 1 March. So the leap day is the last
/// day of its year and needs no special case. Pure targets cannot use Foundation's calendars.

package struct CivilDate: Hashable, Sendable {
    package var year: Int
    /// 1 to 12.
    package var month: Int
    /// 1 to 31.
    package var day: Int

    private static let daysPerCycle = 146_097
    /// From 0000-03-01 to 1970-01-01.
    private static let daysBeforeEpoch = 719_468

    package init(year: Int, month: Int, day: Int) {
        self.year = year
        self.month = month
        self.day = day
    }

    /// - Parameter days: since 1970-01-01.
    package init(days: Int) {
        let (cycle, dayOfCycle) = (days &+ Self.daysBeforeEpoch).floored(by: Self.daysPerCycle)
        // Day 1460 is the leap day that ends a fourth year, 36,524 the day after a century without
        // one, and 146,096 the leap day that ends the cycle.
        let yearOfCycle =
            (dayOfCycle - dayOfCycle / 1460 + dayOfCycle / 36_524 - dayOfCycle / 146_096) / 365
        let dayOfYear = dayOfCycle - (365 * yearOfCycle + yearOfCycle / 4 - yearOfCycle / 100)
        // From March on, five months always last 153 days.
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        month = (monthFromMarch + 2) % 12 + 1
        year = cycle * 400 + yearOfCycle + (month <= 2 ? 1 : 0)
        day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
    }

    package var days: Int {
        let (cycle, years) = (month <= 2 ? year - 1 : year).floored(by: 400)
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        let dayOfCycle = years * 365 + years / 4 - years / 100 + dayOfYear
        return cycle * Self.daysPerCycle + dayOfCycle - Self.daysBeforeEpoch
    }

    /// Reads `2026-01-02`.
    package init?(_ text: UnsafeRawBufferPointer, allowing forms: CivilTime.Forms = []) {
        var reader = TimeReader(text: text)
        guard let date = reader.date(forms), reader.isAtEnd else { return nil }
        self = date
    }

    /// Years outside 0000 to 9999 have a sign, as in ISO 8601.
    package func append(to text: inout Bytes) {
        if !(0...9999).contains(year) { text.append(UInt8(ascii: year < 0 ? "-" : "+")) }
        text.append(UInt64(year.magnitude), digits: 4)
        text.append(month, digits: 2, after: "-")
        text.append(day, digits: 2, after: "-")
    }
}

package struct CivilTime: Hashable, Sendable {
    /// What a reader accepts beside the strict form of RFC 3339.
    package struct Forms: OptionSet, Sendable {
        package let rawValue: UInt8
        package init(rawValue: UInt8) { self.rawValue = rawValue }

        /// A space in place of the `T`, as Python prints it.
        package static let space = Forms(rawValue: 1)
        /// `+0100` and `+01`, as strftime and PostgreSQL print them.
        package static let shortZone = Forms(rawValue: 2)
        /// Digits beyond microseconds are dropped. Otherwise they must be zeros.
        package static let anyFraction = Forms(rawValue: 4)
        package static let signedYear = Forms(rawValue: 8)
        /// The text has no zone, counts as UTC, and may end after the day or the minute.
        package static let local = Forms(rawValue: 16)
    }

    package static let microsecondsPerDay = 86_400_000_000

    /// Since 1970-01-01, in UTC.
    package let days: Int
    package let microsecondOfDay: Int

    package init(microseconds: Int, afterDays start: Int = 0) {
        let (days, rest) = microseconds.floored(by: Self.microsecondsPerDay)
        (self.days, microsecondOfDay) = (start + days, rest)
    }

    /// Reads `2026-01-02T03:04:05.678+01:00`.
    package init?(_ text: UnsafeRawBufferPointer, allowing forms: Forms = []) {
        var reader = TimeReader(text: text)
        guard let date = reader.date(forms), let time = reader.timeOfDay(forms),
            let offset = forms.contains(.local) ? 0 : reader.offsetMinutes(forms), reader.isAtEnd
        else { return nil }
        self.init(microseconds: time - offset * 60_000_000, afterDays: date.days)
    }

    /// Writes no zone, and six digits of a fraction or none.
    package func append(to text: inout Bytes, alwaysWithFraction: Bool = false) {
        let (seconds, fraction) = microsecondOfDay.quotientAndRemainder(dividingBy: 1_000_000)
        CivilDate(days: days).append(to: &text)
        text.append(seconds / 3_600, digits: 2, after: "T")
        text.append(seconds / 60 % 60, digits: 2, after: ":")
        text.append(seconds % 60, digits: 2, after: ":")
        if alwaysWithFraction || fraction != 0 { text.append(fraction, digits: 6, after: ".") }
    }
}

// Hot path: every date and time that a query uses.
private struct TimeReader {
    let text: UnsafeRawBufferPointer
    var offset = 0

    var isAtEnd: Bool { offset == text.count }

    private mutating func takes(_ character: Unicode.Scalar) -> Bool {
        guard offset < text.count, text[offset] == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    private mutating func number(_ count: Int, in valid: ClosedRange<Int>) -> Int? {
        guard offset + count <= text.count else { return nil }
        var number = 0
        for place in offset..<offset + count {
            let digit = text[place] &- UInt8(ascii: "0")
            guard digit < 10 else { return nil }
            number = number * 10 + Int(digit)
        }
        offset += count
        return valid.contains(number) ? number : nil
    }

    private mutating func sign() -> Int? { takes("+") ? 1 : takes("-") ? -1 : nil }

    mutating func date(_ forms: CivilTime.Forms) -> CivilDate? {
        let sign = forms.contains(.signedYear) ? sign() : nil
        guard var year = number(4, in: 0...9999) else { return nil }
        if let sign {
            // Each year has one spelling, of at most seven digits.
            while (1_000..<1_000_000).contains(year), let digit = number(1, in: 0...9) {
                year = year * 10 + digit
            }
            year *= sign
            if (0...9999).contains(year) { return nil }
        }
        guard takes("-"), let month = number(2, in: 1...12), takes("-"),
            let day = number(2, in: 1...31)
        else { return nil }
        let date = CivilDate(year: year, month: month, day: day)
        // A day such as 31 February results in another date.
        return day <= 28 || CivilDate(days: date.days) == date ? date : nil
    }

    /// - Returns: microseconds.
    mutating func timeOfDay(_ forms: CivilTime.Forms) -> Int? {
        if isAtEnd, forms.contains(.local) { return 0 }
        guard takes("T") || takes("t") || forms.contains(.space) && takes(" "),
            let hour = number(2, in: 0...23), takes(":"), let minute = number(2, in: 0...59)
        else { return nil }
        var time = (hour * 60 + minute) * 60_000_000
        if isAtEnd, forms.contains(.local) { return time }
        guard takes(":"), let second = number(2, in: 0...59) else { return nil }
        var unit = 1_000_000
        time += second * unit
        guard takes(".") else { return time }
        while let digit = number(1, in: 0...9) {
            unit /= 10
            guard unit > 0 || digit == 0 || forms.contains(.anyFraction) else { return nil }
            time += digit * unit
        }
        return unit < 1_000_000 ? time : nil
    }

    mutating func offsetMinutes(_ forms: CivilTime.Forms) -> Int? {
        if takes("Z") || takes("z") { return 0 }
        guard let sign = sign(), let hours = number(2, in: 0...23) else { return nil }
        if isAtEnd, forms.contains(.shortZone) { return sign * hours * 60 }
        guard takes(":") || forms.contains(.shortZone) else { return nil }
        return number(2, in: 0...59).map { sign * (hours * 60 + $0) }
    }
}

extension WallTime {
    /// The last time that RFC 3339 can express: 9999-12-31T23:59:59.999Z.
    private static let writableMax: UInt64 = 253_402_300_799_999

    /// The date in UTC.
    package var date: CivilDate { CivilDate(days: Int(milliseconds / 86_400_000)) }

    /// Such as `2026-11-22T17:43:15.123Z`; a time past the year 9999 is written as that year's end.
    package var rfc3339: Bytes {
        var text = Bytes()
        text.reserveCapacity(26)
        CivilTime(microseconds: Int(min(milliseconds, Self.writableMax)) * 1_000)
            .append(to: &text, alwaysWithFraction: true)
        text.removeLast(3)
        text.append(UInt8(ascii: "Z"))
        return text
    }

    /// A time without an offset is refused, because its zone is unknown.
    package init(rfc3339 text: Bytes) throws(DecodeError) {
        let forms: CivilTime.Forms = [.space, .shortZone, .anyFraction]
        guard let time = text.withUnsafeBytes({ CivilTime($0, allowing: forms) }), time.days >= 0
        else {
            let expected = "an existing time like 2026-12-24T18:00:00Z, from 1970 on"
            throw DecodeError(expected: expected, offset: 0)
        }
        self.init(milliseconds: UInt64(time.days * 86_400_000 + time.microsecondOfDay / 1_000))
    }
}

extension Int {
    /// The quotient, rounded down, and a remainder that is not negative.
    fileprivate func floored(by divisor: Int) -> (Int, Int) {
        let (quotient, rest) = quotientAndRemainder(dividingBy: divisor)
        return rest < 0 ? (quotient - 1, rest + divisor) : (quotient, rest)
    }
}

extension Bytes {
    /// Appends a decimal number with leading zeros.
    package mutating func append(_ value: UInt64, digits: Int) {
        var rest = value
        for _ in 1..<digits {
            rest /= 10
            if rest == 0 { append(UInt8(ascii: "0")) }
        }
        appendDecimal(value)
    }

    fileprivate mutating func append(_ value: Int, digits: Int, after separator: Unicode.Scalar) {
        append(UInt8(ascii: separator))
        append(UInt64(value), digits: digits)
    }
}
