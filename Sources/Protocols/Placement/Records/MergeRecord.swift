/// A `MergeMessage`, a part and a seed on the wire. See `placement.proto`.
internal import Base
internal import Raft
internal import Replication
internal import Storage

extension MergeMessage {
    private enum Kind: UInt64 {
        case ask = 1
        case freeze, read, thaw, answer
    }

    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            func head(_ kind: Kind, _ route: RegionRoute, _ values: (UInt64, UInt64) = (0, 0)) {
                bytes.appendField(1, varint: kind.rawValue)
                bytes.appendPair(2, route.region.number, route.epoch)
                bytes.appendPair(3, values.0, values.1)
            }
            switch self {
            case .order(let route, .ask(let quietFor)): head(.ask, route, (quietFor, 0))
            case .order(let route, .freeze(let quietFor, let term)):
                head(.freeze, route, (quietFor, term))
            case .order(let route, .read): head(.read, route)
            case .order(let route, .thaw): head(.thaw, route)
            case .answer(let route, let obstacle):
                head(.answer, route, (obstacle?.rawValue ?? 0, 0))
            case .part(let part): part.append(4, to: &bytes)
            case .seed(let seed): bytes.appendMessage(5) { seed.appendFields(to: &$0) }
            }
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (kind, whole) = (Kind?.none, MergeMessage?.none)
        var (region, epoch, first, second): (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = Kind(rawValue: try reader.varint(field))
            case 2: (region, epoch) = try reader.pair(field)
            case 3: (first, second) = try reader.pair(field)
            case 4: whole = .part(try MergePart(reading: reader.message(field)))
            case 5: whole = .seed(try MergeSeed(reading: reader.message(field)))
            default: try reader.skip(field)
            }
        }
        let route = RegionRoute(region: GroupID(region), epoch: epoch)
        let quietFor = min(first, Limits.mergeAfterSeconds.upperBound)
        switch kind {
        case .ask?: self = .order(route, .ask(quietFor: quietFor))
        case .freeze? where second > 0:
            self = .order(route, .freeze(quietFor: quietFor, term: second))
        case .read?: self = .order(route, .read)
        case .thaw?: self = .order(route, .thaw)
        case .answer?:
            self = .answer(route, first == 0 ? nil : MergeObstacle(rawValue: first) ?? .inUse)
        case .freeze?, nil: self = try reader.require(whole, "a known message about a merge")
        }
    }
}

extension MergePart {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, bytes: region.encoded)
            let position = AppliedRecord(group: region.route.region, snapshot: applied)
            bytes.appendField(2, bytes: position.encoded)
            bytes.appendField(3, bytes: CommandRecord.encode(content))
        }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (region, applied) = (RegionDescriptor?.none, AppliedRecord?.none)
        var content = WriteBatch()
        while let field = try reader.next() {
            switch field.number {
            case 1: region = try RegionDescriptor(decoding: reader.copied(field))
            case 2: applied = try AppliedRecord(decoding: reader.copied(field))
            case 3:
                // A copy counts only its keys and values as its size, like the original.
                let command = try CommandRecord.decode(reader.copied(field))
                for put in command.operations {
                    let key = Key(Bytes(command.arena[put.key]))
                    content.put(.raw, key, Bytes(command.arena[put.value]))
                }
            default: try reader.skip(field)
            }
        }
        self.init(
            region: try reader.require(region, "the region of a part"),
            applied: try reader.require(applied, "the position of a part").snapshot,
            content: content)
    }
}

extension MergeSeed {
    func appendFields(to bytes: inout Bytes) {
        bytes.appendField(2, varint: group.number)
        membership.append(3, to: &bytes)
        for part in parts { part.append(4, to: &bytes) }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (group, membership, parts) = (GroupID(0), Membership(), [MergePart]())
        while let field = try reader.next() {
            switch field.number {
            case 2: group = GroupID(try reader.varint(field))
            case 3: membership = try Membership(reading: reader.message(field))
            case 4: parts.append(try MergePart(reading: reader.message(field)))
            default: try reader.skip(field)
            }
        }
        let ranges = parts.map(\.region.range)
        guard group > .first, parts.count > 1,
            zip(ranges, ranges.dropFirst()).allSatisfy({ $0.end == $1.start })
        else { throw DecodeError(expected: "a seed of neighbouring regions", offset: reader.end) }
        self.init(group: group, membership: membership, parts: parts)
    }
}
