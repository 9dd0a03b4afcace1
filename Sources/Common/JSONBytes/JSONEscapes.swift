/// The escapes of JSON strings (RFC 8259, section 7).
enum JSONEscapes {
    /// The length of the longest escape, `\u001f`.
    static let longest = 6
    /// `\"`, which is nearly every escape of a value that is JSON itself.
    private static var escapedQuote: UInt16 { UInt16(0x225C).littleEndian }

    private typealias Piece = SIMD16<UInt8>
    private static var pieceBytes: Int { MemoryLayout<Piece>.size }

    /// Escapes as much of the text as the buffer has room for. It copies a whole piece at a time,
    /// and then inserts the escapes.
    static func escape(_ text: UnsafeRawBufferPointer, into buffer: UnsafeMutableRawBufferPointer)
        -> (taken: Int, written: Int)
    {
        guard let first = text.baseAddress, let start = buffer.baseAddress else { return (0, 0) }
        // Each byte up to these ends fits with the longest escape, so a loop checks only one bound.
        let end = first + min(text.count, buffer.count / longest)
        let lastPiece = min(text.count, (buffer.count - pieceBytes) / longest) - pieceBytes
        let (space, quote) = (Piece(repeating: 0x20), Piece(repeating: 0x22))
        let backslash = Piece(repeating: 0x5C)
        var (source, target) = (first, start)
        @inline(__always) func copy(_ piece: Piece, count: Int) {
            target.storeBytes(of: piece, as: Piece.self)
            let escapes = (piece .< space) .| (piece .== quote) .| (piece .== backslash)
            let marks = unsafeBitCast(escapes, to: (UInt64, UInt64).self)
            if marks.0 | marks.1 != 0 {
                withUnsafeBytes(of: (piece, space)) { padded in
                    insert(marks.0.littleEndian, from: 0, of: padded, at: &target)
                    insert(marks.1.littleEndian, from: 8, of: padded, at: &target)
                }
            }
            (source, target) = (source + count, target + count)
        }
        while source - first <= lastPiece {
            copy(source.loadUnaligned(as: Piece.self), count: pieceBytes)
        }
        // With ample room, the end of the text is one more piece, filled up with spaces.
        if lastPiece >= 0, text.count + 2 * pieceBytes <= buffer.count / longest {
            let (count, last) = (end - source, (end - pieceBytes).loadUnaligned(as: Piece.self))
            let rest = withUnsafeBytes(of: (last, space)) {
                $0.loadUnaligned(fromByteOffset: pieceBytes &- count, as: Piece.self)
            }
            copy(rest, count: count)
        }
        while source < end {
            target += write(source.load(as: UInt8.self), to: target)
            source += 1
        }
        return (source - first, target - start)
    }

    /// Replaces the marked bytes of half a piece, and copies the rest of the piece behind each.
    /// - Parameter target: the copy of the piece. It advances by the added bytes.
    @inline(__always)
    private static func insert(
        _ marks: UInt64, from offset: Int, of padded: UnsafeRawBufferPointer,
        at target: inout UnsafeMutableRawPointer
    ) {
        var marks = marks & 0x0101_0101_0101_0101
        while marks != 0 {
            let place = offset &+ marks.trailingZeroBitCount &>> 3
            if padded[place] == UInt8(ascii: "\"") {
                target.storeBytes(of: escapedQuote, toByteOffset: place, as: UInt16.self)
                target += 1
            } else {
                target += write(padded[place], to: target + place) &- 1
            }
            let rest = padded.loadUnaligned(fromByteOffset: place &+ 1, as: Piece.self)
            target.storeBytes(of: rest, toByteOffset: place &+ 1, as: Piece.self)
            marks &= marks &- 1
        }
    }

    /// Writes one byte or its escape, and returns the length.
    @inline(__always)
    private static func write(_ byte: UInt8, to target: UnsafeMutableRawPointer) -> Int {
        let letter = letter(of: byte)
        target.storeBytes(of: letter == 0 ? byte : UInt8(ascii: "\\"), as: UInt8.self)
        guard letter != 0 else { return 1 }
        target.storeBytes(of: letter, toByteOffset: 1, as: UInt8.self)
        guard letter == UInt8(ascii: "u") else { return 2 }
        target.storeBytes(of: digits(of: byte), toByteOffset: 2, as: UInt32.self)
        return longest
    }

    /// The character after the backslash, `u` for control characters without a short escape. 0
    /// means that a byte needs no escape.
    @inline(__always)
    static func letter(of byte: UInt8) -> UInt8 {
        if byte >= 0x20 { return byte == 0x22 || byte == 0x5C ? byte : 0 }
        return switch byte {
        case 0x08: UInt8(ascii: "b")
        case 0x09: UInt8(ascii: "t")
        case 0x0A: UInt8(ascii: "n")
        case 0x0C: UInt8(ascii: "f")
        case 0x0D: UInt8(ascii: "r")
        default: UInt8(ascii: "u")
        }
    }

    /// The four digits of a control character, the first one in the lowest byte.
    @inline(__always)
    static func digits(of byte: UInt8) -> UInt32 {
        let low = byte & 15
        let last = low < 10 ? UInt8(ascii: "0") + low : UInt8(ascii: "a") + low - 10
        let third = UInt8(ascii: "0") + byte >> 4
        return (UInt32(last) << 24 | UInt32(third) << 16 | 0x3030).littleEndian
    }
}
