/// Reads a cell of a table as a number, a Boolean or a time. It changes only the notation, and
/// never a digit. `FoundColumn` decides whether a time exists.
internal import Base
internal import JSONBytes

struct CellText {
    private let text: ArraySlice<UInt8>

    /// How databases, R, NumPy and spreadsheets write a missing value.
    private static let nulls = ["NULL", "null", "\\N", "NA", "N/A", "n/a", "#N/A", "NaN", "nan"]
        .map { ArraySlice($0.utf8) }
    private static let (point, comma) = (UInt8(ascii: "."), UInt8(ascii: ","))
    private static let (minus, zero) = (UInt8(ascii: "-"), UInt8(ascii: "0"))

    init(_ cell: Bytes) { text = cell[...].trimmingSpace }

    var isEmpty: Bool { text.isEmpty }
    var isNull: Bool { isEmpty || Self.nulls.contains(text) }
    var hasPoint: Bool { text.contains(Self.point) }

    /// Whether a reader would expect a type, as for `$5`, `12 kg` and `5-Jan-26`.
    var resemblesValue: Bool {
        let letters = text.count { (0x61...0x7A).contains($0 | 0x20) }
        return text.contains(where: Self.isDigit)
            && letters <= (text.prefix(1).allSatisfy(Self.isDigit) ? 3 : 0)
    }

    /// Returns nil for other text.
    func value(_ mark: ImportOptions.DecimalMark?) -> JSONText? { number(mark) ?? boolean ?? time }

    /// A leading zero or plus sign belongs to a code or a telephone number, and JSON has neither.
    func number(_ mark: ImportOptions.DecimalMark?) -> JSONText? {
        let (point, separator) =
            mark == .comma ? (Self.comma, Self.point) : (Self.point, Self.comma)
        let sign = text.prefix(text.first == Self.minus ? 1 : 0)
        let whole = text[sign.endIndex...].prefix { Self.isDigit($0) || $0 == separator }
        let rest = text[whole.endIndex...]
        guard !whole.isEmpty || rest.first == point else { return nil }
        // 12E3 may be a colour or a hash. Programs write an exponent with a sign or a fraction.
        guard rest.isEmpty || rest.first == point || rest.contains(where: "+-".utf8.contains)
        else { return nil }
        if whole.contains(separator) {
            let groups = whole.split(separator: separator, omittingEmptySubsequences: false)
            guard mark != nil, 1...3 ~= groups[0].count,
                groups.dropFirst().allSatisfy({ $0.count == 3 })
            else { return nil }
        }
        var number = Bytes(sign)
        for byte in whole where byte != separator { number.append(byte) }
        if whole.isEmpty, rest.first == point { number.append(Self.zero) }
        for byte in rest { number.append(byte == point ? Self.point : byte) }
        return JSONText(number: number)
    }

    private var boolean: JSONText? {
        [true, false].first { text.elementsEqual($0.description.utf8) { $0 | 0x20 == $1 } }
            .map { JSONText($0) }
    }

    /// Converts the relatives of RFC 3339, such as `2026/12/24` and `2026-12-24 18:00 +01`.
    private var time: JSONText? {
        var time = Bytes(text.prefix("2026-12-24".utf8.count))
        guard time.count == 10, time.count(where: Self.isDigit) == 8, time[4] == time[7],
            "-/".utf8.contains(time[4])
        else { return nil }
        (time[4], time[7]) = (Self.minus, Self.minus)
        let rest = text.dropFirst(time.count)
        guard let separator = rest.first else { return JSONText(string: time) }
        guard "Tt ".utf8.contains(separator) else { return nil }
        let clock = rest.dropFirst().prefix { Self.isDigit($0) || ":.".utf8.contains($0) }
        let isHourShort = clock.prefix(while: Self.isDigit).count == 1
        time += (isHourShort ? "T0" : "T").utf8
        time += clock
        if clock.count <= "18:00".utf8.count, clock.contains(UInt8(ascii: ":")) {
            time += ":00".utf8
        }
        var zone = Bytes(rest[clock.endIndex...].trimmingSpace)
        if zone.elementsEqual("UTC".utf8) { zone = Bytes("Z".utf8) }
        guard zone.first.map("+-Zz".utf8.contains) ?? true else { return nil }
        if zone.count == "+01".utf8.count { zone += "00".utf8 }
        if zone.count == "+0100".utf8.count { zone.insert(UInt8(ascii: ":"), at: 3) }
        return JSONText(string: time + zone)
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- zero < 10 }
}
