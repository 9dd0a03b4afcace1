/// The versioned space as it was at any version: all commits in the order of their timestamps.
///
/// It is a model of one-request transactions over all versions in the log, including removed ones.
/// It shares no code with the node.
internal import Base

package struct VersionReplay {
    typealias Write = VersionedChange.Write

    /// The versions of each key, oldest first.
    private(set) var writes: [Key: [Write]] = [:]
    private var keys: [Key] = []
    private var atVersion: [UInt64: [Write]] = [:]

    package init(_ changes: [VersionedChange]) {
        for write in changes.flatMap(\.writes) {
            writes[write.key, default: []].append(write)
            atVersion[write.version, default: []].append(write)
        }
        for key in writes.keys { writes[key]?.sort { $0.version < $1.version } }
        keys = writes.keys.sorted()
    }

    /// The writes committed at this version.
    func committed(at version: UInt64) -> [Write] { atVersion[version] ?? [] }

    func entry(_ key: Key, at version: UInt64) -> VersionedEntry? {
        writes[key]?.last { $0.version <= version }?.entry(at: version)
    }

    /// Worlds have hundreds of keys, and nearly every request reads a range of them.
    func keys(in range: KeyRange) -> ArraySlice<Key> {
        var (low, high) = (0, keys.count)
        while low < high {
            let middle = (low + high) / 2
            if keys[middle] < range.start { low = middle + 1 } else { high = middle }
        }
        return keys[low...].prefix { range.contains($0) }
    }

    // MARK: Transactions

    struct Outcome {
        var mismatch: Int?
        var results: [VersionedResult] = []
        var writes: [Key: Write] = [:]

        /// Whether a response matches. A transaction reads its own writes without an expiry time,
        /// because they are not committed yet.
        func agrees(
            _ mismatch: Int?, _ results: [VersionedResult], at version: UInt64
        ) -> Bool {
            func plain(_ results: [VersionedResult]) -> [VersionedResult] {
                results.map { $0.withoutExpiry(ofVersion: version) }
            }
            return mismatch == self.mismatch && plain(results) == plain(self.results)
        }
    }

    /// Runs a request alone on the state at version `read`. Its writes get `version`.
    func outcome(
        of request: VersionedRequest, reading read: UInt64, at version: UInt64,
        goesOn: (Int) -> Bool
    ) -> Outcome {
        var run = Run(replay: self, read: read, version: version)
        let mismatch = request.comparisons.firstIndex { !run.holds($0) }
        run.outcome.mismatch = mismatch
        let branch = mismatch == nil ? request.then : request.otherwise
        for (place, operation) in branch.enumerated() {
            run.outcome.results.append(run.result(of: operation, goesOn: goesOn(place)))
        }
        return run.outcome
    }

    private struct Run {
        let replay: VersionReplay
        let read: UInt64
        let version: UInt64
        var outcome = Outcome()

        func entry(_ key: Key) -> VersionedEntry? {
            if let own = outcome.writes[key] { return own.entry(at: version) }
            let wall = Write.wall(version)
            guard let found = replay.entry(key, at: read),
                found.expiresAt.map({ $0 > wall }) ?? true
            else { return nil }
            return found
        }

        func entries(_ range: KeyRange) -> [VersionedEntry] {
            let own = outcome.writes.keys.filter {
                replay.writes[$0] == nil && range.contains($0)
            }
            let stored = replay.keys(in: range)
            let all = own.isEmpty ? Array(stored) : (stored + own).sorted()
            return all.compactMap { entry($0) }
        }

        func holds(_ comparison: VersionedRequest.Comparison) -> Bool {
            let found = entry(comparison.key)
            return switch comparison.expectation {
            case .exists(let exists): (found != nil) == exists
            case .value(let value): found?.value == value
            case .version(let version): found?.version == version
            case .member(let least): found?.member.map { $0 >= least } ?? false
            }
        }

        private mutating func put(_ key: Key, _ value: Bytes?, expiresAt: WallTime?) {
            outcome.writes[key] = Write(key, version: version, value, expiresAt: expiresAt)
        }

        private func expiry(_ seconds: UInt64?) -> WallTime? {
            seconds.map { Write.wall(version).adding(seconds: $0) }
        }

        mutating func result(
            of operation: VersionedRequest.Operation, goesOn: Bool
        ) -> VersionedResult {
            switch operation {
            case .get(let key): return .entry(entry(key))
            case .count(let range): return .counted(entries(range).count)
            case .scan(let range, let reverse, let limit):
                let all = reverse ? entries(range).reversed() : entries(range)
                // A full page has a cursor, even if nothing is behind it.
                return .page(
                    Array(all.prefix(limit)),
                    goesOn: all.count > limit || all.count == limit && goesOn)
            case .put(let key, let value, let seconds):
                put(key, value, expiresAt: expiry(seconds))
                return .written
            case .delete(let key):
                put(key, nil, expiresAt: nil)
                return .written
            case .deleteRange(let range):
                let found = entries(range)
                for entry in found { put(entry.key, nil, expiresAt: nil) }
                return .counted(found.count)
            case .increment(let key, let delta):
                let found = entry(key)
                let before = found.flatMap { Int64(String(decoding: $0.value, as: UTF8.self)) }
                let sum = (before ?? 0) + delta
                put(key, Bytes("\(sum)".utf8), expiresAt: found?.expiresAt)
                return .number(sum)
            case .patch(let key, let delta, let seconds):
                let found = entry(key)
                let value = Bytes("{\"n\":\((found?.member ?? 0) + delta)}".utf8)
                put(key, value, expiresAt: found == nil ? expiry(seconds) : found?.expiresAt)
                return .written
            case .insert(let prefix, let value):
                // The node chooses the key. It must have the prefix, and have had no value.
                let made = replay.committed(at: version).first {
                    $0.value == value && $0.key.bytes.starts(with: prefix.bytes)
                        && entry($0.key) == nil
                }
                put(made?.key ?? prefix, value, expiresAt: nil)
                return .inserted(made?.key ?? prefix)
            case .touch(let key, let seconds):
                guard let found = entry(key) else { return .touched(false) }
                put(key, found.value, expiresAt: expiry(seconds))
                return .touched(true)
            }
        }
    }
}

extension VersionedEntry {
    /// The number in `{"n":7}`.
    fileprivate var member: Int64? {
        Int64(String(decoding: value.dropFirst("{\"n\":".utf8.count).dropLast(), as: UTF8.self))
    }
}

extension VersionedResult {
    fileprivate func withoutExpiry(ofVersion version: UInt64) -> VersionedResult {
        func plain(_ entry: VersionedEntry) -> VersionedEntry {
            guard entry.version == version else { return entry }
            return VersionedEntry(entry.key, entry.value, version: version)
        }
        return switch self {
        case .entry(let entry): .entry(entry.map(plain))
        case .page(let entries, let goesOn): .page(entries.map(plain), goesOn: goesOn)
        case .counted, .written, .number, .touched, .inserted: self
        }
    }
}

extension [VersionedResult] {
    /// Whether the page at that place had a cursor.
    func goesOn(_ place: Int) -> Bool {
        guard indices.contains(place), case .page(_, let goesOn) = self[place] else {
            return false
        }
        return goesOn
    }
}
