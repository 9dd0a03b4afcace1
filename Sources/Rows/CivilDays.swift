/// Dates and RFC 3339 times of the years 1 to 9999, as days and microseconds since 1970.
///
/// `WallTime` does not serve here: it has milliseconds, and no times before 1970. The arithmetic
/// counts years from March, so that a leap day is the last day of its year.
internal import Base

enum CivilDays {
    private static let dateCount = "2026-01-02".utf8.count
    private static let secondsEnd = "2026-01-02T03:04:05".utf8.count
    private static let offsetCount = "+01:00".utf8.count
    private static let microsecondsPerDay = 86_400_000_000
    private static let daysPer400Years = 146_097
    /// From 0000-03-01 to 1970-01-01.
    private static let daysBeforeEpoch = 719_468
    /// From 0001-01-01 to 9999-12-31.
    private static let validDays = -719_162...2_932_896

    /// Reads `2026-01-02`.
    static func days(of text: UnsafeRawBufferPointer) -> Int? {
        guard text.count == dateCount, text[4] == UInt8(ascii: "-"), text[7] == UInt8(ascii: "-"),
            let year = number(text, 0..<4, in: 1...9999),
            let month = number(text, 5..<7, in: 1...12),
            let day = number(text, 8..<10, in: 1...dayCount(of: month, in: year))
        else { return nil }
        let years = month > 2 ? year : year - 1
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        return years * 365 + years / 4 - years / 100 + years / 400 + dayOfYear - daysBeforeEpoch
    }

    /// Reads `2026-01-02T03:04:05.678+01:00`. Digits beyond microseconds must be zeros.
    static func microseconds(of text: UnsafeRawBufferPointer) -> Int? {
        guard text.count > secondsEnd, text[dateCount] | 0x20 == UInt8(ascii: "t"),
            text[13] == UInt8(ascii: ":"), text[16] == UInt8(ascii: ":"),
            let days = days(of: UnsafeRawBufferPointer(rebasing: text[..<dateCount])),
            let hour = number(text, 11..<13, in: 0...23),
            let minute = number(text, 14..<16, in: 0...59),
            let second = number(text, 17..<19, in: 0...59)
        else { return nil }
        var (index, fraction) = (secondsEnd, 0)
        if text[index] == UInt8(ascii: ".") {
            var unit = 100_000
            index += 1
            while index < text.count, let digit = number(text, index..<index + 1, in: 0...9) {
                guard unit > 0 || digit == 0 else { return nil }
                fraction += digit * unit
                unit /= 10
                index += 1
            }
            guard index > secondsEnd + 1 else { return nil }
        }
        guard let offset = offsetMinutes(UnsafeRawBufferPointer(rebasing: text[index...])) else {
            return nil
        }
        let seconds = (hour * 60 + minute - offset) * 60 + second
        let time = days * microsecondsPerDay + seconds * 1_000_000 + fraction
        return validDays.contains(split(time).days) ? time : nil
    }

    /// Reads `2026-01-02 03:04:05.678` as if it were in UTC. It may have a `T` for the space, and
    /// end after the day or the minute.
    static func microseconds(ofLocal text: UnsafeRawBufferPointer) -> Int? {
        guard text.count > dateCount else { return days(of: text).map { $0 * microsecondsPerDay } }
        return withUnsafeTemporaryAllocation(byteCount: text.count + 4, alignment: 1) { full in
            let ending = (text.count < secondsEnd ? ":00Z" : "Z").utf8
            full.copyMemory(from: text)
            for (index, byte) in zip(text.count..., ending) { full[index] = byte }
            if full[dateCount] == UInt8(ascii: " ") { full[dateCount] = UInt8(ascii: "T") }
            return microseconds(of: .init(rebasing: full[..<(text.count + ending.count)]))
        }
    }

    private static func offsetMinutes(_ zone: UnsafeRawBufferPointer) -> Int? {
        if zone.count == 1 { return zone[0] | 0x20 == UInt8(ascii: "z") ? 0 : nil }
        guard zone.count == offsetCount, zone[3] == UInt8(ascii: ":"),
            zone[0] == UInt8(ascii: "+") || zone[0] == UInt8(ascii: "-"),
            let hours = number(zone, 1..<3, in: 0...23),
            let minutes = number(zone, 4..<6, in: 0...59)
        else { return nil }
        return (hours * 60 + minutes) * (zone[0] == UInt8(ascii: "+") ? 1 : -1)
    }

    private static func dayCount(of month: Int, in year: Int) -> Int {
        switch month {
        case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }

    private static func number(
        _ text: UnsafeRawBufferPointer, _ places: Range<Int>, in valid: ClosedRange<Int>
    ) -> Int? {
        var number = 0
        for place in places {
            let digit = text[place] &- UInt8(ascii: "0")
            guard digit < 10 else { return nil }
            number = number * 10 + Int(digit)
        }
        return valid.contains(number) ? number : nil
    }

    private static func split(_ time: Int) -> (days: Int, microseconds: Int) {
        let (days, rest) = time.quotientAndRemainder(dividingBy: microsecondsPerDay)
        return rest < 0 ? (days - 1, rest + microsecondsPerDay) : (days, rest)
    }

    // MARK: Writing

    static func append(days: Int, to bytes: inout Bytes) {
        let (era, day) = (days + daysBeforeEpoch).quotientAndRemainder(dividingBy: daysPer400Years)
        let year = (day - day / 1_460 + day / 36_524 - day / (daysPer400Years - 1)) / 365
        let dayOfYear = day - (365 * year + year / 4 - year / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        append(era * 400 + year + (monthFromMarch < 10 ? 0 : 1), width: 4, to: &bytes)
        append((monthFromMarch + 2) % 12 + 1, width: 2, after: "-", to: &bytes)
        append(dayOfYear - (153 * monthFromMarch + 2) / 5 + 1, width: 2, after: "-", to: &bytes)
    }

    /// Writes the time without a zone, with six digits of a fraction or with none.
    static func append(microseconds time: Int, to bytes: inout Bytes) {
        let (days, rest) = split(time)
        let (seconds, fraction) = rest.quotientAndRemainder(dividingBy: 1_000_000)
        append(days: days, to: &bytes)
        append(seconds / 3_600, width: 2, after: "T", to: &bytes)
        append(seconds / 60 % 60, width: 2, after: ":", to: &bytes)
        append(seconds % 60, width: 2, after: ":", to: &bytes)
        if fraction != 0 { append(fraction, width: 6, after: ".", to: &bytes) }
    }

    private static func append(
        _ number: Int, width: Int, after separator: Unicode.Scalar? = nil, to bytes: inout Bytes
    ) {
        if let separator { bytes.append(UInt8(ascii: separator)) }
        bytes.append(contentsOf: repeatElement(0, count: width))
        var rest = number
        for place in 1...width {
            bytes[bytes.count - place] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
            rest /= 10
        }
    }
}
