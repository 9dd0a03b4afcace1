/// Dates and timestamps as RFC 3339 text in UTC, over PostgreSQL's whole range.
///
/// A date counts days and a timestamp microseconds from 2000-01-01. Years outside 0000 to 9999 have
/// a sign, as in ISO 8601. The calendar is computed in 400-year cycles that begin on 1 March.
internal import Base

enum Calendar {
    static let microsecondsPerDay: Int64 = 86_400_000_000
    /// The days from 0000-01-01 to 9999-12-31, whose text sorts like their values.
    static let fourDigitYears: ClosedRange<Int64> = -730_485...2_921_939
    /// The days from 0000-03-01 to 2000-01-01.
    private static let epoch: Int64 = 730_425

    static func text(days: Int64) -> Bytes {
        let (cycle, dayOfCycle) = floorDivide(days &+ epoch, by: 146_097)
        let yearOfCycle =
            (dayOfCycle - dayOfCycle / 1460 + dayOfCycle / 36_524 - dayOfCycle / 146_096) / 365
        let dayOfYear = dayOfCycle - (365 * yearOfCycle + yearOfCycle / 4 - yearOfCycle / 100)
        let fromMarch = (5 * dayOfYear + 2) / 153
        let month = fromMarch < 10 ? fromMarch + 3 : fromMarch - 9
        let year = cycle * 400 + yearOfCycle + (month <= 2 ? 1 : 0)
        var text: Bytes = year < 0 ? [ascii("-")] : year > 9999 ? [ascii("+")] : []
        text.append(year.magnitude, digits: 4)
        text.append(ascii("-"))
        text.append(month.magnitude, digits: 2)
        text.append(ascii("-"))
        text.append((dayOfYear - (153 * fromMarch + 2) / 5 + 1).magnitude, digits: 2)
        return text
    }

    static func text(microseconds: Int64, alwaysWithFraction: Bool) -> Bytes {
        let (days, rest) = floorDivide(microseconds, by: microsecondsPerDay)
        let (seconds, fraction) = rest.magnitude.quotientAndRemainder(dividingBy: 1_000_000)
        var text = text(days: days)
        for (separator, value) in zip(
            "T::".utf8, [seconds / 3600, seconds / 60 % 60, seconds % 60])
        {
            text.append(separator)
            text.append(value, digits: 2)
        }
        if alwaysWithFraction || fraction != 0 {
            text.append(ascii("."))
            text.append(fraction, digits: 6)
        }
        return text + [ascii("Z")]
    }

    static func days(_ date: ArraySlice<UInt8>) -> Int64? {
        guard (10...14).contains(date.count) else { return nil }
        let hasSign = date.first == ascii("-") || date.first == ascii("+")
        guard let magnitude = number(date.dropLast(6).dropFirst(hasSign ? 1 : 0)),
            let month = number(date.suffix(5).prefix(2)), let day = number(date.suffix(2))
        else { return nil }
        let year = (date.first == ascii("-") ? -magnitude : magnitude) - (month <= 2 ? 1 : 0)
        let (cycle, yearOfCycle) = floorDivide(year, by: 400)
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        let dayOfCycle = yearOfCycle * 365 + yearOfCycle / 4 - yearOfCycle / 100 + dayOfYear
        let days = cycle * 146_097 + dayOfCycle - epoch
        // A day such as 31 February, or a wrong separator, is written differently.
        return text(days: days).elementsEqual(date) ? days : nil
    }

    /// Accepts every offset from UTC. Refuses a time without one, or with less than microseconds.
    static func microseconds(_ text: Bytes) -> Int64? {
        guard let split = text.firstIndex(where: { "Tt ".utf8.contains($0) }),
            let days = days(text[..<split]),
            let seconds = seconds(text[(split + 1)...].prefix(8), fields: 3)
        else { return nil }
        var rest = text.dropFirst(split + 9)
        var fraction: Int64 = 0
        if rest.first == ascii(".") {
            let digits = rest.dropFirst().prefix(while: isDigit)
            guard let value = number(digits.prefix(6)),
                digits.dropFirst(6).allSatisfy({ $0 == ascii("0") })
            else { return nil }
            fraction = (min(digits.count, 6)..<6).reduce(value) { value, _ in value * 10 }
            rest = rest.dropFirst(1 + digits.count)
        }
        guard let offset = offsetSeconds(rest) else { return nil }
        let total =
            Int128(days) * Int128(microsecondsPerDay)
            + Int128((seconds - offset) * 1_000_000 + fraction)
        return Int64(exactly: total).flatMap { $0 == .min || $0 == .max ? nil : $0 }
    }

    static func floorDivide(_ value: Int64, by divisor: Int64) -> (Int64, Int64) {
        let (quotient, remainder) = value.quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }

    private static func offsetSeconds(_ text: ArraySlice<UInt8>) -> Int64? {
        if text == [ascii("Z")] || text == [ascii("z")] { return 0 }
        guard let seconds = seconds(text.dropFirst(), fields: 2) else { return nil }
        return text.first == ascii("+") ? seconds : text.first == ascii("-") ? -seconds : nil
    }

    /// Reads `HH:MM` or `HH:MM:SS`.
    private static func seconds(_ text: ArraySlice<UInt8>, fields: Int) -> Int64? {
        let parts = text.split(separator: ascii(":")).filter { $0.count == 2 }.compactMap(number)
        guard text.count == fields * 3 - 1, parts.count == fields, parts[0] < 24,
            parts.allSatisfy({ $0 < 60 })
        else { return nil }
        return zip(parts, [3600, 60, 1]).reduce(0) { $0 + $1.0 * $1.1 }
    }

    /// Reads a few digits.
    private static func number(_ digits: ArraySlice<UInt8>) -> Int64? {
        guard !digits.isEmpty, digits.allSatisfy(isDigit) else { return nil }
        return digits.reduce(0) { $0 * 10 + Int64($1 - 0x30) }
    }
}

extension Bytes {
    /// Appends a decimal number with leading zeros.
    mutating func append(_ value: UInt64, digits: Int) {
        let start = count
        appendDecimal(value)
        let missing = Swift.max(0, digits - (count - start))
        insert(contentsOf: repeatElement(ascii("0"), count: missing), at: start)
    }
}
