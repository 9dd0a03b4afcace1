/// A `HeatReport` on the wire. See `placement.proto`.

internal import Base
internal import Raft
internal import Replication

extension HeatReport {
    func append(_ field: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(field) { bytes in
            for (region, rates) in busiest.sorted(by: { $0.key < $1.key }) {
                bytes.appendMessage(1) { bytes in
                    bytes.appendField(1, varint: region.number)
                    bytes.appendField(2, count: rates.reads)
                    bytes.appendField(3, count: rates.writes)
                }
            }
            bytes.appendField(2, work: otherWork)
            bytes.appendField(3, bool: avoidsLeading)
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        self.init()
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: try add(reading: reader.message(field))
            case 2: try reader.work(field, into: &otherWork)
            case 3: avoidsLeading = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
    }

    private mutating func add(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (region, reads, writes): (UInt64, UInt64, UInt64) = (0, 0, 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: region = try reader.varint(field)
            case 2: reads = try reader.varint(field)
            case 3: writes = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        busiest[GroupID(region)] = CommandRates(reads: reads, writes: writes)
    }
}

extension Bytes {
    mutating func appendField(_ number: UInt32, work: [StoreID: Int]) {
        for (store, amount) in work.sorted(by: { $0.key < $1.key }) {
            appendPair(number, UInt64(store.number), UInt64(clamping: amount))
        }
    }
}

extension WireReader {
    /// The amount is small enough that sums over the stores of a cluster do not overflow.
    mutating func work(_ field: Field, into work: inout [StoreID: Int]) throws(DecodeError) {
        let (store, amount) = try pair(field)
        work[StoreID(UInt32(clamping: store))] = Int(UInt32(clamping: amount))
    }
}
