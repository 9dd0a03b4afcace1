/// Entity tags and preconditions (RFC 9110 §8.8.3 and §13) in the raw space, where the tag is the
/// fingerprint of the value: 32 lower-case hexadecimal digits in quotes.
///
/// Quotes are optional in requests, because shells remove them. A tag in another format is valid,
/// but matches nothing.
package import Base
internal import Raw
package import Transactions

extension Fingerprint {
    /// 32 lower-case hexadecimal digits without quotes, as in JSON.
    package var tag: Bytes { Bytes(count: 32, fill: writeDigits) }

    /// The tag in quotes, as in the ETag field.
    package var quotedTag: Bytes { Bytes(count: Self.quotedCount, fill: writeQuoted) }

    package static let quotedCount = 34

    /// Writes `quotedCount` bytes.
    package func writeQuoted(to text: UnsafeMutablePointer<UInt8>) {
        text[0] = UInt8(ascii: "\"")
        writeDigits(to: text + 1)
        text[33] = UInt8(ascii: "\"")
    }

    // Hot path: once per raw GET.
    private func writeDigits(to text: UnsafeMutablePointer<UInt8>) {
        let words = (
            Self.digits(high >> 32), Self.digits(high), Self.digits(low >> 32), Self.digits(low)
        )
        UnsafeMutableRawPointer(text).storeBytes(
            of: words, as: (UInt64, UInt64, UInt64, UInt64).self)
    }

    /// The eight digits of the lower half. It gives each its own byte, and converts all at once.
    private static func digits(_ value: UInt64) -> UInt64 {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var spread = value & 0xFFFF_FFFF
        spread = (spread | spread << 16) & 0x0000_FFFF_0000_FFFF
        spread = (spread | spread << 8) & 0x00FF_00FF_00FF_00FF
        spread = (spread | spread << 4) & 0x0F0F_0F0F_0F0F_0F0F
        let letters: UInt64 = ((spread + ones * 6) >> 4) & ones
        return (spread + ones * 0x30 + letters * 0x27).bigEndian
    }

    /// Returns nil unless the tag has 32 lower-case hexadecimal digits, because tags are compared
    /// byte for byte.
    package init?(tag: ArraySlice<UInt8>) {
        guard tag.count == 32 else { return nil }
        var words: (UInt64, UInt64) = (0, 0)
        for (index, byte) in tag.enumerated() {
            guard let digit = PercentCoding.hexDigit(byte), byte > 0x60 || byte < 0x3A else {
                return nil
            }
            if index < 16 {
                words.0 = words.0 << 4 | UInt64(digit)
            } else {
                words.1 = words.1 << 4 | UInt64(digit)
            }
        }
        self.init(high: words.0, low: words.1)
    }
}

