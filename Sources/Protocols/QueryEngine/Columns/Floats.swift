/// The order and the sum of `float64` values. Neither depends on the order of rows or regions.
internal import Base

extension Double {
    /// An integer that sorts as in PostgreSQL, DuckDB and Spark: -0 equals 0, and NaN equals itself
    /// and is above all numbers. Stores exchange it, so it is frozen.
    var rank: Int128 {
        let bits = Int128((isNaN ? Double.nan : magnitude).bitPattern)
        return self < 0 ? -bits : bits
    }

    init(rank: Int128) {
        let size = Double(bitPattern: UInt64(truncatingIfNeeded: rank.magnitude))
        self = rank < 0 ? -size : size
    }
}

/// An exact sum, which is rounded once at its end.
///
/// Every finite value is a multiple of 2^-1074. Bin n counts in units of 2^(32n - 1074). A value
/// adds less than 2^84 to one bin, so 128 bits suffice for 2^43 rows. The frozen form has only the
/// bins in use, usually one or two: each is its number and 16 bytes, little-endian.
enum FloatSum {
    private static let binBits = 32
    private static let leastExponent = -1_074
    private static let entryBytes = 17
    /// The 64 bins of finite values, and room for their carries.
    private static let digitCount = 68
    private static let infinityBin: UInt8 = 254
    private static let negativeInfinityBin: UInt8 = 255

    // Hot path: once per row and sum.
    static func add(_ value: Double, to sum: inout Bytes) {
        guard value.isFinite else {
            // NaN is the sum of both infinities.
            if value != -.infinity { add(1, bin: infinityBin, to: &sum) }
            if value != .infinity { add(1, bin: negativeInfinityBin, to: &sum) }
            return
        }
        let exponent = max(Int(value.exponentBitPattern) - 1, 0)
        let leadingBit: UInt64 = value.isNormal ? 1 << Double.significandBitCount : 0
        let units = Int128(value.significandBitPattern | leadingBit) << (exponent % binBits)
        add(value < 0 ? -units : units, bin: UInt8(exponent / binBits), to: &sum)
    }

    static func merge(_ other: Bytes, into sum: inout Bytes) {
        for entry in entries(of: other) { add(entry.units, bin: entry.bin, to: &sum) }
    }

    static func value(of sum: Bytes) -> Double {
        var bins = [Int128](repeating: 0, count: digitCount)
        var infinities = 0.0
        for (bin, units) in entries(of: sum) {
            if bin < digitCount {
                bins[Int(bin)] = units
            } else {
                infinities += bin == infinityBin ? Double.infinity : -Double.infinity
            }
        }
        guard infinities == 0 else { return infinities }
        return rounded(bins) ?? -(rounded(bins.map { 0 &- $0 }) ?? .nan)
    }

    /// nil if the sum is negative.
    private static func rounded(_ bins: [Int128]) -> Double? {
        var carry: Int128 = 0
        var digits: [UInt32] = []
        for units in bins {
            carry &+= units
            digits.append(UInt32(truncatingIfNeeded: carry))
            carry >>= binBits
        }
        guard carry >= 0 else { return nil }
        // Three digits have more bits than a significand. The lower digits only break a tie.
        let low = max((digits.lastIndex { $0 != 0 } ?? 0) - 2, 0)
        var head: UInt128 = 0
        for digit in digits[low...low + 2].reversed() { head = head << binBits | UInt128(digit) }
        if digits[..<low].contains(where: { $0 != 0 }) { head |= 1 }
        let exponent = low * binBits + leastExponent
        return Double(sign: .plus, exponent: exponent, significand: Double(head))
    }

    private static func add(_ units: Int128, bin: UInt8, to sum: inout Bytes) {
        var start = 0
        while start < sum.count, sum[start] != bin { start += entryBytes }
        if start == sum.count { sum += [bin] + Bytes(repeating: 0, count: entryBytes - 1) }
        let total = (Self.units(at: start, of: sum) &+ units).littleEndian
        sum.withUnsafeMutableBytes {
            $0.storeBytes(of: total, toByteOffset: start + 1, as: Int128.self)
        }
    }

    private static func entries(of sum: Bytes) -> [(bin: UInt8, units: Int128)] {
        stride(from: 0, through: sum.count - entryBytes, by: entryBytes).map {
            (sum[$0], units(at: $0, of: sum))
        }
    }

    private static func units(at start: Int, of sum: Bytes) -> Int128 {
        sum.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: start + 1, as: Int128.self) }
            .littleEndian
    }
}
