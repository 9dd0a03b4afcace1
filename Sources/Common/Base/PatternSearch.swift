/// Finds a pattern in bytes in linear time (Knuth, Morris and Pratt, 1977).
///
/// Clients choose the text and the pattern. A naive search for 2,048 equal bytes in a key of
/// 4,096 equal bytes would take millions of steps on an event loop.

package struct PatternSearch: Sendable {
    private let pattern: Bytes
    /// For each prefix of the pattern, the length of its longest proper prefix that is also a
    /// suffix.
    private var borders: [Int32]

    package init(_ pattern: Bytes) {
        self.pattern = pattern
        borders = Array(repeating: 0, count: pattern.count)
        for index in pattern.indices.dropFirst() {
            borders[index] = Int32(extend(Int(borders[index - 1]), by: pattern[index]))
        }
    }

    package func isFound(in bytes: UnsafeRawBufferPointer) -> Bool {
        pattern.isEmpty || firstEnd(in: bytes, from: 0) != nil
    }

    /// The end of the first occurrence that begins at `start` or later; nil if there is none.
    /// The pattern must not be empty.
    package func firstEnd(in bytes: UnsafeRawBufferPointer, from start: Int) -> Int? {
        var (matched, index) = (0, start)
        while index < bytes.count {
            matched = extend(matched, by: bytes[index])
            index += 1
            if matched == pattern.count { return index }
        }
        return nil
    }

    @inline(__always)
    private func extend(_ matched: Int, by byte: UInt8) -> Int {
        var length = matched
        while pattern[length] != byte {
            guard length > 0 else { return 0 }
            length = Int(borders[length - 1])
        }
        return length + 1
    }
}
