/// Requests of the versioned space in words, as scenarios write them and reports show them:
///
///     if a=1, no b then c=2 for 30, d+5, get e else scan a..f
///
/// Conditions are `a=1`, `has a` and `no a`. Operations are `a=1` (put), `a+5`, `get a`, `erase a`,
/// `erase a..c`, `count a..c`, `scan a..c`, `touch a` and `touch a 30`. `..` contains all keys.
///
/// An optimistic transaction may end with `reading a, c..f`, and any write with `as NAME`, which is
/// its `Idempotency-Key`. A single read may end with a `ReplicaOption`.
internal import Base

enum VersionedWords {
    static func request(_ text: String, readAt version: UInt64? = nil) -> VersionedRequest? {
        var request = VersionedRequest(then: [])
        var rest = text
        request.name = cutEnd(of: &rest, after: " as ")
        request.option = ReplicaOption(cuttingFrom: &rest)
        if let version {
            let reads = cutEnd(of: &rest, after: " reading ")?.components(", ") ?? []
            let bounds = reads.map { $0.components("..").map { Key(utf8: $0) } }
            request.readSet = VersionedRequest.ReadSet(
                version: version, keys: bounds.filter { $0.count == 1 }.map { $0[0] },
                ranges: bounds.filter { $0.count > 1 }.map { KeyRange(start: $0[0], end: $0[1]) })
        }
        if let conditions = cut("if ", &rest, before: " then ") {
            let found = conditions.components(", ").map { comparison($0) }
            guard !found.contains(nil) else { return nil }
            request.comparisons = found.compactMap { $0 }
        }
        let branches = rest.components(" else ").map { branch in
            branch.components(", ").map { operation($0) }
        }
        guard branches.count <= 2, !branches.joined().contains(nil) else { return nil }
        request.then = branches[0].compactMap { $0 }
        request.otherwise = branches.count == 2 ? branches[1].compactMap { $0 } : []
        return request
    }

    /// `a..c`, `a..` or `..`; nil for a single key.
    static func range(_ text: String) -> KeyRange? {
        let bounds = text.components("..")
        guard bounds.count == 2 else { return nil }
        return KeyRange(
            start: Key(utf8: bounds[0]), end: bounds[1] == "" ? nil : Key(utf8: bounds[1]))
    }

    private static func cutEnd(of text: inout String, after word: String) -> String? {
        let parts = text.components(word)
        guard parts.count == 2 else { return nil }
        text = parts[0]
        return parts[1]
    }

    private static func cut(
        _ start: String, _ text: inout String, before end: String
    ) -> String? {
        let parts = text.components(end)
        guard text.hasPrefix(start), parts.count == 2 else { return nil }
        text = parts[1]
        return String(parts[0].dropFirst(start.count))
    }

    private static func comparison(_ text: String) -> VersionedRequest.Comparison? {
        let words = text.split(separator: " ").map(String.init)
        switch (words.count, words.first) {
        case (2, "has"): return .init(Key(utf8: words[1]), .exists(true))
        case (2, "no"): return .init(Key(utf8: words[1]), .exists(false))
        case (1, _):
            let parts = text.components("=")
            return parts.count == 2 ? .init(Key(utf8: parts[0]), .value(Bytes(parts[1].utf8))) : nil
        default: return nil
        }
    }

    private static func operation(_ text: String) -> VersionedRequest.Operation? {
        let words = text.split(separator: " ").map(String.init)
        guard let first = words.first else { return nil }
        guard words.count > 1, words[1] != "for" else { return change(words) }
        let bounds = words[1].components("..")
        let range = KeyRange(
            start: Key(utf8: bounds[0]),
            end: bounds.last == "" ? nil : bounds.last.map { Key(utf8: $0) })
        let key = Key(utf8: words[1])
        switch (first, bounds.count) {
        case ("get", 1): return .get(key)
        case ("erase", 1): return .delete(key)
        case ("erase", 2): return .deleteRange(range)
        case ("count", 2): return .count(range)
        case ("scan", 2): return .scan(range, reverse: words.last == "backwards", limit: 100)
        case ("touch", 1): return .touch(key, seconds: words.count > 2 ? UInt64(words[2]) : nil)
        default: return nil
        }
    }

