/// Finds a pattern in bytes in linear time (Knuth, Morris and Pratt, 1977).
///
/// Clients choose the text and the pattern. A naive search for 2,048 equal bytes in a key of
/// 4,096 equal bytes would take millions of steps on an event loop.

package struct PatternSearch: Sendable {
    private let pattern: Bytes
    /// For each prefix of the pattern, the length of its longest proper prefix that is also a
    /// suffix.
    private let borders: [Int32]

    package init(_ pattern: Bytes) {
        self.pattern = pattern
        var borders = [Int32](repeating: 0, count: pattern.count)
        var length = 0
        for index in pattern.indices.dropFirst() {
            while length > 0, pattern[index] != pattern[length] {
                length = Int(borders[length - 1])
            }
            if pattern[index] == pattern[length] { length += 1 }
            borders[index] = Int32(length)
        }
        self.borders = borders
    }

    package func isFound(in bytes: UnsafeRawBufferPointer) -> Bool {
        pattern.isEmpty || firstEnd(in: bytes, from: 0) != nil
    }

    /// The end of the first occurrence that begins at `start` or later; nil if there is none.
    /// The pattern must not be empty.
    package func firstEnd(in bytes: UnsafeRawBufferPointer, from start: Int) -> Int? {
        var length = 0
        var index = start
        while index < bytes.count {
            while length > 0, bytes[index] != pattern[length] { length = Int(borders[length - 1]) }
            if bytes[index] == pattern[length] { length += 1 }
            index += 1
            if length == pattern.count { return index }
        }
        return nil
    }
}
