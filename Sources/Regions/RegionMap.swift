/// Which region has a key, as one gateway knows it.
///
/// A request names the region that it is for, and the region's epoch. The epoch rises whenever the
/// range of a region changes. A region refuses a request with another epoch before anything has
/// happened, and says which regions its store has. The gateway corrects its map by that, and sends
/// the request again. History that this prevents: (1) a gateway sends a write of `z` to a region,
/// (2) the region has given the keys from `m` on to another region, which has a later write of `z`,
/// (3) the first region takes the write, and no reader will ever find it.
package import Base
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

    package init() {}

    /// The region that has the least key of a command.
    // Hot path: every request. While there is one region, no stored key is computed.
    package func route(of command: RawCommand) -> RegionRoute {
        regions.count == 1 ? regions[0].route : route(ofStored: command.firstStoredKey)
    }

    package func route(ofStored key: Key) -> RegionRoute {
        let next = regions.firstIndex { $0.range.start > key } ?? regions.count
        return regions[next - 1].route
    }

    /// Takes in what a store says of its regions. Of two regions that overlap, the one with the
    /// higher epoch is the newer one. What it leaves of an older region keeps the older route until
    /// a store says more.
    package mutating func learn(_ descriptors: [RegionDescriptor]) {
        for new in descriptors where !new.range.isEmpty {
            let isNews = regions.allSatisfy {
                !$0.range.overlaps(new.range) || $0.route.epoch < new.route.epoch
            }
            guard isNews else { continue }
            regions = regions.flatMap { $0.parts(outside: new.range) } + [new]
            regions.sort { $0.range.start < $1.range.start }
        }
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

extension RawCommand {
    /// The least stored key that the command names.
    fileprivate var firstStoredKey: Key {
        switch self {
        case .get(let key): RawSpace.key(key)
        case .put, .delete, .compareAndSwap, .touch, .increment:
            RawSpace.key(writtenKey ?? .least)
        case .scan(let scan): RawSpace.key(scan.range.start)
        case .count(let range), .deleteRange(let range, _): RawSpace.key(range.start)
        case .transaction(let transaction):
            Key(VersionedSpace.prefix(of: transaction.footprint.least))
        // The region that has the bound of timestamps issues them.
        case .step(let step):
            step.lock.map { Key(VersionedSpace.prefix(of: $0.anchor)) } ?? TimeRecord.key
        }
    }
}

extension Transaction.Footprint {
    fileprivate var least: Key { (keys + ranges.map(\.start)).min() ?? .least }
}
