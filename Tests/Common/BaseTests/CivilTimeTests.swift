// Dates and times of RFC 3339 against a calendar counted off day by day.
import Base
import Testing

@Suite struct CivilTimeTests {
    private static let millisecondsPerDay: UInt64 = 86_400_000

    private static func isLeap(_ year: Int) -> Bool {
        year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
    }

    private static func daysInMonth(_ month: Int, of year: Int) -> Int {
        switch month {
        case 2: isLeap(year) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }

    /// Every day of 1,500 years, counted off one by one.
    @Test func everyDayFrom1970() {
        var expected = CivilDate(year: 1970, month: 1, day: 1)
        for day in 0..<UInt64(1500 * 365) {
            let time = WallTime(milliseconds: day * Self.millisecondsPerDay)
            guard time.date == expected,
                WallTime(milliseconds: time.milliseconds + Self.millisecondsPerDay - 1).date
                    == expected
            else {
                Issue.record("day \(day): \(time.date), not \(expected)")
                return
            }
            expected.day += 1
            if expected.day > Self.daysInMonth(expected.month, of: expected.year) {
                expected.day = 1
                expected.month += 1
            }
            if expected.month > 12 {
                expected.month = 1
                expected.year += 1
            }
        }
    }

    @Test(
        arguments: [
            (0, "1970-01-01T00:00:00.000Z"), (1, "1970-01-01T00:00:00.001Z"),
            (951_782_399_999, "2000-02-28T23:59:59.999Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (1_709_210_096_789, "2024-02-29T12:34:56.789Z"),
            (4_107_542_399_000, "2100-02-28T23:59:59.000Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (253_402_300_799_999, "9999-12-31T23:59:59.999Z"),
            (253_402_300_800_000, "9999-12-31T23:59:59.999Z"), (.max, "9999-12-31T23:59:59.999Z"),
        ] as [(UInt64, String)]) func text(_ milliseconds: UInt64, _ expected: String)
    {
        #expect(WallTime(milliseconds: milliseconds).rfc3339 == Bytes(expected.utf8))
    }

    @Test func whatIsWrittenIsRead() throws {
        // A day and a prime number of milliseconds: every month, leap days, all parts of a day.
        for milliseconds in stride(from: 0, to: 8_000_000_000_000 as UInt64, by: 86_504_729) {
            let time = WallTime(milliseconds: milliseconds)
            #expect(try WallTime(rfc3339: time.rfc3339) == time)
        }
        let whole = try WallTime(rfc3339: Bytes("2000-02-29T00:00:00Z".utf8))
        #expect(whole.milliseconds == 951_782_400_000)
    }

    /// What other programs write for 2026-12-24T18:00:00Z.
    @Test(arguments: [
        ("2026-12-24T19:00:00+01:00", 0), ("2026-12-24T12:30:00.5-05:30", 500),
        ("2026-12-25T00:00:00.123456+06:00", 123), ("2026-12-24 18:00:00+00:00", 0),
        ("2026-12-24T13:00:00-0500", 0),
        ("2026-12-24 19:00:00+01", 0), ("2026-12-24t18:00:00.000000001z", 0),
        ("2026-12-24T18:00:00-00:00", 0),
    ]) func otherFormsOfATimeAreRead(_ text: String, _ milliseconds: UInt64) throws {
        let time = try WallTime(rfc3339: Bytes(text.utf8))
        #expect(time.milliseconds == 1_798_135_200_000 + milliseconds)
    }

    @Test(arguments: [
        "", "Z", "2026-12-24", "2026-12-24T18:00:00", "2026-12-24T18:00:00+1",
        "2026-12-24T18:00:00+010", "2026-12-24T18:00:00+01-00", "2026-12-24T18:00:00+:0100",
        "2026-12-24T18:00:00+24:00", "2026-12-24T18:00:00+01:60", "2026-12-24T18:00:00 01:00",
        "1970-01-01T00:00:00+00:01", "2026-02-29T00:00:00Z", "2026-13-01T00:00:00Z",
        "2026-00-01T00:00:00Z", "2026-01-00T00:00:00Z", "2026-01-01T24:00:00Z",
        "2026-01-01T00:60:00Z", "1969-12-31T23:59:59Z", "0000-00-00T00:00:00Z",
        "2026-12-24T18:00:00.Z", "2026-12-24T18:00:00.+01:00", "2026-12-24T18:00:00.-12Z",
    ]) func whatIsNoTimeIsRefused(_ text: String) {
        #expect(throws: DecodeError.self) { try WallTime(rfc3339: Bytes(text.utf8)) }
    }

    @Test func dateOfTheLastInstantDoesNotTrap() {
        #expect(WallTime(milliseconds: .max).date.year > 584_000_000)
    }
}
