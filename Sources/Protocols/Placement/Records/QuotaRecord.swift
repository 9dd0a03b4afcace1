/// Quotas on the wire and in the record of region 1. See `placement.proto`.
package import Base
internal import Raft
internal import Replication
package import Storage
internal import Transactions

package enum QuotaRecord {
    /// The position of the record in the column family `raw`. Frozen.
    package static let key = SystemSpace.key("quotas")

    package static func encode(_ quotas: [Quota]) -> Bytes {
        var bytes = RecordFrame.header
        for quota in quotas { quota.append(2, to: &bytes) }
        return SystemSpace.record(bytes)
    }

    /// Returns nil if the cluster has never had a quota.
    package static func stored(in view: any EngineView) throws(StorageError) -> [Quota]? {
        guard case .found(let record) = try view.get(.raw, key, tier: .disk) else { return nil }
        do throws(DecodeError) {
            let fields = try RecordFrame.open(SystemSpace.content(of: record), of: "quotas")
            return try Quota.readList(fields)
        } catch {
            throw .corrupt("the quotas of the cluster: \(error)")
        }
    }
}

extension Quota {
    func append(_ number: UInt32, to target: inout Bytes) {
        target.appendMessage(number) { target in
            target.appendField(1, text: name)
            target.appendField(2, bool: space == .versioned)
            target.appendField(3, bytes: prefix.bytes)
            target.appendField(4, varint: bytes)
            target.appendField(5, varint: usedBytes)
            target.appendField(6, optionalVarint: measuredAt?.milliseconds)
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        self.init("", space: .raw, prefix: .least, bytes: 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: name = try reader.text(field)
            case 2: space = try reader.bool(field) ? .versioned : .raw
            case 3: prefix = Key(try reader.copied(field))
            case 4: bytes = try reader.varint(field)
            case 5: usedBytes = try reader.varint(field)
            case 6: measuredAt = WallTime(milliseconds: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
    }

    static func readList(_ reader: WireReader) throws(DecodeError) -> [Quota] {
        var reader = reader
        var quotas: [Quota] = []
        while let field = try reader.next() {
            switch field.number {
            case 2: quotas.append(try Quota(reading: reader.message(field)))
            default: try reader.skip(field)
            }
        }
        return quotas
    }
}

extension QuotaNotice {
    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: term)
            bytes.appendField(2, varint: revision)
            for quota in exceeded { quota.append(3, to: &bytes) }
            for quota in others { quota.append(4, to: &bytes) }
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        self.init()
        while let field = try reader.next() {
            switch field.number {
            case 1: term = try reader.varint(field)
            case 2: revision = try reader.varint(field)
            case 3: exceeded.append(try Quota(reading: reader.message(field)))
            case 4: others.append(try Quota(reading: reader.message(field)))
            default: try reader.skip(field)
            }
        }
    }
}
