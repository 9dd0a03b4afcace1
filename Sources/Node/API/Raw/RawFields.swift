/// Converts fields to the parts of raw commands: keys, values, ranges and conditions.
internal import Base
internal import Raw

extension Problem {
    static func keyTooLarge(_ count: Int, at pointer: String) -> Problem {
        var problem = mistake(
            .keyTooLarge, at: pointer,
            "A key has at most \(Limits.keyBytes) bytes; this one has \(count).")
        problem.limit = Limits.keyBytes
        problem.actual = count
        return problem
    }

    static func valueTooLarge(_ count: Int, at pointer: String) -> Problem {
        var problem = mistake(
            .valueTooLarge, at: pointer,
            "A value has at most \(Limits.valueBytes) bytes; this one has \(count).")
        problem.limit = Limits.valueBytes
        problem.actual = count
        return problem
    }

    static let keyEmptyAdvice =
        "The empty key is not legal: a key has 1 to \(Limits.keyBytes) bytes."
}

extension Fields {
    /// Reads the required key.
    func key() throws(Problem) -> Key {
        guard let bytes = try bytes(.key) else {
            throw mistake(.invalidArgument, .key, "Required: key, or key_base64.")
        }
        guard !bytes.isEmpty else {
            throw mistake(.keyEmpty, given(.key), Problem.keyEmptyAdvice)
        }
        guard bytes.count <= Limits.keyBytes else {
            throw .keyTooLarge(bytes.count, at: place.pointer(to: given(.key).text))
        }
        return Key(bytes)
    }

    func optionalValue(_ name: FieldName) throws(Problem) -> Bytes? {
        let name = name == .value && names.contains(.valueJSON) ? .valueJSON : name
        guard let bytes = try name == .valueJSON ? embeddedValue() : bytes(name) else { return nil }
        guard bytes.count <= Limits.valueBytes else {
            throw .valueTooLarge(bytes.count, at: place.pointer(to: given(name).text))
        }
        return bytes
    }

    /// Reads the required value, which may be empty.
    func value() throws(Problem) -> Bytes {
        guard let value = try optionalValue(.value) else {
            throw mistake(
                .invalidArgument, nulls.contains(.valueJSON) ? .valueJSON : .value,
                "Required: value, value_base64 or value_json.")
        }
        return value
    }

    func timeToLive() throws(Problem) -> UInt64? {
        try integer(.timeToLive, in: 1...Limits.timeToLiveSecondsMax)
    }

    /// Reads `ttl_seconds`, or `persist` as nil. A permanent value has to be requested explicitly,
    /// so that a lost `ttl_seconds` cannot make a lock permanent.
    func timeToLiveOrPersist() throws(Problem) -> UInt64? {
        let timeToLive = try timeToLive()
        let persists = try flag(.persist) ?? false
        guard (timeToLive != nil) != persists else {
            throw mistake(
                .invalidArgument, .timeToLive,
                "Give ttl_seconds, or \"persist\":true for a value that is never to expire, and "
                    + "not both.")
        }
        return timeToLive
    }

    // MARK: Ranges

    static let boundNames = FieldNames(
        .prefix, .prefixBase64, .start, .startBase64, .end, .endBase64)

    struct Bounds: Hashable, Sendable {
        var range: KeyRange
        /// Length of the prefix, in which no delimiter is searched.
        var prefixCount = 0
    }

    /// Reads `prefix`, or `start` and `end` (half-open; empty or absent bounds are open). Returns
    /// nil if there are none.
    func bounds() throws(Problem) -> Bounds? {
        guard !names.isDisjoint(with: Self.boundNames) else { return nil }
        if let prefix = try bound(.prefix) {
            let others = FieldNames(.start, .startBase64, .end, .endBase64)
            if let other = names.intersection(others).names.first {
                throw mistake(
                    .invalidRange, other,
                    "Give a prefix, or start and end, not both.")
            }
            return Bounds(range: KeyRange(prefix: prefix), prefixCount: prefix.bytes.count)
        }
        let start = try bound(.start) ?? .least
        var end = try bound(.end)
        if end?.bytes.isEmpty == true { end = nil }
        if let end, end < start {
            throw mistake(.invalidRange, given(.end), "The end lies before the start.")
        }
        return Bounds(range: KeyRange(start: start, end: end))
    }

    func bound(_ name: FieldName) throws(Problem) -> Key? {
        guard let bytes = try bytes(name) else { return nil }
        guard bytes.count <= Limits.keyBytes else {
            throw .keyTooLarge(bytes.count, at: place.pointer(to: given(name).text))
        }
        return Key(bytes)
    }

    /// Reads the range of a deletion. It has to be specified, so that a forgotten bound does not
    /// delete everything.
    func boundsOfDeletion() throws(Problem) -> KeyRange {
        let all = try flag(.all) ?? false
        let range = try bounds()?.range
        if all {
            guard range == nil else {
                throw mistake(
                    .invalidRange, .all, "Give a bound, or all, not both.")
            }
            return .all
        }
        try refuseLostBound()
        guard let range, range != .all else {
            throw mistake(
                .invalidRange, .all,
                "Give a prefix, start or end that is not empty; or \"all\":true for every key."
            )
        }
        return range
    }

    /// Refuses null for one of two bounds. A client that lost the bound sends null, and as an
    /// omitted bound it would extend the deletion to the first or the last key.
    func refuseLostBound() throws(Problem) {
        let start = FieldNames(.start, .startBase64)
        let end = FieldNames(.end, .endBase64)
        for (given, other) in [(start, end), (end, start)]
        where !names.isDisjoint(with: given) && names.isDisjoint(with: other) {
            guard let lost = nulls.intersection(other).names.first else { continue }
            throw .mistake(
                .invalidRange, at: place.pointer(to: lost.text),
                "null is refused here, since it could be a bound that was lost. For no bound on "
                    + "this side give \"\", or leave the field out.")
        }
    }

    // MARK: Conditions in a body or a query

    /// Reads `if_etag` and `if_absent`.
    func condition() throws(Problem) -> RawCondition {
        let isAbsent = try flag(.ifAbsent) ?? false
        let tag = try text(.ifEntityTag) { EntityTagList(Bytes($0)[...]) }
        guard let tag else { return isAbsent ? .absent : .none }
        guard !isAbsent else {
            throw mistake(
                .invalidArgument, .ifAbsent, "Give if_etag or if_absent, not both.")
        }
        switch tag {
        case .any: return .present
        case .tags(let tags) where tags.count == 1 && tags[0].fingerprint != nil:
            return .matchesAny(tags.compactMap(\.strongFingerprint))
        default:
            let isAltered = tag?.alteredTags.isEmpty == false
            throw mistake(
                .invalidArgument, .ifEntityTag,
                "Must be an etag as this service gives it, 32 hexadecimal digits, or *."
                    + (isAltered
                        ? " A proxy that compresses answers has probably added the rest: "
                            + "leave it out." : ""))
        }
    }

    /// `EntityTagList.alteredTags` of `if_etag`, or of the header field.
    func alteredTags(_ preconditions: Preconditions? = nil) throws(Problem) -> [Fingerprint] {
        if let ifMatch = preconditions?.ifMatch { return ifMatch.alteredTags }
        guard names.contains(.ifEntityTag) else { return [] }
        let tags = try text(.ifEntityTag) { EntityTagList(Bytes($0)[...])?.alteredTags }
        return tags.flatMap { $0 } ?? []
    }
}
