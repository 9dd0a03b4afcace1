/// The first records of a stream between two stores.
///
/// The store that opens a stream sends its own identity and that of the intended receiver, which
/// compares them. All faults are found before any other record is read, and both sides log the same
/// sentence.
package import Base
internal import Placement
package import Replication

package enum PeerLane: UInt64, CaseIterable, Hashable, Sendable {
    /// Messages that must not wait: votes, heartbeats, responses, small requests.
    case urgent = 0
    /// Entries in their order, and all large messages.
    case bulk = 1
    /// One snapshot, with which the stream ends.
    case snapshot = 2

    /// The lanes that are open as long as the connection.
    package static let standing: [PeerLane] = [.urgent, .bulk]
}

package struct PeerHello: Hashable, Sendable {
    /// The protocol version. It changes if older readers could no longer take part.
    package static let version: UInt64 = 1

    package var version = Self.version
    package var cluster: String
    package var store: StoreID
    package var addressee: StoreID
    package var incarnation: UInt64
    /// The address at which other stores reach this one; empty if it is unknown.
    package var address: String
    package var wall: WallTime
    package var lane: PeerLane
    /// The program level of the sender.
    package var level: ProgramLevel
    /// The estimated size of the snapshot on this stream; 0 if the sender does not tell it.
    package var snapshotBytes: UInt64 = 0
    /// The peer secret; empty with TLS, and in a cluster without tokens.
    package var secret = ""
    package var lineage = Lineage()
    /// Whether the sender only asks for a verdict on its lineage, and then ends the stream.
    package var isOnProbation = false
    /// The stores for which the probation waits.
    package var awaited: [StoreID] = []
    /// The level of the sender's directory. The receiver takes it before it answers (`Upgrade`).
    package var directoryLevel = ProgramLevel.oldest
    /// Features of the file `IDENTITY` that a receiver of version 0.6.0 adds to its own. Without
    /// them, it would leave the indexes out of its backups.
    package var namesIndexes = false

    package init(
        cluster: String, store: StoreID, addressee: StoreID, incarnation: UInt64,
        address: String, wall: WallTime, lane: PeerLane, level: ProgramLevel
    ) {
        self.cluster = cluster
        self.store = store
        self.addressee = addressee
        self.incarnation = incarnation
        self.address = address
        self.wall = wall
        self.lane = lane
        self.level = level
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.appendField(1, varint: version)
        bytes.appendField(2, bytes: Bytes(cluster.utf8))
        bytes.appendField(3, varint: UInt64(store.number))
        bytes.appendField(4, varint: UInt64(addressee.number))
        bytes.appendField(5, fixed64: incarnation)
        bytes.appendField(6, bytes: Bytes(address.utf8))
        bytes.appendField(7, varint: wall.milliseconds)
        bytes.appendField(8, varint: lane.rawValue)
        bytes.appendField(9, varint: level.number)
        bytes.appendField(10, varint: snapshotBytes)
        lineage.append(11, to: &bytes)
        bytes.appendField(12, bool: isOnProbation)
        for store in awaited { bytes.appendField(13, varint: UInt64(store.number)) }
        if namesIndexes {
            bytes.appendField(14, bool: true)
            bytes.appendField(15, bytes: Bytes("index_scopes".utf8))
        }
        if directoryLevel > .oldest { bytes.appendField(16, varint: directoryLevel.number) }
        bytes.appendField(50, bytes: Bytes(secret.utf8))
        return bytes
    }

    /// Reads a hello. With another protocol version only the version is read.
    package init(decoding bytes: Bytes) throws(DecodeError) {
        var reader = WireReader(bytes)
        self.init(
            cluster: "", store: StoreID(0), addressee: StoreID(0), incarnation: 0, address: "",
            wall: WallTime(milliseconds: 0), lane: .urgent, level: ProgramLevel(0))
        version = 0
        while let field = try reader.next() {
            switch field.number {
            case 1:
                version = try reader.varint(field)
                if version != Self.version { return }
            case 2: cluster = try reader.text(field)
            case 3: store = try reader.store(field)
            case 4: addressee = try reader.store(field)
            case 5: incarnation = try reader.fixed64(field)
            case 6: address = try reader.text(field)
            case 7: wall = WallTime(milliseconds: try reader.varint(field))
            case 8:
                let offset = reader.offset
                guard let read = PeerLane(rawValue: try reader.varint(field)) else {
                    throw DecodeError(expected: "lane 0, 1 or 2", offset: offset)
                }
                lane = read
            case 9: level = ProgramLevel(try reader.varint(field))
            case 10: snapshotBytes = try reader.varint(field)
            case 11: try lineage.read(start: reader.message(field))
            case 12: isOnProbation = try reader.bool(field)
            case 13: awaited.append(try reader.store(field))
            case 14: namesIndexes = try reader.bool(field)
            case 16: directoryLevel = ProgramLevel(try reader.varint(field))
            case 50: secret = try reader.text(field)
            default: try reader.skip(field)
            }
        }
        guard version > 0 else {
            throw DecodeError(expected: "the version of a peer's hello", offset: reader.end)
        }
    }
}

