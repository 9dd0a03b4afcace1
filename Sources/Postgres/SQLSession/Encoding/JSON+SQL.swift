/// What only the extension reads from JSON: the numbers that PostgreSQL can hold, and versions.
internal import Base
internal import JSONBytes

extension JSON {
    /// The most digits of an exponent. PostgreSQL's `numeric` ends at 10^131072.
    private static let exponentDigits = 6

    var canonicalNumber: Bytes? {
        let exponent = text.drop { $0 | 0x20 != ascii("e") }
        guard exponent.count(where: isDigit) <= Self.exponentDigits else { return nil }
        return text.withUnsafeBytes(ExactNumber.canonical)
    }
}

extension JSONMembers {
    var version: UInt64? { self["version"]?.string.flatMap { UInt64(decimal: $0) } }
}
