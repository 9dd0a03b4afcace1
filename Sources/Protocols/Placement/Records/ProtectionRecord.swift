/// A `Protection` on the wire. See `placement.proto`.

internal import Base
internal import Replication
internal import Transactions

extension Protection {
    func append(_ number: UInt32, to bytes: inout Bytes) {
        guard self != Protection() else { return }
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, optionalVarint: fewestCopies.map { UInt64(clamping: $0) })
            for zone in needed.sorted() where zone.label == FailureLevel.zone {
                bytes.appendField(2, text: zone.name)
            }
            for (store, isEncrypted) in isEncrypted.sorted(by: { $0.key < $1.key }) {
                bytes.appendField(isEncrypted ? 3 : 4, store: store)
            }
            archive?.append(5, to: &bytes)
            bytes.appendField(6, optionalVarint: backupSentAt?.milliseconds)
            goal?.append(7, to: &bytes)
            for domain in needed.sorted() where domain.label != FailureLevel.zone {
                bytes.appendField(9, labels: [domain.label: domain.name])
            }
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        self.init()
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: fewestCopies = try reader.count(field)
            case 2: needed.insert(FailureDomain(FailureLevel.zone, try reader.text(field)))
            case 3: isEncrypted[try reader.store(field)] = true
            case 4: isEncrypted[try reader.store(field)] = false
            case 5: archive = try ArchiveReport(reading: reader.message(field))
            case 6: backupSentAt = WallTime(milliseconds: try reader.varint(field))
            case 7: goal = try CopyGoal(reading: reader.message(field))
            case 9:
                var domain: [String: String] = [:]
                try reader.label(field, into: &domain)
                needed.formUnion(domain.map { FailureDomain($0, $1) })
            default: try reader.skip(field)
            }
        }
    }
}

extension CopyGoal {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: UInt64(clamping: replicas))
            bytes.appendField(2, varint: UInt64(clamping: possible))
            bytes.appendField(3, varint: UInt64(clamping: voters))
        }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init(replicas: 0, possible: 0, voters: 0)
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: replicas = try reader.count(field)
            case 2: possible = try reader.count(field)
            case 3: voters = try reader.count(field)
            default: try reader.skip(field)
            }
        }
    }
}

extension ArchiveReport {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            contact.append(1, to: &bytes)
            restorable?.append(2, to: &bytes)
            gap?.append(3, to: &bytes)
            bytes.appendField(4, optionalVarint: writer.isEncrypted.map { $0 ? 1 : 0 })
            bytes.appendField(5, varint: UInt64(writer.flushSeconds))
        }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init(contact: Mark(.zero))
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: contact = Mark(pair: try reader.pair(field))
            case 2: restorable = Mark(pair: try reader.pair(field))
            case 3: gap = Mark(pair: try reader.pair(field))
            case 4: writer.isEncrypted = try reader.bool(field)
            case 5: writer.flushSeconds = UInt32(clamping: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
    }
}

extension ArchiveReport.Mark {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendPair(number, version.rawValue, age.wholeNanoseconds)
    }

    fileprivate init(pair: (UInt64, UInt64)) {
        self.init(Timestamp(rawValue: pair.0), age: .nanoseconds(Int64(clamping: pair.1)))
    }
}
