/// Decides which requests are traced, and reads the header fields of W3C Trace Context.
package import Base

/// The trace of a client that a request continues.
package struct TraceContext: Hashable, Sendable {
    /// 16 and 8 bytes. Both are empty if the trace begins at this node.
    package private(set) var traceID = Bytes()
    package private(set) var parentID = Bytes()
    package private(set) var isSampled = true
    /// The value of `tracestate`.
    package private(set) var state = Bytes()

    /// The length that the standard asks to keep.
    private static let stateBytesMax = 512

    package init() {}

    /// Reads `00-<32 digits>-<16 digits>-<2 digits>`. Later versions may append further parts.
    package init?(traceparent text: Bytes) {
        let parts = text.split(
            separator: UInt8(ascii: "-"), maxSplits: 4, omittingEmptySubsequences: false)
        guard parts.count >= 4, let version = Self.decode(parts[0], count: 1)?[0],
            version != 0xFF, version > 0 || parts.count == 4,
            let trace = Self.decode(parts[1], count: 16), trace.contains(where: { $0 != 0 }),
            let parent = Self.decode(parts[2], count: 8), parent.contains(where: { $0 != 0 }),
            let flags = Self.decode(parts[3], count: 1)?[0]
        else { return nil }
        (traceID, parentID, isSampled) = (trace, parent, flags & 1 == 1)
    }

    /// Keeps whole entries only. Text that is not ASCII is dropped, because a collector refuses a
    /// whole batch for one string that is not UTF-8.
    fileprivate mutating func keep(states: [Bytes]) {
        let comma = UInt8(ascii: ",")
        let text = Bytes(states.filter { !$0.isEmpty }.joined(separator: [comma]))
        guard text.allSatisfy({ (0x20...0x7E).contains($0) || $0 == 0x09 }) else { return }
        let end = (text + [comma]).prefix(Self.stateBytesMax + 1).lastIndex(of: comma)
        state = Bytes(text.prefix(end ?? 0))
    }

    private static func decode(_ text: ArraySlice<UInt8>, count: Int) -> Bytes? {
        guard text.count == 2 * count else { return nil }
        var bytes = Bytes(repeating: 0, count: count)
        for (place, letter) in text.enumerated() {
            guard let digit = PercentCoding.hexDigit(letter),
                !(UInt8(ascii: "A")...UInt8(ascii: "F")).contains(letter)
            else { return nil }
            bytes[place / 2] = bytes[place / 2] << 4 | digit
        }
        return bytes
    }
}

package struct TraceSampler: Sendable {
    private let share: UInt64
    /// It only keeps the choice from following a pattern of the requests, so any seed will do.
    private var generator = SeededGenerator(seed: 1)

    /// - Parameter partsPerMillion: the share of the requests without a valid `traceparent`.
    package init(partsPerMillion: Int) { share = UInt64(partsPerMillion) }

    /// Takes the values of all `traceparent` and `tracestate` fields of a request, and returns nil
    /// unless it is traced.
    package mutating func sample(parents: [Bytes], states: [Bytes]) -> TraceContext? {
        guard parents.count == 1, var context = TraceContext(traceparent: parents[0]) else {
            return share > 0 && generator.chance(share, in: 1_000_000) ? TraceContext() : nil
        }
        guard context.isSampled else { return nil }
        context.keep(states: states)
        return context
    }
}
