/// Claims, probes and listings of unique indexes between stores; see `Claims` in `peers.proto`.
internal import Base
internal import Replication
internal import Transactions

/// The fields of all these messages, of which each uses a few.
struct ClaimRecord {
    private var index = Timestamp.zero
    private var name = ""
    private var keys: KeyRange?
    private var rows: [Claim] = []
    private var start = Timestamp.zero
    private var doubts: Probe.Doubts?
    private var refused: Key?
    private var last: Claim?
    private var limit = 0
    private var isHidden = false
    private var namesHolders = false
    private var holders: [Holder] = []

    init(_ claims: IndexClaims) {
        (index, name, keys, rows) = (claims.index, claims.name, claims.keys, claims.all)
        isHidden = claims.isHidden
    }

    init(_ probe: Probe) {
        self.init(probe.claims)
        (start, doubts, namesHolders) = (probe.start, probe.doubts, probe.namesHolders)
    }

    init(_ report: ProbeReport) {
        (refused, doubts, keys) = (report.refused, report.doubts, report.rest)
        holders = report.holders
    }

    init(_ listing: CellListing) {
        (index, keys, last, limit) = (listing.index, listing.keys, listing.after, listing.limit)
    }

    init(_ page: CellPage) { (rows, last, keys) = (page.rows, page.last, page.rest) }

    var claims: IndexClaims {
        var claims = IndexClaims(rows, index: index, name: name, keys: keys ?? .all)
        claims.isHidden = isHidden
        return claims
    }

    var report: ProbeReport {
        var report = ProbeReport(refused: refused, doubts: doubts, rest: keys)
        report.holders = holders
        return report
    }

    var page: CellPage { CellPage(rows: rows, last: last, rest: keys) }
    var listing: CellListing {
        CellListing(index: index, keys: keys ?? .all, after: last, limit: limit)
    }

    var probe: Probe {
        var probe = Probe(claims, of: start)
        (probe.doubts, probe.namesHolders) = (doubts, namesHolders)
        return probe
    }

    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: index.rawValue)
            bytes.appendField(2, bytes: Bytes(name.utf8))
            if let keys { bytes.appendField(3, range: keys) }
            for row in rows { Self.append(row, 4, to: &bytes) }
            bytes.appendField(5, varint: start.rawValue)
            bytes.appendField(6, bool: doubts != nil)
            for lock in doubts?.locks ?? [] { bytes.appendField(7, lock: lock) }
            for key in doubts?.expired ?? [] { bytes.appendField(8, optionalBytes: key.bytes) }
            bytes.appendField(9, optionalBytes: refused?.bytes)
            if let last { Self.append(last, 10, to: &bytes) }
            bytes.appendField(11, varint: UInt64(limit))
            bytes.appendField(12, bool: isHidden)
            bytes.appendField(13, bool: doubts?.willEnd == true)
            bytes.appendField(14, bool: namesHolders)
            for holder in holders {
                bytes.appendMessage(15) { bytes in
                    Self.append(holder.claim, 1, to: &bytes)
                    bytes.appendField(2, bytes: holder.row.bytes)
                    bytes.appendField(3, bool: holder.isLeaving)
                }
            }
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (hasDoubts, found) = (false, Probe.Doubts())
        while let field = try reader.next() {
            switch field.number {
            case 1: index = Timestamp(rawValue: try reader.varint(field))
            case 2: name = String(decoding: try reader.copied(field), as: UTF8.self)
            case 3: keys = try reader.range(field)
            case 4: rows.append(try Self.claim(reader.message(field)))
            case 5: start = Timestamp(rawValue: try reader.varint(field))
            case 6: hasDoubts = try reader.bool(field)
            case 7: found.locks.append(try reader.lock(field))
            case 8: found.expired.append(Key(try reader.copied(field)))
            case 9: refused = Key(try reader.copied(field))
            case 10: last = try Self.claim(reader.message(field))
            case 11: limit = try reader.count(field)
            case 12: isHidden = try reader.bool(field)
            case 13: found.willEnd = try reader.bool(field)
            case 14: namesHolders = try reader.bool(field)
            case 15: holders.append(try Self.holder(reader.message(field)))
            default: try reader.skip(field)
            }
        }
        if hasDoubts { doubts = found }
    }

    private static func append(_ claim: Claim, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, bytes: claim.cells)
            bytes.appendField(2, bytes: claim.row.bytes)
        }
    }

    private static func holder(_ reader: WireReader) throws(DecodeError) -> Holder {
        var reader = reader
        var (wanted, row, isLeaving) = (Claim([], by: .least), Bytes(), false)
        while let field = try reader.next() {
            switch field.number {
            case 1: wanted = try claim(reader.message(field))
            case 2: row = try reader.copied(field)
            case 3: isLeaving = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        return Holder(Key(row), of: wanted, isLeaving: isLeaving)
    }

    private static func claim(_ reader: WireReader) throws(DecodeError) -> Claim {
        var reader = reader
        var (cells, row) = (Bytes(), Bytes())
        while let field = try reader.next() {
            switch field.number {
            case 1: cells = try reader.copied(field)
            case 2: row = try reader.copied(field)
            default: try reader.skip(field)
            }
        }
        return Claim(cells, by: Key(row))
    }
}
