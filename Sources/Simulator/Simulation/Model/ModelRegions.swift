/// The regions of a `PlacementModel`: only their sizes and members, in little memory.

internal import Base
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage

struct ModelRegions: Sendable {
    static let replicas = 3
    /// With one zone more than replicas, a lost zone can be repaired.
    static let zones = 4

    /// The regions of users. The system region has this index.
    let count: Int
    private var mebibytes: [UInt16] = []
    /// The store and the generation of three voters for each region of users.
    private var voters: [(store: UInt16, generation: UInt16)] = []
    private var numbers: [UInt16]
    /// The regions with a learner, or with another number of voters.
    private var irregular: [Int: Membership] = [:]

    /// Puts regions of 256 MiB to 1 GiB on three zones each, and there on the stores in turn.
    init(count: Int, stores storeCount: Int, generator: inout SeededGenerator) {
        self.count = count
        numbers = [UInt16](repeating: 1, count: count)
        var turns = [Int](repeating: 0, count: Self.zones)
        for _ in 0..<count {
            mebibytes.append(UInt16.random(in: 256...1_024, using: &generator))
            let skipped = Int.random(in: 0..<Self.zones, using: &generator)
            for zone in 0..<Self.zones where zone != skipped {
                voters.append((UInt16(turns[zone] * Self.zones + zone + 1), 0))
                turns[zone] = (turns[zone] + 1) % (storeCount / Self.zones)
            }
        }
        let system = (1...UInt32(Limits.systemVoters)).map { ReplicaID(on: StoreID($0)) }
        irregular[count] = Membership(voters: system, number: 1)
    }

    func index(of region: GroupID) -> Int { region == .first ? count : Int(region.number) - 2 }

    func id(of index: Int) -> GroupID { index == count ? .first : GroupID(UInt64(index) + 2) }

    func bytes(of index: Int) -> UInt64 { index == count ? 0 : UInt64(mebibytes[index]) << 20 }

    func end(of index: Int) -> Key? {
        guard index < count - 1 else { return index < count ? KeySpace.systemBorder : nil }
        var name = Bytes()
        name.appendUInt64(UInt64(index))
        return KeySpace.raw.border(at: Key(name))
    }

    func record(_ index: Int) -> MapRecord {
        let range = KeyRange(
            start: index > 0 ? end(of: index - 1) ?? .least : .least, end: end(of: index))
        return MapRecord(
            RegionDescriptor(route: RegionRoute(region: id(of: index), epoch: 2), range: range),
            membership: self[index], bytes: bytes(of: index))
    }

    subscript(index: Int) -> Membership {
        get {
            if let membership = irregular[index] { return membership }
            let ids = voters[(index * Self.replicas)...].prefix(Self.replicas).map {
                ReplicaID(on: StoreID(UInt32($0.store)), generation: UInt32($0.generation))
            }
            return Membership(voters: ids, number: UInt32(numbers[index]))
        }
        set {
            let ids = newValue.voters.ids
            guard index < count, ids.count == Self.replicas, newValue.learners.isEmpty else {
                irregular[index] = newValue
                return
            }
            irregular[index] = nil
            numbers[index] = UInt16(newValue.number)
            for (place, id) in zip((index * Self.replicas)..., ids) {
                voters[place] = (UInt16(id.store.number), UInt16(id.generation))
            }
        }
    }
}

/// The data of region 1 at the start of a model. It encodes the map when it is read, so that the
/// memory of the process is mostly that of the director.
final class ModelView: EngineView {
    private let regions: ModelRegions
    private let records: any EngineView

    /// - Parameter records: all data but the map.
    init(_ regions: ModelRegions, records: any EngineView) {
        self.regions = regions
        self.records = records
    }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try records.get(family, key, tier: tier)
    }

    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try records.newest(of: group, tier: tier)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard range.end == StoredMap.all.end else {
            return try records.scan(family, range, reverse: reverse, tier: tier, visit)
        }
        invariant(!reverse, "the director scans the map forwards")
        var (low, high) = (0, regions.count + 1)
        while low < high {
            let middle = (low + high) / 2
            let isInRange = StoredMap.key(ofEnd: regions.end(of: middle)) >= range.start
            if isInRange { high = middle } else { low = middle + 1 }
        }
        for index in low..<regions.count + 1 {
            var batch = WriteBatch()
            StoredMap.put(regions.record(index), into: &batch)
            let (key, value) = (batch.operations[0].key, batch.operations[0].value)
            let step = batch.arena.withUnsafeBytes {
                visit(.init(rebasing: $0[key]), .init(rebasing: $0[value]))
            }
            if step == .stop { return .stopped }
        }
        return .complete
    }
}
