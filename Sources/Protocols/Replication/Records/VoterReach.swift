/// What the replicas of a region tell each other about the best place for its leader.
///
/// It fits into the padding of a `PeerMessage`, so the messages without it cost no more. Earlier
/// programs ignore it, and their voters count as not measured.
internal import Base

package struct VoterReach: Hashable, Sendable {
    /// The distance from the leader of region 1. The raw values are sent, and frozen.
    package enum Nearness: UInt8, Hashable, Sendable {
        case unknown, near, between, far
    }

    /// The round trip to a majority, rounded up; 0 if it is unknown. A heartbeat reply has that of
    /// its sender, and a heartbeat that of the best voter.
    package var milliseconds: UInt16
    /// In a heartbeat reply.
    package var nearness: Nearness
    /// In the message that starts the election of a transfer: the leader moves because of its load.
    package var isForLoad = false

    package init(milliseconds: UInt16 = 0, nearness: Nearness = .unknown) {
        (self.milliseconds, self.nearness) = (milliseconds, nearness)
    }

    func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: UInt64(milliseconds))
            bytes.appendField(2, varint: UInt64(nearness.rawValue))
            bytes.appendField(3, bool: isForLoad)
        }
    }

    init(reading reader: WireReader) throws(DecodeError) {
        self.init()
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: milliseconds = UInt16(clamping: try reader.varint(field))
            case 2:
                nearness = Nearness(rawValue: UInt8(clamping: try reader.varint(field))) ?? .unknown
            case 3: isForLoad = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
    }
}