    /// `x*500` is `x` with 500 spaces, which reports leave out.
    private static func value(_ text: String) -> Bytes {
        let parts = text.components("*")
        let count = parts.dropFirst().first.flatMap { Int($0) } ?? 0
        return Bytes((parts[0] + String(repeating: " ", count: count)).utf8)
    }

    /// `a=1`, `a=1 for 30`, `a+5`
    private static func change(_ words: [String]) -> VersionedRequest.Operation? {
        let parts = words[0].components("=")
        if parts.count == 2 {
            return .put(
                Key(utf8: parts[0]), value(parts[1]),
                seconds: words.count == 3 ? UInt64(words[2]) : nil)
        }
        let sum = words[0].components("+")
        guard sum.count == 2, let delta = Int64(sum[1]) else { return nil }
        return .increment(Key(utf8: sum[0]), delta)
    }

    // MARK: Responses

    static func shown(_ mismatch: Int?, _ results: [VersionedResult]) -> String {
        let shown = results.map(\.shown).joined(separator: ", ")
        guard let mismatch else { return shown }
        return "condition \(mismatch + 1) failed" + (shown.isEmpty ? "" : ", \(shown)")
    }
}

extension String {
    /// The parts between the occurrences of a separator.
    fileprivate func components(_ separator: String) -> [String] {
        var parts: [String] = []
        var rest = self[...]
        while let range = rest.firstRange(of: separator) {
            parts.append(String(rest[..<range.lowerBound]))
            rest = rest[range.upperBound...]
        }
        return parts + [String(rest)]
    }
}

extension KeyRange {
    fileprivate var shownBounds: String { "\(start.shown)..\(end?.shown ?? "")" }
}

extension VersionedRequest {
    var shown: String {
        if let name, isQuestion { return "outcome of \(name)" }
        var text = then.isEmpty ? "version" : readSet == nil ? "" : "commit "
        if !comparisons.isEmpty {
            text = "if " + comparisons.map(\.shown).joined(separator: ", ") + " then "
        }
        text += then.map(\.shown).joined(separator: ", ")
        if !otherwise.isEmpty {
            text += " else " + otherwise.map(\.shown).joined(separator: ", ")
        }
        let reads = readSet.map { $0.keys.map(\.shown) + $0.ranges.map(\.shownBounds) } ?? []
        if !reads.isEmpty { text += " reading " + reads.joined(separator: ", ") }
        if let option { text += " \(option.shown)" }
        if let name { text += " as \(name)" }
        return text + (version == nil ? "" : ", at an earlier version")
    }
}

extension VersionedRequest.Comparison {
    fileprivate var shown: String {
        switch expectation {
        case .exists(let exists): (exists ? "has " : "no ") + key.shown
        case .value(let value): "\(key.shown)=\(value.shownValue)"
        case .version(let version): "\(key.shown) has version \(version)"
        case .member(let least): "\(key.shown).n>=\(least)"
        }
    }
}

extension VersionedRequest.Operation {
    fileprivate var shown: String {
        func limit(_ seconds: UInt64?) -> String { seconds.map { " for \($0)" } ?? "" }
        return switch self {
        case .get(let key): "get \(key.shown)"
        case .scan(let range, let reverse, _):
            "scan \(range.shownBounds)" + (reverse ? " backwards" : "")
        case .count(let range): "count \(range.shownBounds)"
        case .put(let key, let value, let seconds):
            "\(key.shown)=\(value.shownValue)" + limit(seconds)
        case .delete(let key): "erase \(key.shown)"
        case .deleteRange(let range): "erase \(range.shownBounds)"
        case .increment(let key, let delta): "\(key.shown)+\(delta)"
        case .patch(let key, let delta, let seconds): "\(key.shown).n+\(delta)" + limit(seconds)
        case .insert(let prefix, let value): "insert \(value.shownValue) under \(prefix.shown)"
        case .touch(let key, let seconds): "touch \(key.shown)" + limit(seconds)
        }
    }
}

extension VersionedResult {
    fileprivate var shown: String {
        switch self {
        case .entry(let entry): entry?.value.shownValue ?? "nothing"
        case .page(let entries, _):
            entries.isEmpty
                ? "no entries"
                : entries.map { "\($0.key.shown)=\($0.value.shownValue)" }.joined(separator: " ")
        case .counted(let count): "\(count) keys"
        case .written: "written"
        case .inserted(let key): key.shown
        case .number(let number): "\(number)"
        case .touched(let isThere): isThere ? "touched" : "nothing"
        }
    }
}