package struct PeerWelcome: Hashable, Sendable {
    package var incarnation: UInt64
    package var wall: WallTime
    /// The program level of the receiver.
    package var level: ProgramLevel
    /// Those of `PeerHello.awaited` that the cluster has removed.
    package var removed: [StoreID] = []
    /// The labels of the receiver.
    package var labels: [String: String] = [:]
    /// The chunks of a snapshot that may be in flight.
    package var chunkWindow = 1

    package init(incarnation: UInt64, wall: WallTime, level: ProgramLevel) {
        self.incarnation = incarnation
        self.wall = wall
        self.level = level
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.appendField(1, varint: PeerHello.version)
        bytes.appendField(2, fixed64: incarnation)
        bytes.appendField(3, varint: wall.milliseconds)
        bytes.appendField(4, varint: level.number)
        for store in removed { bytes.appendField(5, varint: UInt64(store.number)) }
        bytes.appendField(6, bytes: Bytes((labels["zone"] ?? "").utf8))
        if chunkWindow > 1 { bytes.appendField(7, varint: UInt64(chunkWindow)) }
        bytes.appendField(8, labels: labels.filter { $0.key != "zone" })
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        var reader = WireReader(bytes)
        var version = PeerVersion(of: "a peer's welcome")
        self.init(incarnation: 0, wall: WallTime(milliseconds: 0), level: ProgramLevel(0))
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: incarnation = try reader.fixed64(field)
            case 3: wall = WallTime(milliseconds: try reader.varint(field))
            case 4: level = ProgramLevel(try reader.varint(field))
            case 5: removed.append(try reader.store(field))
            case 6: labels["zone"] = try reader.text(field)
            case 7: chunkWindow = Int(clamping: try reader.varint(field))
            case 8: try reader.label(field, into: &labels)
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
    }
}

/// Checks the version at the start of a record.
struct PeerVersion {
    private let record: StaticString
    private var isSeen = false

    init(of record: StaticString) { self.record = record }

    mutating func read(
        _ field: WireReader.Field, _ reader: inout WireReader
    ) throws(DecodeError) {
        let offset = reader.offset
        let version = try reader.varint(field)
        guard version == PeerHello.version else {
            throw DecodeError(
                expected: "\(record) of version \(PeerHello.version), not \(version)",
                offset: offset)
        }
        isSeen = true
    }

    func finish(_ reader: WireReader) throws(DecodeError) {
        guard isSeen else {
            throw DecodeError(expected: "the version of \(record)", offset: reader.end)
        }
    }
}

extension WireReader {
    fileprivate mutating func store(_ field: Field) throws(DecodeError) -> StoreID {
        let start = offset
        guard let number = UInt32(exactly: try varint(field)), number > 0 else {
            throw DecodeError(expected: "a store's number of 32 bits", offset: start)
        }
        return StoreID(number)
    }
}
