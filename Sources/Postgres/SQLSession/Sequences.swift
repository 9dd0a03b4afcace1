/// The sequences of serial and identity columns. Each is a counter of the numbers handed out.
///
/// Like PostgreSQL's, they ignore transactions. Only a sequence that the transaction has created or
/// restarted is counted in its buffer, because the commit would overwrite the stored counter.
package import Base

package struct Sequences: Sendable {
    private struct Block {
        var next: Int64
        var last: Int64
        var size: Int64
    }

    private var blocks: [Key: Block] = [:]

    package init() {}

    /// The counter of `users_id_seq` is `SCHEMA/.sequences/users_id`.
    package static func key(schema: Bytes, name: Bytes) -> Key {
        let hasSuffix = name.suffix(4).elementsEqual("_seq".utf8)
        let segment = Encoding.segment(name: hasSuffix ? name.dropLast(4) : name)
        // The dot keeps a sequence `a` apart from `a_seq`.
        let ending = hasSuffix ? "" : "."
        return Key(Encoding.segment(name: schema) + "/.sequences/".utf8 + segment + ending.utf8)
    }

    /// Drops the numbers that this session has taken in advance.
    package mutating func forget() { blocks = [:] }

    /// The next position in a sequence, from 1.
    package mutating func next(
        _ key: Key, in transaction: SQLTransaction, at stamp: Stamp
    ) throws(SQLError) -> Int64 {
        if let text = transaction.buffer.change(of: key)?.value {
            guard let count = Int64(canonical: text), count < .max else { throw Self.invalid(key) }
            try set(key, to: count + 1, in: transaction, at: stamp)
            return count + 1
        }
        if let block = blocks[key], block.next < block.last {
            blocks[key]?.next += 1
            return block.next + 1
        }
        let size = min((blocks[key]?.size).map { $0 * 2 } ?? 1, Limits.sqlSequenceBlock)
        transaction.changedCounters.insert(key)
        // A repetition only skips numbers, so the request needs no Idempotency-Key.
        let call = Call.post("/v1/increment") { json in
            json.key(key)
            json.member("delta", Int(size))
        }
        let reply = try transaction.cluster.exchange([call])[0]
        if ["not_a_number", "number_overflow"].contains(Cluster.member("code", of: reply)) {
            throw Self.invalid(key)
        }
        guard
            let last = try Cluster.body(of: reply)["value"]?.string.flatMap(Int64.init(canonical:)),
            last >= .min + size
        else { throw .unexpectedResponse("an increment without a value") }
        blocks[key] = Block(next: last - size + 1, last: last, size: size)
        return last - size + 1
    }

    /// Sets how many numbers have been handed out.
    package mutating func set(
        _ key: Key, to count: Int64, in transaction: SQLTransaction, at stamp: Stamp
    ) throws(SQLError) {
        blocks[key] = nil
        let text = Bytes("\(count)".utf8)
        guard transaction.buffer.change(of: key) == nil else {
            return try transaction.buffer.append(.write(key, text), at: stamp)
        }
        transaction.changedCounters.insert(key)
        // A late copy without an Idempotency-Key could set the counter back.
        let reply = try transaction.sendOnce("/v1/txn") { json in
            json.objects("then", [key]) { key, json in
                json.member("op", "put")
                json.key(key)
                json.member("value", text)
            }
        }
        _ = try Verdict(try Cluster.body(of: reply), comparisons: 0, reads: 0)
    }

    private static func invalid(_ key: Key) -> SQLError {
        SQLError(
            .dataException, "the counter with key \(quoted(key.bytes)) cannot be incremented",
            hint: "Set the sequence with setval.")
    }
}
