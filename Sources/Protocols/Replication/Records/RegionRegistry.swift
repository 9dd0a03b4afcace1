/// The record in which region 1 coordinates all regions, and the message that asks it for a region
/// id. See `records.proto`.
package import Base
internal import Raw
package import Storage
internal import Transactions

package struct RegionRegistry: Hashable, Sendable {
    /// The highest region id that was granted.
    package var lastRegion = GroupID.first
    /// The stores that every region has to remove. Store ids are never reused, so the list only
    /// grows, and an outdated copy never causes a wrong removal.
    package var leaving: [StoreID] = []

    /// The key in the raw family. Frozen.
    package static let key = SystemSpace.key("regions")

    package init() {}

    /// - Parameter found: the result of a read of `key` that could use the disk.
    package init(_ found: Lookup) throws(StorageError) {
        guard case .found(let value) = found else { return }
        do throws(DecodeError) {
            try read(value)
        } catch {
            throw .corrupt("the registry of regions: \(error)")
        }
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: lastRegion.number)
        for store in leaving { bytes.appendField(3, varint: UInt64(store.number)) }
        return RawRecord.encode(bytes, expiresAt: nil)
    }

    private mutating func read(_ value: Bytes) throws(DecodeError) {
        let plain = try RawRecord.value(of: value, at: WallTime(milliseconds: 0))
        var reader = WireReader(plain?.value ?? [])
        var version = RecordVersion(of: "the registry of regions")
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: lastRegion = GroupID(try reader.index(field))
            case 3: leaving.append(StoreID(UInt32(clamping: try reader.varint(field))))
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
    }
}

/// An id is granted for one region at one epoch. Only one split of that epoch can commit, so a
/// duplicated or late grant never gives two regions the same id.
package struct RegionAllocation: Hashable, Sendable {
    /// A core of the store that asks.
    package struct Place: Hashable, Sendable {
        package let core: Int
        package let cores: Int

        package init(core: Int, of cores: Int) {
            self.core = core
            self.cores = cores
        }
    }

    package var parent: RegionRoute
    /// In a request, the core to which the id should belong; nil for any.
    package var place: Place?
    /// The id of the new region; nil in a request.
    package var granted: GroupID?

    package init(parent: RegionRoute, place: Place? = nil, granted: GroupID? = nil) {
        self.parent = parent
        self.place = place
        self.granted = granted
    }

    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: parent.region.number)
            bytes.appendField(2, varint: parent.epoch)
            bytes.appendField(3, optionalVarint: granted?.number)
            bytes.appendField(4, varint: UInt64(place?.core ?? 0))
            bytes.appendField(5, varint: UInt64(place?.cores ?? 0))
        }
    }

    package init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        parent = RegionRoute(region: GroupID(0), epoch: 0)
        var (core, cores): (UInt64, UInt64) = (0, 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: parent.region = GroupID(try reader.varint(field))
            case 2: parent.epoch = try reader.varint(field)
            case 3: granted = GroupID(try reader.varint(field))
            case 4: core = try reader.varint(field)
            case 5: cores = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        guard cores > 0 else { return }
        guard core < cores, cores <= Limits.coresPerStore else {
            throw DecodeError(expected: "a core of the store that asks", offset: reader.offset)
        }
        place = Place(core: Int(core), of: Int(cores))
    }
}
