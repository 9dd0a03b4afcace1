/// The `LockLine` of each key that has a holder or a waiter.
///
/// The hash table contains only positions. With the lines in it, its last growth would touch three
/// times as many new pages, and stall the event loop.
internal import Base
internal import Transactions

struct LineTable: Sendable {
    /// Number of keys beyond which the table grows to its final size at once, in about 20 ms. One
    /// transaction does not reach it.
    private static let keysRehashed = Limits.openLocks

    private let countMax: Int
    private var positions: [Key: Int32] = [:]
    private var lines: [LockLine] = []
    private var unused: [Int32] = []

    init(countMax: Int) { self.countMax = countMax }

    var isEmpty: Bool { positions.isEmpty }
    var count: Int { positions.count }
    var capacity: Int { positions.capacity }
    var entries: [(key: Key, line: LockLine)] { positions.map { ($0, lines[Int($1)]) } }

    subscript(key: Key) -> LockLine? { positions[key].map { lines[Int($0)] } }

    mutating func expect(_ count: Int) {
        if count > Self.keysRehashed { positions.reserveCapacity(countMax) }
    }

    /// Changes a line, which may be empty before or afterwards.
    mutating func update<Value>(_ key: Key, _ change: (inout LockLine) -> Value) -> Value {
        guard let index = positions.index(forKey: key) else {
            var line = LockLine()
            defer { if line.isInUse { add(line, at: key) } }
            return change(&line)
        }
        let position = Int(positions.values[index])
        let value = change(&lines[position])
        if !lines[position].isInUse {
            lines[position] = LockLine()
            unused.append(positions.remove(at: index).value)
        }
        return value
    }

    private mutating func add(_ line: LockLine, at key: Key) {
        if count == capacity { expect(count + 1) }
        if let position = unused.popLast() {
            (positions[key], lines[Int(position)]) = (position, line)
        } else {
            positions[key] = Int32(lines.count)
            lines.reserveCapacity(positions.capacity)
            lines.append(line)
        }
    }
}
