/// Which region has a key, as one gateway knows it.
///
/// A request names the region that it is for, and the region's epoch. The epoch rises whenever the
/// range of a region changes. A region refuses a request with another epoch before anything has
/// happened, and says which regions its store has. The gateway corrects its map by that, and sends
/// the request again. History that this prevents: (1) a gateway sends a write of `z` to a region,
/// (2) the region has given the keys from `m` on to another region, which has a later write of `z`,
/// (3) the first region takes the write, and no reader will ever find it.
package import Base
internal import Raw
internal import Transactions

/// A region at one epoch, as a request names it.
package struct RegionRoute: Hashable, Sendable, CustomStringConvertible {
    package var region: GroupID
    package var epoch: UInt64

    package init(region: GroupID, epoch: UInt64) {
        self.region = region
        self.epoch = epoch
    }

    /// The region that a cluster begins with. A request of a program that knows no regions names
    /// none, and means this one. Frozen.
    package static let first = RegionRoute(region: GroupID(1), epoch: 1)

    /// The level of the first program that reads which region a request names.
    package var level: ProgramLevel { self == .first ? .first : .versions }

    package var description: String { "region \(region) at epoch \(epoch)" }
}

package struct RegionDescriptor: Hashable, Sendable {
    package var route: RegionRoute
    /// The range of stored keys, which begin with the prefix of their key space.
    package var range: KeyRange

    package init(route: RegionRoute, range: KeyRange) {
        self.route = route
        self.range = range
    }

    /// The region that a cluster begins with has all keys.
    package static let whole = RegionDescriptor(route: .first, range: .all)
}

package struct RegionMap: Hashable, Sendable {
    /// In the order of their ranges, which cover all keys without gaps and overlaps.
    package private(set) var regions: [RegionDescriptor] = [.whole]

    /// Rises with every change of the map.
    package private(set) var revision = 0

    package init() {}

    package func route(ofStored key: Key) -> RegionRoute { regions[index(of: key)].route }

    package func route(ofVersioned key: Key) -> RegionRoute {
        route(ofStored: KeySpace.versioned.border(at: key))
    }

    /// The place of a versioned key in the map. Two places may have the same route, if they are the
    /// remainders of an outdated region. A command for both still spans the region between them.
    package func place(ofVersioned key: Key) -> Int {
        index(of: KeySpace.versioned.border(at: key))
    }

    /// The part of a range that lies in the first region which a scan visits.
    package func firstPiece(of range: KeyRange, in space: KeySpace = .raw, reverse: Bool = false)
        -> KeyRange
    {
        guard !range.isEmpty else { return range }
        let found = indices(of: space == .raw ? RawSpace.range(range) : VersionedSpace.range(range))
        guard found.count > 1 else { return range }
        let stored = regions[reverse ? found.upperBound : found.lowerBound + 1].range.start
        let border = KeySpace.position(of: stored).key
        return reverse
            ? KeyRange(start: border, end: range.end) : KeyRange(start: range.start, end: border)
    }

    /// Adds the regions that a store has reported. Of two regions that overlap, the one with the
    /// higher epoch is newer. The remainder of the older one keeps its route until the next report.
    package mutating func learn(_ descriptors: [RegionDescriptor]) {
        for new in descriptors where !new.range.isEmpty {
            let old = indices(of: new.range)
            guard regions[old].allSatisfy({ $0.route.epoch < new.route.epoch }) else { continue }
            let parts = regions[old].flatMap { $0.parts(outside: new.range) } + [new]
            regions.replaceSubrange(old, with: parts.sorted { $0.range.start < $1.range.start })
            revision += 1
        }
    }

    /// The regions that overlap a range which is not empty.
    package func indices(of range: KeyRange) -> ClosedRange<Int> {
        var last = range.end.map { index(of: $0) } ?? regions.count - 1
        if regions[last].range.start == range.end { last -= 1 }
        return index(of: range.start)...last
    }

    private func index(of key: Key) -> Int {
        var (low, high) = (0, regions.count)
        while high - low > 1 {
            let middle = (low + high) / 2
            if regions[middle].range.start <= key { low = middle } else { high = middle }
        }
        return low
    }
}

extension RegionDescriptor {
    /// What the region has before the range and behind it.
    fileprivate func parts(outside other: KeyRange) -> [RegionDescriptor] {
        let before = range.intersection(KeyRange(end: other.start))
        let behind = other.end.map { range.intersection(KeyRange(start: $0)) }
        return [before, behind].compactMap { $0 }.filter { !$0.isEmpty }
            .map { RegionDescriptor(route: route, range: $0) }
    }
}
