/// Finds the meaning of a word of a request by its bytes, without making a string of them.
internal import Base

final class WordTable<Meaning: Sendable>: Sendable {
    /// These three have the words in the order of their lengths.
    private let meanings: [Meaning]
    private let texts: [Bytes]
    private let heads: [UInt64]
    /// The place of the first word that has at least so many bytes.
    private let starts: [Int]

    init(_ all: some Sequence<Meaning>, text: (Meaning) -> String) {
        let words = all.map { (meaning: $0, text: Bytes(text($0).utf8)) }
            .sorted { $0.text.count < $1.text.count }
        meanings = words.map(\.meaning)
        texts = words.map(\.text)
        heads = words.map { word in word.text.withUnsafeBytes { Self.head(of: $0) } }
        starts = (0...(words.last?.text.count ?? 0) + 1).map { length in
            words.count { $0.text.count < length }
        }
    }

    // Hot path: for every member of every operation of a batch. It compares one integer per word
    // of the same length, and the bytes only if that is equal.
    subscript(text: UnsafeRawBufferPointer) -> Meaning? {
        guard text.count + 1 < starts.count else { return nil }
        let wanted = Self.head(of: text)
        for place in starts[text.count]..<starts[text.count + 1] where heads[place] == wanted {
            if text.count <= MemoryLayout<UInt64>.size
                || texts[place].withUnsafeBytes({ compareBytes($0, text) == 0 })
            {
                return meanings[place]
            }
        }
        return nil
    }

    /// The first eight bytes.
    private static func head(of text: UnsafeRawBufferPointer) -> UInt64 {
        var head: UInt64 = 0
        for place in 0..<min(text.count, MemoryLayout<UInt64>.size) {
            head = head << 8 | UInt64(text[place])
        }
        return head
    }
}