/// The value of If-Match or If-None-Match.
package enum EntityTagList: Hashable, Sendable {
    package struct Tag: Hashable, Sendable {
        package var isWeak: Bool
        /// nil for a tag that this service cannot have sent.
        package var fingerprint: Fingerprint?
        /// The fingerprint of a tag to which a compressing proxy has appended a suffix: `-gzip`
        /// (Apache, Caddy), `--gzip` (Jetty), `-br`, `;gzip`.
        package var suffixed: Fingerprint?
        /// The version that the tag contains in the versioned space; nil for other tags.
        package var version: Timestamp?
        /// The fingerprint for the strong comparison, in which a weak tag matches nothing.
        package var strongFingerprint: Fingerprint? { isWeak ? nil : fingerprint }
        /// The fingerprint of a tag that a proxy has made weak (nginx, CDNs) or extended by a
        /// suffix.
        var altered: Fingerprint? { suffixed ?? (isWeak ? fingerprint : nil) }
        /// The version in a tag to which a compressing proxy has appended a suffix.
        var suffixedVersion: Timestamp?
        var alteredVersion: Timestamp? { suffixedVersion ?? (isWeak ? version : nil) }
    }

    /// `*`
    case any
    case tags([Tag])

    /// Returns nil if the text is not a list of entity tags.
    package init?(_ text: ArraySlice<UInt8>) {
        var rest = text.trimmingSpace
        if rest.elementsEqual("*".utf8) {
            self = .any
            return
        }
        var tags: [Tag] = []
        while true {
            // A list may contain empty elements (§5.6.1.2).
            while rest.first == UInt8(ascii: ",") || rest.first?.isSpace == true {
                rest = rest.dropFirst()
            }
            guard !rest.isEmpty else { break }
            guard let tag = Self.readTag(&rest) else { return nil }
            tags.append(tag)
            rest = rest.drop { $0.isSpace }
            guard rest.isEmpty || rest.first == UInt8(ascii: ",") else { return nil }
        }
        guard !tags.isEmpty else { return nil }
        self = .tags(tags)
    }

    private static func readTag(_ rest: inout ArraySlice<UInt8>) -> Tag? {
        let isWeak = rest.starts(with: "W/".utf8)
        if isWeak { rest = rest.dropFirst(2) }
        let opaque: ArraySlice<UInt8>
        if rest.first == UInt8(ascii: "\"") {
            rest = rest.dropFirst()
            opaque = rest.prefix { $0 != UInt8(ascii: "\"") }
            rest = rest.dropFirst(opaque.count)
            guard rest.popFirst() != nil, opaque.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
                return nil
            }
        } else {
            opaque = rest.prefix {
                $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: ",") && $0 != UInt8(ascii: "\"")
                    && $0 != UInt8(ascii: "*")
            }
            rest = rest.dropFirst(opaque.count)
            guard !opaque.isEmpty else { return nil }
        }
        return Tag(
            isWeak: isWeak, fingerprint: Fingerprint(tag: opaque),
            suffixed: tag(of: 32, before: opaque).flatMap { Fingerprint(tag: $0) },
            version: version(opaque),
            suffixedVersion: tag(
                of: opaque.prefix { (0x30...0x39).contains($0) }.count, before: opaque
            )
            .flatMap { version($0) })
    }

    private static func version(_ text: ArraySlice<UInt8>) -> Timestamp? {
        UInt64(decimal: text).map { Timestamp(rawValue: $0) }
    }

    /// Returns the first bytes of a tag if a suffix follows that a proxy may have appended.
    private static func tag(
        of count: Int, before opaque: ArraySlice<UInt8>
    ) -> ArraySlice<UInt8>? {
        guard let next = opaque.dropFirst(count).first, "-;:+._/".utf8.contains(next) else {
            return nil
        }
        return opaque.prefix(count)
    }

    /// Tags that match nothing because a proxy has changed them. If one of them is the tag of the
    /// value, the error message explains it.
    package var alteredTags: [Fingerprint] {
        switch self {
        case .any: []
        case .tags(let tags): tags.compactMap(\.altered)
        }
    }

    /// The changed tags of the versioned space, where a tag is a version.
    package var alteredVersions: [Timestamp] {
        switch self {
        case .any: []
        case .tags(let tags): tags.compactMap(\.alteredVersion)
        }
    }

    /// The weak comparison, for If-None-Match.
    package func matchesWeakly(_ actual: Fingerprint) -> Bool {
        switch self {
        case .any: true
        case .tags(let tags): tags.contains { $0.fingerprint == actual }
        }
    }

    /// The strong comparison, for If-Match.
    package func matchesStrongly(_ actual: Fingerprint) -> Bool {
        switch self {
        case .any: true
        case .tags(let tags): tags.contains { $0.strongFingerprint == actual }
        }
    }
}

/// The two conditional header fields that are supported.
package struct Preconditions: Hashable, Sendable {
    package var ifMatch: EntityTagList?
    package var ifNoneMatch: EntityTagList?

    package var isEmpty: Bool { ifMatch == nil && ifNoneMatch == nil }

    init() {}

    init(_ headers: RequestHeaders) throws(Problem) {
        ifMatch = try Self.list(headers, .ifMatch)
        ifNoneMatch = try Self.list(headers, .ifNoneMatch)
    }

    /// Repeated fields form one list (RFC 9110 §5.3).
    private static func list(
        _ headers: RequestHeaders, _ name: HeaderName
    ) throws(Problem) -> EntityTagList? {
        var joined: Bytes?
        for field in headers.fields where field.name == name {
            joined = joined.map { $0 + [UInt8(ascii: ",")] + field.value } ?? field.value
        }
        guard let joined else { return nil }
        guard let list = EntityTagList(joined[...]) else {
            throw .mistake(
                .invalidArgument, at: name.rawValue,
                "Must be * or a list of entity tags, such as \"0123…\", each in double quotes.")
        }
        return list
    }

    /// The condition of a write, which combines both fields (RFC 9110 §13.2.2: If-Match first, then
    /// If-None-Match).
    func writeCondition() -> RawCondition {
        switch (ifMatch, ifNoneMatch) {
        case (nil, nil): return .none
        case (.any, nil): return .present
        case (.tags(let tags), nil): return .matchesAny(tags.compactMap(\.strongFingerprint))
        case (nil, .any): return .absent
        case (nil, .tags(let tags)): return .matchesNone(tags.compactMap(\.fingerprint))
        // This combination is never true: the key would have to exist and to be absent.
        case (_?, .any): return .matchesAny([])
        case (.tags(let wanted), .tags(let refused)):
            let refused = refused.compactMap(\.fingerprint)
            return .matchesAny(
                wanted.compactMap(\.strongFingerprint).filter { !refused.contains($0) })
        case (.any, .tags(let refused)):
            return .presentMatchingNone(refused.compactMap(\.fingerprint))
        }
    }
}
