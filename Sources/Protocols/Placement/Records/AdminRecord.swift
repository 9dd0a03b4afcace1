/// An operator's request and its answer on the wire. See `placement.proto`.

internal import Base
internal import Raft
internal import Replication

extension AdminRequest {
    private enum Kind: UInt64 {
        case join = 1
        case remove, setEmptying, move, configure, overview, regions, region
        case merge = 90
        case listQuotas = 120
        case setQuota, removeQuota
    }

    private var kind: Kind {
        switch self {
        case .join: .join
        case .remove: .remove
        case .setEmptying: .setEmptying
        case .move: .move
        case .merge: .merge
        case .configure: .configure
        case .overview: .overview
        case .regions: .regions
        case .region: .region
        case .quotas(.list): .listQuotas
        case .quotas(.set): .setQuota
        case .quotas(.remove): .removeQuota
        }
    }

    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: kind.rawValue)
            switch self {
            case .join(let address, let nonce):
                bytes.appendField(2, text: address)
                if let nonce { bytes.appendField(3, text: nonce) }
            case .remove(let store): bytes.appendField(4, store: store)
            case .setEmptying(let store, let isEmptying):
                bytes.appendField(4, store: store)
                bytes.appendField(5, bool: isEmptying)
            case .move(let region, let source, let target):
                bytes.appendField(4, store: source)
                bytes.appendField(6, varint: region.number)
                bytes.appendField(7, store: target)
            case .merge(let border): bytes.appendField(9, bytes: border.bytes)
            case .configure(let change): bytes.appendMessage(8) { change.appendFields(to: &$0) }
            case .overview, .quotas(.list): break
            case .quotas(.set(let quota)): quota.append(120, to: &bytes)
            case .quotas(.remove(let name)): bytes.appendField(121, text: name)
            case .regions(let key, let limit):
                bytes.appendField(9, bytes: key.bytes)
                bytes.appendField(10, count: limit)
            case .region(let region): bytes.appendField(6, varint: region.number)
            }
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (kind, address, nonce) = (Kind?.none, "", String?.none)
        var (store, target, region) = (StoreID(0), StoreID(0), GroupID(0))
        var (isEmptying, change, key, limit) = (false, PlacementSettings.Change(), Key.least, 0)
        var (quota, name) = (Quota?.none, "")
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = Kind(rawValue: try reader.varint(field))
            case 2: address = try reader.text(field)
            case 3: nonce = try reader.text(field)
            case 4: store = try reader.store(field)
            case 5: isEmptying = try reader.bool(field)
            case 6: region = GroupID(try reader.varint(field))
            case 7: target = try reader.store(field)
            case 8: change = try PlacementSettings.Change(reading: reader.message(field))
            case 9: key = Key(try reader.copied(field))
            case 10: limit = Int(clamping: try reader.varint(field))
            case 120: quota = try Quota(reading: reader.message(field))
            case 121: name = try reader.text(field)
            default: try reader.skip(field)
            }
        }
        switch try reader.require(kind, "a known request about placement") {
        case .join: self = .join(address: address, nonce: nonce)
        case .remove: self = .remove(store)
        case .setEmptying: self = .setEmptying(store, isEmptying)
        case .move: self = .move(region, from: store, to: target)
        case .merge: self = .merge(border: key)
        case .configure: self = .configure(change)
        case .overview: self = .overview
        case .regions: self = .regions(from: key, limit: limit)
        case .region: self = .region(region)
        case .listQuotas: self = .quotas(.list)
        case .setQuota: self = .quotas(.set(try reader.require(quota, "a quota")))
        case .removeQuota: self = .quotas(.remove(name))
        }
    }
}

extension AdminAnswer {
    /// The answers without content.
    private static let plain: [AdminAnswer] = [.notActive, .done, .unanswered]

    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch self {
            case .notActive, .done, .unanswered:
                let index = Self.plain.firstIndex(of: self)
                bytes.appendField(1, optionalVarint: index.map(UInt64.init))
            case .inProgress(let text): bytes.appendField(2, text: text)
            case .joined(let store): bytes.appendField(3, store: store)
            case .settings(let settings): bytes.appendField(4, bytes: settings.encoded)
            case .overview(let overview): overview.append(5, to: &bytes)
            case .regions(let regions):
                bytes.appendMessage(6) { bytes in
                    for region in regions { region.append(1, to: &bytes) }
                }
            case .quotas(let quotas):
                bytes.appendMessage(120) { for quota in quotas { quota.append(2, to: &$0) } }
            case .refused(let refusal, let text):
                bytes.appendField(7, optionalVarint: refusal.rawValue)
                bytes.appendField(8, text: text)
            }
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var answer: AdminAnswer?
        var (refusal, text) = (Refusal?.none, "")
        while let field = try reader.next() {
            switch field.number {
            case 1: answer = Self.plain.dropFirst(try reader.count(field)).first
            case 2: answer = .inProgress(try reader.text(field))
            case 3: answer = .joined(try reader.store(field))
            case 4: answer = .settings(try PlacementSettings(decoding: reader.copied(field)))
            case 5: answer = .overview(try ClusterOverview(reading: reader.message(field)))
            case 6: answer = .regions(try ListedRegion.readList(reader.message(field)))
            case 7: refusal = Refusal(rawValue: try reader.varint(field)) ?? .conflict
            case 8: text = try reader.text(field)
            case 120: answer = .quotas(try Quota.readList(reader.message(field)))
            default: try reader.skip(field)
            }
        }
        if let refusal { answer = .refused(refusal, text) }
        self = try reader.require(answer, "a known answer about placement")
    }
}

extension ListedRegion {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            record.append(1, to: &bytes)
            bytes.appendField(2, store: leader)
            bytes.appendField(3, varint: term)
        }
    }

    fileprivate static func readList(_ reader: WireReader) throws(DecodeError) -> [ListedRegion] {
        var reader = reader
        var list: [ListedRegion] = []
        while let field = try reader.next() {
            if field.number == 1 {
                list.append(try ListedRegion(reading: reader.message(field)))
            } else {
                try reader.skip(field)
            }
        }
        return list
    }

    private init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (record, leader, term) = (MapRecord?.none, StoreID?.none, Term(0))
        while let field = try reader.next() {
            switch field.number {
            case 1: record = try MapRecord(reading: reader.message(field))
            case 2: leader = try reader.store(field)
            case 3: term = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        self.init(try reader.require(record, "a listed record"), leader: leader, term: term)
    }
}
