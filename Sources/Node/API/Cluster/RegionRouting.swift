/// The list of regions and the request to split one.
///
/// A cursor contains a position in the key space and no region id, so it stays valid after splits.
package import Base
package import Replication

/// The parameters of `GET /v1/regions`. All keys here are borders (`KeySpace`).
package enum RegionQuery: Hashable, Sendable {
    /// The region that contains a key.
    case key(Key)
    /// The regions from the one that contains a key on.
    case page(from: Key, limit: Int)

    /// The default and maximum number of regions on a page: about 400 KB with three replicas.
    package static let limitMax = 1_000
    /// Bytes of start keys after which a page ends. Each appears twice, and JSON needs up to six
    /// bytes for one, so the response stays below 4 MiB.
    private static let keyBytesMax = 128 << 10

    /// The key of the first region, and the number of regions that `select` needs from there.
    package var extent: (start: Key, count: Int) {
        switch self {
        case .key(let key): (key, 1)
        case .page(let from, let limit): (from, limit + 1)
        }
    }

    /// Returns the number of regions in the response, and the first key of the next page.
    /// - Parameter regions: the regions of `extent` in key order. A store that is still receiving
    ///   snapshots lacks some.
    package func select(from regions: [RegionDescriptor]) -> (count: Int, next: Key?) {
        switch self {
        case .key(let key): return (regions.first?.range.contains(key) == true ? 1 : 0, nil)
        case .page(_, let limit):
            var keyBytes = 0
            for (count, region) in regions.enumerated() {
                guard count < limit, keyBytes < Self.keyBytesMax else {
                    return (count, region.range.start)
                }
                keyBytes += region.range.start.bytes.count
            }
            return (regions.count, nil)
        }
    }

    /// The first byte of a cursor, which distinguishes it from the cursor of a scan.
    fileprivate static let cursorKind = UInt8(ascii: "R")

    static func cursor(at key: Key) -> Bytes { Base64.encodeForURL([cursorKind] + key.bytes) }
}

extension Router {
    static func regions(_ fields: Fields) throws(Problem) -> Operation {
        let pretty = try fields.isPretty()
        let limit = try fields.integer(.limit, in: 1...UInt64(RegionQuery.limitMax))
        let from = try position(fields)
        let space = try space(fields)
        guard try fields.bytes(.key) != nil else {
            let count = limit.map { Int($0) } ?? RegionQuery.limitMax
            return .stores(.regions(.page(from: from ?? .least, limit: count)), pretty: pretty)
        }
        guard from == nil else {
            throw fields.mistake(.invalidArgument, .cursor, "Give a key or a cursor, not both.")
        }
        return .stores(.regions(.key(space.border(at: try fields.key()))), pretty: pretty)
    }

    private static func position(_ fields: Fields) throws(Problem) -> Key? {
        guard let text = try fields.cursorText() else { return nil }
        let invalid = fields.mistake(
            .cursorInvalid, .cursor, "Must be the next_cursor of a page of regions, unchanged.")
        let bytes: Bytes
        do throws(DecodeError) { bytes = try Base64.decode(text) } catch { throw invalid }
        guard bytes.first == RegionQuery.cursorKind else { throw invalid }
        return Key(Bytes(bytes.dropFirst()))
    }

    static func space(_ fields: Fields) throws(Problem) -> KeySpace {
        let name = try fields.text(.space) { String(decoding: $0, as: UTF8.self) }
        guard let found = KeySpace(rawValue: name ?? KeySpace.raw.rawValue) else {
            throw fields.mistake(.invalidArgument, .space, "Must be raw or kv.")
        }
        return found
    }

    static func splitBorder(_ request: Request) throws(Problem) -> Key {
        try readBody(request, allowed: FieldNames(.key, .keyBase64, .space)) {
            (_, fields) throws(Problem) in try space(fields).border(at: fields.key())
        }
    }
}
