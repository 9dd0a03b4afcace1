/// The stored keys that a region owns, and the record of its descriptor. See `records.proto`.
///
/// All regions of a store share one database. A snapshot contains exactly the spans of its region,
/// and its installation replaces only these.
///
///     family  keys             owner
///     meta    region/ + id     that region: its descriptor
///     meta    stores           region 1
///     raw     g + id + name    that region, unless it is region 1: records such as its time
///     raw     r, t             the region whose range contains the key
///     raw     i, l, o          the region of the versioned key that they are anchored at
///     raw     o of settings    region 1 (`SettingsOutcomes`)
///     raw     all others       region 1
package import Base
internal import Raw
package import Storage
internal import Transactions

/// A range of stored keys in one column family.
package struct KeySpan: Hashable, Sendable {
    package var family: ColumnFamily
    package var range: KeyRange

    package init(_ family: ColumnFamily, _ range: KeyRange) {
        self.family = family
        self.range = range
    }
}

extension GroupID {
    /// The region that a cluster begins with. Its membership is the cluster's.
    package static let first = RegionRoute.first.region
}

extension RegionDescriptor {
    /// The prefix `g` of the regions' own records. Frozen.
    private static let ownPrefix: UInt8 = 0x67

    /// The keys of all descriptors in the meta family. Frozen.
    package static let keys = KeyRange(prefix: Key(utf8: "region/"))

    /// The key in the raw family of a record that belongs to a region whatever its range is. Region
    /// 1 keeps such records under the prefix `s`.
    package static func ownKey(_ name: String, of group: GroupID) -> Key {
        var name = name
        return name.withUTF8 { name in
            var bytes = Bytes(capacity: 9 + name.count)
            bytes.append(ownPrefix)
            bytes.appendUInt64(group.number)
            bytes.append(contentsOf: name)
            return Key(bytes)
        }
    }

    /// Everything that the region replicates. The spans of a family are sorted and do not touch.
    package var spans: [KeySpan] {
        metadataKeys.map { KeySpan(.meta, KeyRange(start: $0, end: $0.successor)) }
            + dataRanges.map { KeySpan(.raw, $0) }
    }

    /// The spans in the meta family, each of which is one key.
    var metadataKeys: [Key] {
        [Self.key(of: route.region)] + (route.region == .first ? [StoreTable.key] : [])
    }

    /// The spans in the raw family.
    package var dataRanges: [KeyRange] {
        let keys = RegionKeys(of: self)
        guard route.region == .first else {
            return [KeyRange(prefix: Self.ownKey("", of: route.region))] + Self.stored(keys)
        }
        // Region 1 has everything that the regions before it do not have.
        let others = RegionKeys(
            of: RegionDescriptor(route: route, range: KeyRange(end: range.start)))
        var ranges = [KeyRange.all]
        for gap in [KeyRange(prefix: Key([Self.ownPrefix]))] + Self.stored(others) {
            ranges[ranges.count - 1].end = gap.start
            if let end = gap.end { ranges.append(KeyRange(start: end)) }
        }
        return ranges
    }

    /// The spans with the keys of users between two borders, and with their locks, outcomes and
    /// index entries.
    package static func spansOfKeys(in range: KeyRange) -> [KeySpan] {
        stored(RegionKeys(of: RegionDescriptor(route: .first, range: range)))
            .map { KeySpan(.raw, $0) }
    }

    private static func stored(_ keys: RegionKeys) -> [KeyRange] {
        let outcomes = VersionedSpace.range(keys.versioned, under: OutcomeSpace.prefix)
        let settings = SettingsOutcomes.stored
        return [
            VersionedSpace.range(keys.versioned, under: IndexSection.space),
            VersionedSpace.range(keys.versioned, under: PartLock.prefix),
            outcomes.intersection(KeyRange(end: settings.start)),
            settings.end.map { outcomes.intersection(KeyRange(start: $0)) },
            RawSpace.range(keys.raw), VersionedSpace.range(keys.versioned),
        ].compactMap(\.self).filter { !$0.isEmpty }
    }

    // MARK: The record

    package static func key(of group: GroupID) -> Key {
        var bytes = keys.start.bytes
        bytes.appendUInt64(group.number)
        return Key(bytes)
    }

    /// Returns nil if the data has no such region. Region 1 has no record before the first split.
    package static func stored(
        of group: GroupID, in view: any EngineView
    ) throws(StorageError) -> RegionDescriptor? {
        guard case .found(let bytes) = try view.get(.meta, key(of: group), tier: .disk) else {
            return group == .first ? .whole : nil
        }
        do throws(DecodeError) {
            return try RegionDescriptor(decoding: bytes)
        } catch {
            throw .corrupt("the descriptor of region \(group): \(error)")
        }
    }

    /// All descriptors that have a record, apart from those of regions that have merged.
    package static func all(in view: any EngineView) throws(StorageError) -> [RegionDescriptor] {
        var records: [Bytes] = []
        _ = try view.scan(.meta, keys, reverse: false, tier: .disk) { _, record in
            records.append(Bytes(record))
            return .more
        }
        do throws(DecodeError) {
            return try records.map(RegionDescriptor.init(decoding:)).filter { !$0.isDissolved }
        } catch {
            throw .corrupt("the descriptor of a region: \(error)")
        }
    }

    /// The first descriptor that a batch writes; nil if it writes none.
    static func written(by batch: WriteBatch) throws(DecodeError) -> RegionDescriptor? {
        let found = batch.operations.first {
            $0.family == .meta && $0.kind == .put
                && batch.arena[$0.key].starts(with: keys.start.bytes)
        }
        guard let found else { return nil }
        return try RegionDescriptor(decoding: Bytes(batch.arena[found.value]))
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: route.region.number)
        bytes.appendField(3, varint: route.epoch)
        bytes.appendField(4, range: range)
        bytes.appendField(90, bool: hasAutomaticStart)
        bytes.appendField(91, varint: frozenIn)
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        var reader = WireReader(bytes)
        var version = RecordVersion(of: "a region's descriptor")
        self.init(route: RegionRoute(region: GroupID(0), epoch: 0), range: .all)
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: route.region = GroupID(try reader.varint(field))
            case 3: route.epoch = try reader.varint(field)
            case 4: range = try reader.range(field)
            case 90: hasAutomaticStart = try reader.bool(field)
            case 91: frozenIn = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
        guard !range.isEmpty else {
            throw DecodeError(expected: "a range that is not empty", offset: reader.end)
        }
    }
}
