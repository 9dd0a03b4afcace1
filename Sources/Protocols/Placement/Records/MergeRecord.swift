/// A `MergeMessage`, a part and a seed on the wire. See `placement.proto`.
internal import Base
internal import Raft
internal import Replication
internal import Storage

extension MergeMessage {
    private enum Kind: UInt64 {
        /// The orders with which version 0.6.0 merges by copying.
        case askToCopy = 1
        case freezeToCopy, copy
        case thaw, answer, ask, drain, freeze, calm, secure, secured, planted
    }

    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            func head(_ kind: Kind, _ route: RegionRoute? = nil, _ value: UInt64 = 0) {
                bytes.appendField(1, varint: kind.rawValue)
                guard let route else { return }
                bytes.appendPair(2, route.region.number, route.epoch)
                bytes.appendPair(3, value, 0)
            }
            switch self {
            case .order(let route, .ask(let quietFor)): head(.ask, route, quietFor)
            case .order(let route, .drain): head(.drain, route)
            case .order(let route, .freeze(let term)): head(.freeze, route, term)
            case .order(let route, .thaw): head(.thaw, route)
            case .calm(let route, let load): head(.calm, route, UInt64(load))
            case .answer(let route, let obstacle): head(.answer, route, obstacle?.rawValue ?? 0)
            case .planted(let group): head(.planted, RegionRoute(region: group, epoch: 0))
            case .secure(let regions):
                head(.secure)
                for region in regions { bytes.appendField(6, bytes: region.encoded) }
            case .secured(let parts):
                head(.secured)
                for part in parts { part.append(4, to: &bytes) }
            case .seed(let seed): bytes.appendMessage(5) { seed.appendFields(to: &$0) }
            }
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (kind, seed) = (Kind?.none, MergeSeed?.none)
        var (regions, parts) = ([RegionDescriptor](), [MergePart]())
        var (region, epoch, value): (UInt64, UInt64, UInt64) = (0, 0, 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = Kind(rawValue: try reader.varint(field))
            case 2: (region, epoch) = try reader.pair(field)
            case 3: (value, _) = try reader.pair(field)
            case 4: parts.append(try MergePart(reading: reader.message(field)))
            case 5: seed = try MergeSeed(reading: reader.message(field))
            case 6: regions.append(try RegionDescriptor(decoding: reader.copied(field)))
            default: try reader.skip(field)
            }
        }
        let route = RegionRoute(region: GroupID(region), epoch: epoch)
        let longest = Limits.mergeAfterSeconds.upperBound
        switch kind {
        // No leader has led for so long, so the region answers that it is in use.
        case .askToCopy?, .freezeToCopy?, .copy?: self = .order(route, .ask(quietFor: longest))
        case .ask?: self = .order(route, .ask(quietFor: min(value, longest)))
        case .drain?: self = .order(route, .drain)
        case .freeze? where value > 0: self = .order(route, .freeze(term: value))
        case .thaw?: self = .order(route, .thaw)
        case .calm?: self = .calm(route, load: Int(UInt16(clamping: value)))
        case .answer?:
            self = .answer(route, value == 0 ? nil : MergeObstacle(rawValue: value) ?? .inUse)
        case .planted?: self = .planted(route.region)
        case .secure?: self = .secure(regions)
        case .secured?: self = .secured(parts)
        case .freeze?, nil: self = .seed(try reader.require(seed, "a known message about a merge"))
        }
    }
}

extension MergePart {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, bytes: region.encoded)
            let position = AppliedRecord(group: region.route.region, snapshot: applied)
            bytes.appendField(2, bytes: position.encoded)
            if !content.isEmpty { bytes.appendField(3, bytes: CommandRecord.encode(content)) }
            bytes.appendField(4, varint: UInt64(lockBytes))
        }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (region, applied) = (RegionDescriptor?.none, AppliedRecord?.none)
        var (content, lockBytes) = (WriteBatch(), 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: region = try RegionDescriptor(decoding: reader.copied(field))
            case 2: applied = try AppliedRecord(decoding: reader.copied(field))
            case 3: content = try CommandRecord.decode(reader.copied(field))
            case 4: lockBytes = Int(UInt32(clamping: try reader.varint(field)))
            default: try reader.skip(field)
            }
        }
        self.init(
            try reader.require(region, "the region of a part"),
            applied: try reader.require(applied, "the position of a part").snapshot,
            lockBytes: lockBytes, content: content)
    }
}

extension MergeSeed {
    func appendFields(to bytes: inout Bytes) {
        bytes.appendField(2, varint: group.number)
        membership.append(3, to: &bytes)
        for part in parts { part.append(4, to: &bytes) }
        bytes.appendField(5, bool: !hasKeys)
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (group, membership, parts) = (GroupID(0), Membership(), [MergePart]())
        var isInPlace = false
        while let field = try reader.next() {
            switch field.number {
            case 2: group = GroupID(try reader.varint(field))
            case 3: membership = try Membership(reading: reader.message(field))
            case 4: parts.append(try MergePart(reading: reader.message(field)))
            case 5: isInPlace = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        let ranges = parts.map(\.region.range)
        guard group > .first, parts.count > 1,
            zip(ranges, ranges.dropFirst()).allSatisfy({ $0.end == $1.start })
        else { throw DecodeError(expected: "a seed of neighbouring regions", offset: reader.end) }
        self.init(group: group, membership: membership, parts: parts)
        hasKeys = !isInPlace
    }
}
