/// Lets answers that carry the same large value share one copy of it.
///
/// A hundred clients that ask for one value of 4 MiB and read slowly would otherwise hold 400 MiB
/// of equal bytes. The last few large values that were answered are remembered; one that is read
/// again and is still equal is replaced by the remembered array, which Swift shares by reference.
/// So is its fingerprint, which costs three times as much as to compare. Bounded by count, so by 32
/// MiB a core.
internal import API
internal import Base
internal import Commands
internal import Raw

struct LargeValues: Sendable {
    static let entries = 8

    private var recent: [(key: Key, value: Bytes, fingerprint: Fingerprint?)] = []

    /// - Returns: the number of bytes that are shared with other responses.
    mutating func share(_ outcomes: inout [Outcome], for commands: [Command]) -> Int {
        var sharedBytes = 0
        for index in outcomes.indices {
            guard case .raw(.found(let found)) = outcomes[index],
                found.value.count >= Limits.sharedAnswerBytes,
                case .raw(.get(let key)) = commands[index]
            else { continue }
            guard let value = remembered(key, found.value) else { continue }
            sharedBytes += value.count
            outcomes[index] = .raw(.found(RawValue(value: value, expiresAt: found.expiresAt)))
        }
        return sharedBytes
    }

    /// Returns the cached copy of an equal value, or caches this one and returns nil.
    private mutating func remembered(_ key: Key, _ value: Bytes) -> Bytes? {
        if let index = recent.firstIndex(where: { $0.key == key }) {
            let entry = recent.remove(at: index)
            if entry.value.isIdentical(to: value) {
                recent.append(entry)
                return entry.value
            }
        }
        if recent.count == Self.entries { recent.removeFirst() }
        recent.append((key, value, nil))
        return nil
    }

    /// The fingerprint of a single-value response; nil if the value is not cached.
    mutating func fingerprint(
        of outcomes: [Outcome], for lane: AnswerFormat.Lane
    ) -> Fingerprint? {
        guard case .value = lane, case .raw(.found(let found))? = outcomes.first,
            let index = recent.lastIndex(where: { $0.value.sharesStorage(with: found.value) })
        else { return nil }
        let fingerprint = recent[index].fingerprint ?? Fingerprint(of: found.value)
        recent[index].fingerprint = fingerprint
        return fingerprint
    }
}

extension Bytes {
    /// Whether both arrays use the same buffer, which implies that they are equal.
    fileprivate func sharesStorage(with other: Bytes) -> Bool {
        count == other.count
            && withUnsafeBytes { a in
                other.withUnsafeBytes { b in a.baseAddress == b.baseAddress }
            }
    }

    /// Equality by one `memcmp`.
    fileprivate func isIdentical(to other: Bytes) -> Bool {
        count == other.count
            && withUnsafeBytes { a in other.withUnsafeBytes { b in compareBytes(a, b) == 0 } }
    }
}
