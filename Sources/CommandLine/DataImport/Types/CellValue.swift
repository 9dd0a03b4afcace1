/// The ways in which a cell may be written, and the number, Boolean or time that it then means.
internal import Base

/// The ways to write the cells of a column.
struct Spellings: OptionSet {
    let rawValue: UInt8

    static let point = Self(rawValue: 1)
    static let comma = Self(rawValue: 2)
    static let dayFirst = Self(rawValue: 4)
    static let monthFirst = Self(rawValue: 8)
    static let yearFirst = Self(rawValue: 16)
    static let boolean = Self(rawValue: 32)

    static let numbers: Self = [.point, .comma]
    static let dates: Self = [.dayFirst, .monthFirst, .yearFirst]
    static let all: Self = [.numbers, .dates, .boolean]

    var count: Int { rawValue.nonzeroBitCount }
    /// The set with only the first spelling.
    var first: Self { Self(rawValue: rawValue & (0 &- rawValue)) }

    /// All spellings of the type of this one.
    var alternatives: Self {
        !isDisjoint(with: .numbers) ? .numbers : !isDisjoint(with: .dates) ? .dates : self
    }
}

struct CellValue {
    enum Form {
        case number, boolean, date, localTime, zonedTime
    }

    private(set) var form = Form.boolean
    /// Whether the other spellings of its type do not fit, or give another value.
    private(set) var dependsOnSpelling = false
    private(set) var resemblesCode = false
    private(set) var hasShortYear = false
    /// The digits of a number before and after its mark; both are `Int.max` with an exponent.
    private(set) var digits = (whole: 0, scale: 0)

    /// How databases, R, NumPy and spreadsheets write a missing value.
    private static let nulls = ["NULL", "null", "\\N", "NA", "N/A", "n/a", "#N/A", "NaN", "nan"]

    /// Reads a cell, and appends its value. After a failure, `json` may end with a part of one.
    /// - Parameter firstYear: the start of the hundred years that two digits stand for.
    init?(_ text: UnsafeRawBufferPointer, as spelling: Spellings, firstYear: Int, json: inout Bytes)
    {
        if spelling == .boolean {
            let word = text[0] | 0x20 == UInt8(ascii: "t") ? "true" : "false"
            guard text.elementsEqual(word.utf8, by: { $0 | 0x20 == $1 }) else { return nil }
            for byte in text { json.append(byte | 0x20) }
        } else if spelling.isSubset(of: .numbers) {
            guard let number = NumberText(text, mark: spelling == .point ? .point : .comma) else {
                return nil
            }
            number.append(to: &json)
            (form, dependsOnSpelling) = (.number, number.dependsOnMark)
            resemblesCode = number.resemblesCode
            digits = number.hasExponent ? (.max, .max) : (number.wholeDigits, number.scale)
        } else {
            let order: ImportOptions.DateOrder =
                spelling == .dayFirst ? .dmy : spelling == .monthFirst ? .mdy : .ymd
            guard let date = DateText(text, order: order, firstYear: firstYear),
                let found = date.append(to: &json)
            else { return nil }
            (form, dependsOnSpelling, hasShortYear) = (
                found, date.dependsOnOrder, date.hasShortYear
            )
        }
    }

    static func isNull(_ text: UnsafeRawBufferPointer) -> Bool {
        guard let first = text.first else { return true }
        // The first byte rules out nearly all cells.
        let mayBeNull = first | 0x20 == UInt8(ascii: "n") || first == 0x5C || first == 0x23
        return mayBeNull && nulls.contains { text.elementsEqual($0.utf8) }
    }

    /// Whether a reader would expect a type, as for `$5` and `12 kg`.
    static func resembles(_ text: UnsafeRawBufferPointer) -> Bool {
        let letters = text.count { (0x61...0x7A).contains($0 | 0x20) }
        return text.contains(where: \.isDigit) && letters <= (text[0].isDigit ? 3 : 0)
    }
}
