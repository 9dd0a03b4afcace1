/// What a transaction has written itself, as its later scans see it.
internal import Base
internal import Storage

/// The written keys in order. Only scans need it, so it catches up when one begins.
struct WrittenKeys {
    private var sorted: [Key] = []

    /// Number of sorted keys for each new one, from which on inserting is cheaper than sorting.
    private static let keysPerInsertion = 64

    mutating func keys(of writes: PendingWrites, in range: KeyRange) -> ArraySlice<Key> {
        let added = writes.order[sorted.count...]
        if added.count * Self.keysPerInsertion > sorted.count {
            sorted = (sorted + added).sorted()
        } else {
            for key in added { sorted.insert(key, at: sorted.partitionPoint { $0 < key }) }
        }
        let start = sorted.partitionPoint { $0 < range.start }
        let end = range.end.map { end in sorted.partitionPoint { $0 < end } } ?? sorted.count
        return sorted[start..<max(start, end)]
    }
}

/// The writes of a transaction in a range, merged into a scan of what is stored.
struct OwnWrites {
    private let writes: PendingWrites
    /// The keys that were not visited yet, ascending.
    private var keys: ArraySlice<Key>
    private let reverse: Bool

    init(_ writes: PendingWrites, keys: ArraySlice<Key>, reverse: Bool) {
        self.writes = writes
        self.keys = keys
        self.reverse = reverse
    }

    private var next: Key? { reverse ? keys.last : keys.first }

    mutating func visitThose(
        before key: UnsafeRawBufferPointer,
        _ body: (UnsafeRawBufferPointer, VersionReader.Entry) -> ScanStep
    ) -> ScanStep {
        while let next {
            let order = next.bytes.withUnsafeBytes { compareBytes($0, key) }
            guard reverse ? order > 0 : order < 0 else { return .more }
            guard visitFirst(body) == .more else { return .stop }
        }
        return .more
    }

    func replaces(_ key: UnsafeRawBufferPointer) -> Bool {
        next?.bytes.withUnsafeBytes { compareBytes($0, key) == 0 } ?? false
    }

    mutating func visitFirst(
        _ body: (UnsafeRawBufferPointer, VersionReader.Entry) -> ScanStep
    ) -> ScanStep {
        let key = reverse ? keys.popLast() : keys.popFirst()
        guard let key, case .put(let value, let expiry)? = writes[key] else { return .more }
        return key.bytes.withUnsafeBytes { key in
            value.withUnsafeBytes { value in
                body(key, .init(value: value, version: .newest, expiresAt: expiry.knownTime))
            }
        }
    }

    mutating func visitAll(
        _ body: (UnsafeRawBufferPointer, VersionReader.Entry) -> ScanStep
    ) -> ScanStep {
        while !keys.isEmpty {
            guard visitFirst(body) == .more else { return .stop }
        }
        return .more
    }
}
