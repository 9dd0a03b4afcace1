/// The dates and times of columns: days and microseconds since 1970, in the years 1 to 9999.
internal import Base

enum TimeCell {
    private static let validDays = -719_162...2_932_896

    static func days(of text: UnsafeRawBufferPointer) -> Int? {
        CivilDate(text).flatMap { $0.year > 0 ? $0.days : nil }
    }

    static func microseconds(of text: UnsafeRawBufferPointer) -> Int? { count(CivilTime(text)) }

    static func microseconds(ofLocal text: UnsafeRawBufferPointer) -> Int? {
        count(CivilTime(text, allowing: [.local, .space]))
    }

    /// A value of `timestamp_ntz`. It may end in `Z`, with which release 0.2.0 stored those of
    /// Spark.
    static func microseconds(ofLocalOrUTC text: UnsafeRawBufferPointer) -> Int? {
        endsInZ(text) ? count(CivilTime(text, allowing: .space)) : microseconds(ofLocal: text)
    }

    static func endsInZ(_ text: some BidirectionalCollection<UInt8>) -> Bool {
        text.last == UInt8(ascii: "Z") || text.last == UInt8(ascii: "z")
    }

    private static func count(_ time: CivilTime?) -> Int? {
        guard let time, validDays.contains(time.days) else { return nil }
        return time.days * CivilTime.microsecondsPerDay + time.microsecondOfDay
    }
}
