/// Stores a value under a new key: a prefix, followed by a timestamp of region 1.
///
/// The timestamp is granted after the request has arrived. History that this prevents: (1) A
/// inserts key 20, and is answered, (2) B then inserts with the spare timestamp 10.
///
/// The records of an `Idempotency-Key` belong to the prefix. History otherwise: (1) a response is
/// lost, (2) the repetition draws another key and finds no record there, (3) both keys exist.
package import Base

package struct Insert: Hashable, Sendable {
    /// The digits of the largest timestamp. With leading zeros, keys sort like their numbers.
    package static let digitCount = 20

    package let prefix: Key
    /// Equals the prefix until the gateway has drawn a timestamp.
    package var key: Key
    package let value: Bytes
    package let timeToLive: UInt64?

    package init(prefix: Key, _ value: Bytes, timeToLive: UInt64? = nil) {
        (self.prefix, key, self.value, self.timeToLive) = (prefix, prefix, value, timeToLive)
    }
}

extension Transaction {
    /// The number of inserts that still need a key, in both branches.
    package var missingKeyCount: Int {
        var count = 0
        forEachInsert { if $0.key == $0.prefix { count += 1 } }
        return count
    }

    /// Completes the keys of such inserts in their order, and removes the timestamps that it uses.
    package mutating func drawKeys(from timestamps: inout Range<UInt64>) {
        changeInserts { insert in
            guard insert.key == insert.prefix, let number = timestamps.popFirst() else { return }
            let digits = String(number).utf8
            let zeros = repeatElement(UInt8(ascii: "0"), count: Insert.digitCount - digits.count)
            insert.key = Key(insert.prefix.bytes + Bytes(zeros) + Bytes(digits))
        }
    }

    package mutating func dropDrawnKeys() { changeInserts { $0.key = $0.prefix } }

    @inline(__always)
    func forEachInsert(_ visit: (Insert) -> Void) {
        for case .insert(let insert) in then { visit(insert) }
        for case .insert(let insert) in otherwise { visit(insert) }
    }

    private mutating func changeInserts(_ change: (inout Insert) -> Void) {
        func changeAll(in branch: inout [Operation]) {
            for place in branch.indices {
                guard case .insert(var insert) = branch[place] else { continue }
                change(&insert)
                branch[place] = .insert(insert)
            }
        }
        changeAll(in: &then)
        changeAll(in: &otherwise)
    }
}

extension Evaluation {
    /// The key can exist, because clients may write any key.
    mutating func insert(_ insert: Insert) throws(Interruption) -> OperationResult {
        guard try value(of: insert.key) == nil else { throw .ruling(.failed(.keyTaken)) }
        writes.write(insert.key, .put(insert.value, .init(timeToLive: insert.timeToLive)))
        return .inserted(insert.key)
    }
}
