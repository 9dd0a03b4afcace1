/// PostgreSQL's dates and timestamps as text in UTC. They count days and microseconds from 2000.
internal import Base

enum SQLTime {
    /// The days from 0000-01-01 to 9999-12-31, whose text sorts like their values.
    static let fourDigitYears: ClosedRange<Int64> = -730_485...2_921_939
    /// The days from 1970 to 2000.
    private static let epoch = 10_957

    static func text(days: Int64) -> Bytes {
        var text = Bytes()
        CivilDate(days: Int(days) &+ epoch).append(to: &text)
        return text
    }

    static func text(microseconds: Int64, alwaysWithFraction: Bool) -> Bytes {
        var text = Bytes()
        CivilTime(microseconds: Int(microseconds), afterDays: epoch)
            .append(to: &text, alwaysWithFraction: alwaysWithFraction)
        return text + [ascii("Z")]
    }

    static func days(_ text: ArraySlice<UInt8>) -> Int64? {
        text.withUnsafeBytes { CivilDate($0, allowing: .signedYear) }.map { Int64($0.days - epoch) }
    }

    static func microseconds(_ text: Bytes) -> Int64? {
        guard let time = text.withUnsafeBytes({ CivilTime($0, allowing: [.signedYear, .space]) })
        else { return nil }
        let start = Int128(time.days - epoch) * Int128(CivilTime.microsecondsPerDay)
        return Int64(exactly: start + Int128(time.microsecondOfDay))
            .flatMap { $0 == .min || $0 == .max ? nil : $0 }
    }
}
