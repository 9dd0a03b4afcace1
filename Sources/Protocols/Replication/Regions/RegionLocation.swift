/// Where a store without a replica finds a region. It is only a hint, because regions check every
/// request.

package import Base
package import Raft

package struct RegionLocation: Hashable, Sendable {
    package var region: RegionDescriptor
    /// Its number tells which of two locations of a region is newer.
    package var membership: Membership
    /// nil if the sender does not know it.
    package var leader: StoreID?

    package init(_ region: RegionDescriptor, membership: Membership, leader: StoreID? = nil) {
        self.region = region
        self.membership = membership
        self.leader = leader
    }

    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, bytes: region.encoded)
            membership.append(2, to: &bytes)
            bytes.appendField(3, varint: UInt64(leader?.number ?? 0))
        }
    }

    package init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        self.init(.empty(GroupID(0)), membership: Membership())
        while let field = try reader.next() {
            switch field.number {
            case 1: region = try RegionDescriptor(decoding: reader.copied(field))
            case 2: membership = try Membership(reading: reader.message(field))
            case 3: leader = StoreID(UInt32(clamping: try reader.varint(field)))
            default: try reader.skip(field)
            }
        }
        guard region.isInitialized else {
            throw DecodeError(expected: "the region of a location", offset: reader.end)
        }
    }
}
