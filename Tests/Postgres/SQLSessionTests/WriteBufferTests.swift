// The write buffer shows each command the earlier writes, rolls back, and enforces its limits.
import Base
import SQLSession
import Testing

struct WriteBufferTests {
    /// A write of one key, or a deletion of all keys with a prefix.
    struct Edit {
        var key: String
        var value: Bytes?
        var isPrefix: Bool
        var command: UInt32
    }

    static let keys = ["a", "a/1", "a/2", "b", "b/1"]

    /// Compares the buffer with the result of applying the edits in order.
    func check(_ buffer: WriteBuffer, _ edits: [Edit], before command: UInt32) {
        var (changes, written) = ([String: Edit](), Set<String>())
        for edit in edits {
            if !edit.isPrefix { written.insert(edit.key) }
            for key in Self.keys where edit.command < command {
                if edit.isPrefix ? key.hasPrefix(edit.key) : key == edit.key { changes[key] = edit }
            }
        }
        for key in Self.keys {
            let change = buffer.change(of: Key(utf8: key), before: command)
            #expect(change?.value == changes[key]?.value)
            #expect(change?.command == changes[key]?.command)
        }
        let range = KeyRange(start: Key(utf8: "a/1"), end: Key(utf8: "b/1"))
        let listed = buffer.changes(in: range, before: command)
        let expected = Self.keys[1...3].filter { written.contains($0) && changes[$0] != nil }
        #expect(listed.map { text($0.key.bytes) } == expected)
        #expect(listed.map(\.value) == expected.map { changes[$0]?.value })
        #expect(buffer.hasWrites == !edits.isEmpty)
    }

    @Test func agreesWithAModelOfSavepoints() throws {
        var random = SeededGenerator(seed: 3)
        for _ in 0..<40 {
            var (buffer, edits, stamp) = (WriteBuffer(), [Edit](), Stamp())
            var savepoints: [(subtransaction: UInt32, edits: [Edit])] = []
            for step in UInt8(0)..<40 {
                let key = Self.keys[Int(random.next() % 5)]
                switch random.next() % 10 {
                case 0, 1:
                    stamp.subtransaction += 1
                    savepoints.append((stamp.subtransaction, edits))
                case 2 where !savepoints.isEmpty:
                    let depth = Int.random(in: savepoints.indices, using: &random)
                    buffer.rollBack(subtransaction: savepoints[depth].subtransaction)
                    edits = savepoints[depth].edits
                    savepoints.removeSubrange(depth...)
                case 3: stamp.command += 1
                case 4: try buffer.append(.expect(Key(utf8: key), .absent), at: stamp)
                case 5:
                    try buffer.append(.clear(Key(utf8: key)), at: stamp)
                    edits.append(Edit(key: key, isPrefix: true, command: stamp.command))
                default:
                    let value: Bytes? = random.chance(1, in: 4) ? nil : [step]
                    try buffer.append(.write(Key(utf8: key), value), at: stamp)
                    edits.append(
                        Edit(key: key, value: value, isPrefix: false, command: stamp.command))
                }
                check(buffer, edits, before: .random(in: 0...stamp.command + 1, using: &random))
            }
        }
    }

    @Test func holdsAHundredThousandDifferentKeys() throws {
        var buffer = WriteBuffer()
        func write(_ number: Int, in subtransaction: UInt32) throws {
            let key = Key([UInt8(number >> 16), UInt8(number >> 8 & 255), UInt8(number & 255)])
            try buffer.append(.write(key, []), at: Stamp(subtransaction: subtransaction))
        }
        for number in 0..<99_999 { try write(number, in: 0) }
        try write(99_999, in: 1)
        #expect(state { try write(100_000, in: 1) } == "54000")
        #expect(state { try write(5, in: 1) } == nil)
        buffer.rollBack(subtransaction: 1)
        #expect(state { try write(100_000, in: 2) } == nil)
    }

    @Test func limitsTheBytesOfKeysValuesAndTheWhole() throws {
        var buffer = WriteBuffer()
        let key = Bytes(repeating: 1, count: Limits.keyBytes)
        let value = Bytes(repeating: 2, count: Limits.valueBytes)
        func write(_ key: Bytes, _ value: Bytes) -> String? {
            state { try buffer.append(.write(Key(key), value), at: Stamp(subtransaction: 1)) }
        }
        #expect(write(key + [0], []) == "54000")
        #expect(write(key, value + [0]) == "54000")
        #expect(!buffer.hasWrites)
        // The buffer holds 256 MiB, which includes the keys.
        for _ in 0..<63 { #expect(write(key, value) == nil) }
        #expect(write(key, value) == "54000")
        buffer.rollBack(subtransaction: 1)
        #expect(write(key, value) == nil)
    }
}
