/// Counts the values that an import replaces, so that its report can name them.
///
/// Each batch is read before its first attempt. The previous values of the writes would not do,
/// because a repeated write returns its own value. An import into an empty prefix reads nothing.
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct ReplacedValues {
    enum Prefix {
        case unasked, empty, used
        /// The token may read only below these prefixes, which do not cover that of the import.
        case limited([Bytes])
        /// The values cannot be read, for this reason.
        case unreadable(String)
    }

    /// The state of the prefix before the first write.
    private(set) var state = Prefix.unasked
    private(set) var count = 0
    private var first: Bytes?
    /// A version at which the cluster had all the replaced values; nil in the raw space.
    private var version: String?
    /// The keys of the current batch that have another value.
    private var differing = Set<Bytes>()
    private let stored: StoredKeys
    private let prefix: String?

    init(below prefix: String?, in stored: StoredKeys) {
        self.prefix = prefix
        self.stored = stored
    }

    /// Reads the values that these entries will replace. An import needs no right to read, so only
    /// a failure that would also stop the writes is thrown.
    mutating func read(_ entries: [ImportEntry]) async throws(CommandFailure) {
        differing = []
        do throws(CommandFailure) {
            if case .unasked = state { state = try await ask() }
            switch state {
            case .unasked, .empty, .unreadable: return
            case .used: break
            case .limited(let prefixes):
                let hidden = entries.first { entry in
                    !prefixes.contains { entry.key.starts(with: $0) }
                }
                guard let hidden else { break }
                return state = .unreadable("the token may not read \(CSVReader.shown(hidden.key))")
            }
            let bytes = entries.reduce(0) { $0 + $1.key.count + $1.value.count }
            guard entries.isEmpty || stored.token.reserveReads(entries.count, bytes: bytes) else {
                return state = .unreadable("reading them would use up the limit of the token")
            }
            try await stored.read(entries.map(\.key)) { index, result throws(CommandFailure) in
                let entry = entries[index]
                try result.check(line: entry.line)
                version = version ?? result.text("version")
                // Of several entries with one key, the last remains.
                if let value = result.object("entry")?.bytes("value"), value != entry.value {
                    differing.insert(entry.key)
                } else {
                    differing.remove(entry.key)
                }
            }
        } catch  where !error.isWorthRepeating {
            state = .unreadable(error.diagnosis?.fact ?? "the node refuses to read")
        }
    }

    /// Notes that the import has written a key of the current batch for the first time.
    mutating func noteWritten(_ key: Bytes) {
        guard differing.contains(key) else { return }
        count += 1
        first = first ?? key
    }

    /// Whether `count` is complete.
    var isKnown: Bool { if case .unreadable = state { false } else { true } }

    var warnings: [Diagnosis] {
        var all: [Diagnosis] = []
        if let first {
            let keys = counted(count, "key that had another value", "keys that had other values")
            let fact =
                "the import has overwritten \(keys), \(count > 1 ? "beginning with " : "")"
                + CSVReader.shown(first)
            all.append(Diagnosis(.warning, "values_replaced", fact, advice: undoAdvice))
        }
        if case .unreadable(let reason) = state {
            let fact = "the import cannot tell whether it has replaced values: \(reason)"
            all.append(Diagnosis(.warning, "values_unchecked", fact, advice: nil))
        }
        return all
    }

    private var undoAdvice: String? {
        guard stored.server.space == .versioned, let version else { return nil }
        let range = prefix?.isEmpty == false ? ImportOptions.word("prefix", prefix) : " --all"
        return stored.server.keyCommand(
            "undo\(range) --to \(TextTable.printable(version)) --dry-run",
            because: "if that was a mistake; it also takes back the writes of others")
    }

    private func ask() async throws(CommandFailure) -> Prefix {
        let readable = try await stored.token.readablePrefixes()
        guard readable.contains(where: { (prefix ?? "").utf8.starts(with: $0) }) else {
            return .limited(readable)
        }
        return try await stored.hasKeys(prefix ?? "") == false ? .empty : .used
    }
}
