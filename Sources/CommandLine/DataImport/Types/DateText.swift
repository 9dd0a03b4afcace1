/// Reads a cell as a date, with or without a time of day, and writes it in the form of RFC 3339.
internal import Base

struct DateText {
    /// Whether another order of its numbers would give another date.
    private(set) var dependsOnOrder = false
    private(set) var hasShortYear = false
    private var date = CivilDate(year: 1970, month: 1, day: 1)
    /// Whether it is written as `2026-12-24` already, as most are. A copy is faster then.
    private var isStandard = false
    private let text: UnsafeRawBufferPointer
    /// The end of the date in `text`.
    private var end = 0

    private struct Field {
        var value = 0
        /// It is 0 for the name of a month.
        var digits = 0
    }

    private static let months = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september",
        "october", "november", "december",
    ]
    private static let yearDigits = 4
    private static let shortDigits = 2
    /// The length of February, up to which every day exists.
    private static let daysMin = 28
    private static let space = UInt8(ascii: " ")
    private static let colon = UInt8(ascii: ":")

    /// - Parameter firstYear: the start of the hundred years that two digits stand for.
    init?(_ cell: UnsafeRawBufferPointer, order: ImportOptions.DateOrder, firstYear: Int) {
        text = cell
        guard let first = readField(), let separator = readSeparator(), let second = readField(),
            readSeparator() == separator, let third = readField()
        else { return nil }
        var (year, month, day) = (third, second, first)
        if first.digits == 0 {
            swap(&month, &day)
        } else if second.digits > 0, separator == Self.space {
            return nil
        } else if first.digits == Self.yearDigits {
            swap(&year, &day)
            isStandard =
                separator == UInt8(ascii: "-") && min(month.digits, day.digits) == Self.shortDigits
        } else if second.digits > 0, first.value != second.value || third.digits != Self.yearDigits
        {
            if order == .mdy { swap(&month, &day) }
            if order == .ymd { swap(&year, &day) }
            dependsOnOrder = true
        }
        hasShortYear = year.digits == Self.shortDigits
        // 1.2.10 and 2026.1.5 are versions.
        let mayBeVersion = separator == UInt8(ascii: ".") && third.digits != Self.yearDigits
        guard hasShortYear || year.digits == Self.yearDigits, month.digits <= Self.shortDigits,
            (1...Self.shortDigits).contains(day.digits), (1...12).contains(month.value),
            !mayBeVersion || min(day.digits, month.digits) == Self.shortDigits
        else { return nil }
        if hasShortYear { year.value = firstYear + (year.value - firstYear % 100 + 100) % 100 }
        date = CivilDate(year: year.value, month: month.value, day: day.value)
        guard day.value > 0, year.value > 0,
            day.value <= Self.daysMin || CivilDate(days: date.days) == date
        else { return nil }
    }

    /// Writes a JSON string. Returns nil if the rest of the cell is no time of day.
    func append(to json: inout Bytes) -> CellValue.Form? {
        json.append(UInt8(ascii: "\""))
        defer { json.append(UInt8(ascii: "\"")) }
        let start = json.count
        if isStandard {
            json += UnsafeRawBufferPointer(rebasing: text[..<end]).assumingMemoryBound(
                to: UInt8.self)
        } else {
            date.append(to: &json)
        }
        guard end < text.count else { return .date }
        guard appendTime(to: &json) else { return nil }
        return json.withUnsafeBytes { bytes in
            let time = UnsafeRawBufferPointer(rebasing: bytes[start...])
            if CivilTime(time) != nil { return .zonedTime }
            return CivilTime(time, allowing: .local) == nil ? nil : .localTime
        }
    }

    /// Converts times such as `18:00 +01` and `6:00:00 PM`.
    private func appendTime(to json: inout Bytes) -> Bool {
        guard text[end] == Self.space || text[end] | 0x20 == UInt8(ascii: "t") else { return false }
        let rest = text[(end + 1)...]
        let hourText = rest.prefix(Self.shortDigits).prefix(while: \.isDigit)
        let clock = rest[hourText.endIndex...].prefix {
            $0.isDigit || $0 == Self.colon || $0 == UInt8(ascii: ".")
        }
        guard !hourText.isEmpty, clock.first == Self.colon else { return false }
        var hour = hourText.reduce(0) { 10 * $0 + UInt64($1 & 0x0F) }
        var zone = rest[clock.endIndex...].drop { $0 == Self.space }
        if zone.count == 2, zone.last.map({ $0 | 0x20 }) == UInt8(ascii: "m") {
            let half = zone[zone.startIndex] | 0x20
            guard (1...12).contains(hour), "ap".utf8.contains(half) else { return false }
            (hour, zone) = (hour % 12 + (half == UInt8(ascii: "p") ? 12 : 0), zone.prefix(0))
        }
        json.append(UInt8(ascii: "T"))
        json.append(hour, digits: Self.shortDigits)
        json += clock
        if clock.count == ":00".utf8.count { json += ":00".utf8 }
        if zone.elementsEqual("UTC".utf8) {
            json.append(UInt8(ascii: "Z"))
        } else if zone.count == "+01".utf8.count || zone.count == "+0100".utf8.count {
            json += zone.prefix(3)
            json.append(Self.colon)
            if zone.count > 3 { json += zone.dropFirst(3) } else { json += "00".utf8 }
        } else {
            json += zone
        }
        return true
    }

    private mutating func readField() -> Field? {
        var field = Field()
        while end < text.count, text[end].isDigit, field.digits < Self.yearDigits {
            field = Field(value: 10 * field.value + Int(text[end] & 0x0F), digits: field.digits + 1)
            end += 1
        }
        guard field.digits == 0 else { return field }
        let name = text[end...].prefix(while: \.isLetter)
        end = name.endIndex
        let index = Self.months.firstIndex { month in
            month.utf8.starts(with: name) { $0 == $1 | 0x20 }
        }
        return name.count < "jan".utf8.count ? nil : index.map { Field(value: $0 + 1) }
    }

    /// A comma before a space belongs to that space, as in `Dec 24, 2026`.
    private mutating func readSeparator() -> UInt8? {
        if end + 1 < text.count, text[end] == UInt8(ascii: ","), text[end + 1] == Self.space {
            end += 1
        }
        guard end < text.count else { return nil }
        end += 1
        switch Unicode.Scalar(text[end - 1]) {
        case "-", "/", ".", " ": return text[end - 1]
        default: return nil
        }
    }
}
