/// Divides the count of a large range, so that several threads can read one view.
internal import Base
internal import Raw
package import Storage
internal import Transactions

extension EngineRead {
    /// The size of the tables from which a range is divided: some tenths of a second of reading.
    package static let dividedCountBytes: UInt64 = 128 << 20

    /// The keys, if this read does nothing but count them.
    private var counted: (keys: KeyRange, isRaw: Bool)? {
        if case .count(let range) = self { return (range, true) }
        guard case .atVersion(let transaction, _) = self, transaction.comparisons.isEmpty,
            transaction.then.count == 1, case .count(let range) = transaction.then[0]
        else { return nil }
        return (range, false)
    }

    package var isCount: Bool { counted != nil }

    /// Counts whose `Outcome.adding` is the outcome of this one; none if it is small. May block.
    package func pieces(
        in view: any EngineView, above least: UInt64 = dividedCountBytes
    ) throws(StorageError) -> [EngineRead] {
        guard case (var rest, let isRaw)? = counted, !rest.isEmpty else { return [] }
        let all = isRaw ? RawSpace.range(rest) : VersionedSpace.range(rest)
        let total = try view.tableBytes(of: all)
        guard total >= least else { return [] }
        let count = UInt64(Limits.regionsCountedAtOnce)
        var (stored, pieces) = (all, [EngineRead]())
        for part in 1..<count {
            let border = try Bisection.border(in: stored, of: view) { (key) throws(StorageError) in
                try view.tableBytes(of: KeyRange(start: all.start, end: key)) < total / count * part
            }
            guard let border,
                let key = isRaw
                    ? Key(Bytes(border.bytes.dropFirst())) : VersionedSpace.user(of: border)
            else { break }
            pieces.append(counting(KeyRange(start: rest.start, end: key)))
            (stored.start, rest.start) = (border, key)
        }
        return pieces + [counting(rest)]
    }

    private func counting(_ keys: KeyRange) -> EngineRead {
        guard case .atVersion(var transaction, let version) = self else { return .count(keys) }
        transaction.then = [.count(keys)]
        return .atVersion(transaction, version)
    }
}

extension Outcome {
    private var count: Int? {
        if case .raw(.counted(let count)) = self { return count }
        guard case .transaction(let found) = self, case .counted(let count)? = found.results.first
        else { return nil }
        return count
    }

    /// The sum of two pieces, or the first outcome that is no count.
    package func adding(_ other: Outcome) -> Outcome {
        guard let count else { return self }
        guard let more = other.count else { return other }
        guard case .transaction(var sum) = self else { return .raw(.counted(count + more)) }
        sum.results = [.counted(count + more)]
        return .transaction(sum)
    }
}
