/// The keys that are written before a run, and the order in which keys that are inserted during the
/// run become readable.

/// Distributes ranges of keys until all are written. A range whose request failed is distributed
/// again.
struct KeyLoad {
    /// Number of keys in a batch request.
    static let batchEntries = 200
    /// Number of failures after which loading is aborted.
    static let failuresMax = 200

    private let keys: Int
    private let perRequest: Int
    private var next = 0
    private var again: [Range<Int>] = []
    private var failures = 0
    private(set) var keysDone = 0

    init(keys: Int, perRequest: Int) {
        self.keys = keys
        self.perRequest = perRequest
    }

    var isComplete: Bool { keysDone == keys }
    var hasMore: Bool { next < keys || !again.isEmpty }
    var isHopeless: Bool { failures > Self.failuresMax }

    /// Returns the next range. The caller checks `hasMore` first.
    mutating func take() -> Range<Int> {
        if let range = again.popLast() { return range }
        let range = next..<min(next + perRequest, keys)
        next = range.upperBound
        return range
    }

    mutating func ended(_ range: Range<Int>, failed: Bool) {
        if failed {
            failures += 1
            again.append(range)
        } else {
            keysDone += range.count
        }
    }
}

/// Several requests insert keys concurrently. A key may be read after it and all keys before it
/// were inserted.
struct InsertOrder {
    private var next: Int
    private var open: Set<Int> = []

    init(first: Int) { next = first }

    mutating func take() -> Int {
        defer { next += 1 }
        open.insert(next)
        return next
    }

    mutating func ended(_ key: Int) { open.remove(key) }

    /// All keys below this one were inserted, or their insertion failed.
    var allBelow: Int { open.min() ?? next }
}
