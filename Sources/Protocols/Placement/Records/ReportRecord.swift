/// A report and its reply on the wire. See `placement.proto`.

internal import Base
internal import Raft
internal import Replication
internal import Transactions

extension PlacementReport {
    func append(_ field: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(field) { bytes in
            bytes.appendField(1, varint: number)
            bytes.appendField(2, varint: revision)
            bytes.appendField(3, labels: labels)
            bytes.appendField(4, varint: capacityBytes)
            bytes.appendField(5, varint: freeBytes)
            bytes.appendField(6, count: leaderCount)
            for region in regions {
                bytes.appendMessage(7) { bytes in
                    region.record.append(1, to: &bytes)
                    bytes.appendField(2, varint: region.term)
                    bytes.appendField(3, varint: region.unlockedBelow.rawValue)
                }
            }
            for (group, replica) in replicas.sorted(by: { $0.key < $1.key }) {
                bytes.appendPair(8, group.number, replica.number)
            }
            bytes.appendField(9, varint: latestExpiry.milliseconds)
            if let address { bytes.appendField(10, text: address) }
            for copy in copies {
                bytes.appendMessage(11) { bytes in
                    bytes.appendField(1, varint: copy.region.number)
                    bytes.appendField(2, store: copy.target)
                    bytes.appendField(3, varint: copy.sentBytes)
                }
            }
            heat?.append(100, to: &bytes)
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        self.init(number: 0)
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.varint(field)
            case 2: revision = try reader.varint(field)
            case 3: try reader.label(field, into: &labels)
            case 4: capacityBytes = try reader.varint(field)
            case 5: freeBytes = try reader.varint(field)
            case 6: leaderCount = try reader.count(field)
            case 7: regions.append(try LedRegion(reading: reader.message(field)))
            case 8:
                let (group, replica) = try reader.pair(field)
                replicas[GroupID(group)] = ReplicaID(replica)
            case 9: latestExpiry = WallTime(milliseconds: try reader.varint(field))
            case 10: address = try reader.text(field)
            case 11: copies.append(try CopyProgress(reading: reader.message(field)))
            case 100: heat = try HeatReport(reading: reader.message(field))
            default: try reader.skip(field)
            }
        }
    }
}

extension CopyProgress {
    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init(of: GroupID(0), to: StoreID(0), sentBytes: 0)
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: region = GroupID(try reader.varint(field))
            case 2: target = try reader.store(field)
            case 3: sentBytes = try reader.size(field)
            default: try reader.skip(field)
            }
        }
    }
}

extension LedRegion {
    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var record: MapRecord?
        var (term, unlocked): (Term, UInt64) = (0, 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: record = try MapRecord(reading: reader.message(field))
            case 2: term = try reader.varint(field)
            case 3: unlocked = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        self.init(
            try reader.require(record, "the record of a reported region"), term: term,
            unlockedBelow: Timestamp(rawValue: unlocked))
    }
}

extension ReportReply {
    func append(_ field: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(field) { bytes in
            bytes.appendField(1, varint: number)
            bytes.appendField(2, varint: term)
            bytes.appendField(3, bool: isRecorded)
            bytes.appendField(4, varint: time.milliseconds)
            bytes.appendField(5, varint: unlockedBelow.rawValue)
            bytes.appendField(6, varint: latestExpiry.milliseconds)
            for (store, count) in leaderCounts.sorted(by: { $0.key < $1.key }) {
                bytes.appendPair(7, UInt64(store.number), UInt64(clamping: count))
            }
            bytes.appendField(8, varint: leastCapacityBytes)
            bytes.appendField(100, work: work)
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        self.init(number: 0, term: 0, time: WallTime(milliseconds: 0))
        isRecorded = false
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.varint(field)
            case 2: term = try reader.varint(field)
            case 3: isRecorded = try reader.bool(field)
            case 4: time = WallTime(milliseconds: try reader.varint(field))
            case 5: unlockedBelow = Timestamp(rawValue: try reader.varint(field))
            case 6: latestExpiry = WallTime(milliseconds: try reader.varint(field))
            case 7:
                let (store, count) = try reader.pair(field)
                leaderCounts[StoreID(UInt32(clamping: store))] = Int(UInt32(clamping: count))
            case 8: leastCapacityBytes = try reader.varint(field)
            case 100: try reader.work(field, into: &work)
            default: try reader.skip(field)
            }
        }
    }
}
