/// Finds bytes in a text by the method of Knuth, Morris and Pratt. Clients choose both, so the time
/// must not be the product of their lengths.
internal import Base

struct TextSearch: Sendable {
    private let pattern: Bytes
    /// For each beginning of the pattern, the length of the longest shorter one that it ends with.
    private var borders: [Int32]

    init(for pattern: Bytes) {
        self.pattern = pattern
        borders = Array(repeating: 0, count: pattern.count)
        for index in pattern.indices.dropFirst() {
            borders[index] = Int32(extend(Int(borders[index - 1]), by: pattern[index]))
        }
    }

    func isFound(in text: UnsafeRawBufferPointer) -> Bool {
        guard !pattern.isEmpty else { return true }
        var matched = 0
        for byte in text {
            matched = extend(matched, by: byte)
            if matched == pattern.count { return true }
        }
        return false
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
