/// A set of the names of fields, with one bit for each of up to 192 names.

struct FieldNames: OptionSet, Sendable {
    struct Bits: Equatable, Sendable {
        var low: UInt64 = 0
        var middle: UInt64 = 0
        var high: UInt64 = 0
    }

    var rawValue = Bits()

    init() {}

    init(rawValue: Bits) { self.rawValue = rawValue }

    init(_ names: FieldName...) {
        for name in names { insert(name) }
    }

    @inline(__always)
    func contains(_ name: FieldName) -> Bool {
        let bit = name.rawValue
        let word = bit < 64 ? rawValue.low : bit < 128 ? rawValue.middle : rawValue.high
        return word & 1 &<< UInt64(bit) != 0
    }

    @inline(__always)
    mutating func insert(_ name: FieldName) {
        let mask: UInt64 = 1 &<< UInt64(name.rawValue)
        switch name.rawValue / 64 {
        case 0: rawValue.low |= mask
        case 1: rawValue.middle |= mask
        default: rawValue.high |= mask
        }
    }

    var names: [FieldName] { isEmpty ? [] : FieldName.allCases.filter { contains($0) } }

    @inline(__always) mutating func formUnion(_ other: Self) { combine(other, by: |) }

    @inline(__always) mutating func formIntersection(_ other: Self) { combine(other, by: &) }

    @inline(__always) mutating func formSymmetricDifference(_ other: Self) { combine(other, by: ^) }

    @inline(__always)
    private mutating func combine(_ other: Self, by operation: (UInt64, UInt64) -> UInt64) {
        rawValue.low = operation(rawValue.low, other.rawValue.low)
        rawValue.middle = operation(rawValue.middle, other.rawValue.middle)
        rawValue.high = operation(rawValue.high, other.rawValue.high)
    }
}
