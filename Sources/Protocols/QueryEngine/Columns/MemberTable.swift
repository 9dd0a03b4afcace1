/// Finds the column of a member's name. It is asked for every member of every row, where a
/// `Dictionary` would cost more than the whole scan.
internal import Base

struct MemberTable {
    private struct Slot {
        var hash: UInt64 = 0
        /// Negative in a free slot.
        var column = -1
        /// The place of the name in `names`.
        var name = 0..<0
    }

    /// Open addressing, with at least three quarters of the slots free.
    private var slots: [Slot]
    private var names = Bytes()
    private let shift: Int
    /// The bits of all names (`bit(of:)`). Most members are not used, and this saves their hash.
    private var bits: UInt64 = 0

    init(_ members: [(name: Bytes, column: Int)]) {
        let bitCount = Int.bitWidth - members.count.leadingZeroBitCount + 2
        slots = (0..<1 << bitCount).map { _ in Slot() }
        shift = UInt64.bitWidth - bitCount
        for member in members {
            let hash = member.name.withUnsafeBytes { Self.hash(of: $0) }
            var place = Int(hash >> shift)
            while slots[place].column >= 0 { place = (place + 1) % slots.count }
            let name = names.count..<names.count + member.name.count
            slots[place] = Slot(hash: hash, column: member.column, name: name)
            names += member.name
            bits |= member.name.withUnsafeBytes { Self.bit(of: $0) }
        }
    }

    @inline(__always)
    func mayHave(_ name: UnsafeRawBufferPointer) -> Bool { bits & Self.bit(of: name) != 0 }

    @inline(__always)
    private static func bit(of name: UnsafeRawBufferPointer) -> UInt64 {
        1 &<< UInt64(truncatingIfNeeded: name.count &* 5 &+ Int(name.last ?? 0))
    }

    @inline(__always)
    func column(named name: UnsafeRawBufferPointer) -> Int? {
        let hash = Self.hash(of: name)
        var place = Int(truncatingIfNeeded: hash &>> UInt64(truncatingIfNeeded: shift))
        while case let slot = slots[place], slot.column >= 0 {
            // Among names of one length below eight bytes, the hash is unique.
            if slot.hash == hash, slot.name.count == name.count,
                name.count < 8 || isEqual(slot.name, name)
            {
                return slot.column
            }
            place = (place &+ 1) & (slots.count &- 1)
        }
        return nil
    }

    private func isEqual(_ own: Range<Int>, _ name: UnsafeRawBufferPointer) -> Bool {
        names.withUnsafeBytes { compareBytes(UnsafeRawBufferPointer(rebasing: $0[own]), name) == 0 }
    }

    @inline(__always)
    private static func hash(of name: UnsafeRawBufferPointer) -> UInt64 {
        // Odd, so that the multiplication loses nothing: 2^64 divided by the golden ratio.
        let factor: UInt64 = 0x9E37_79B9_7F4A_7C15
        var word: UInt64 = 0
        guard name.count >= 8 else {
            for byte in name { word = word &<< 8 | UInt64(byte) }
            return word &* factor
        }
        var offset = 0
        while offset &+ 8 < name.count {
            word = (word ^ name.loadUnaligned(fromByteOffset: offset, as: UInt64.self)) &* factor
            word ^= word &>> 32
            offset &+= 8
        }
        return (word ^ name.loadUnaligned(fromByteOffset: name.count &- 8, as: UInt64.self))
            &* factor
    }
}
