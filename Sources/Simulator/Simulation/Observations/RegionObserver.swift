/// Knows the regions after all committed splits, and feeds the checkers of regions.
///
/// From the first split on, it sees every committed entry once. It checks that the regions cover
/// the key space, that each writes only its own keys, and that range deletes close and open their
/// ranges in order. It also checks the nodes: no store has overlapping regions, and no key has two
/// leases.
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

struct RegionObserver {
    private var coverage = RegionCoverage()
    private var intents = RangeIntents()
    var merged = MergedRegions()

    /// The regions in key order.
    var current: [RegionDescriptor] { coverage.current }
    /// The number of ranges that range deletes have closed.
    var closedRangeCount: Int { intents.count }

    func isBorder(_ stored: Key) -> Bool { current.contains { $0.range.start == stored } }

    func owner(ofStored key: Key) -> GroupID {
        current.first { $0.range.contains(key) }?.route.region ?? .first
    }

    /// Whether a range delete across regions is removing this raw key.
    func isDeleting(_ key: Key) -> Bool { intents.isDeleting(key) }

    /// The plan of a recovery has made these regions.
    mutating func replace(by regions: [RegionDescriptor]) { coverage = RegionCoverage(regions) }

    mutating func merge(_ sources: [RegionDescriptor], into new: RegionDescriptor) -> Violation? {
        Violation(.regionCoverage, coverage.merge(sources, into: new))
    }

    // MARK: The log

    /// The descriptors that an entry writes; none unless it is a split.
    static func halves(in batch: WriteBatch) throws(DecodeError) -> [RegionDescriptor] {
        var halves: [RegionDescriptor] = []
        for operation in batch.operations where operation.family == .meta {
            guard batch.arena[operation.key].starts(with: RegionDescriptor.keys.start.bytes)
            else { continue }
            halves.append(try RegionDescriptor(decoding: Bytes(batch.arena[operation.value])))
        }
        return halves
    }

    /// Records a committed entry.
    /// - Parameter halves: the descriptors that it writes.
    mutating func apply(_ batch: WriteBatch, halves: [RegionDescriptor], of group: GroupID)
        -> [Violation]
    {
        var ofIntents: String?
        do throws(DecodeError) {
            ofIntents = try intents.apply(batch, of: group)
        } catch {
            ofIntents = "an intent cannot be read: \(error)"
        }
        let ofCoverage =
            halves.isEmpty ? coverage.check(batch, of: group) : coverage.split(group, into: halves)
        return [Violation(.rangeDeletes, ofIntents), Violation(.regionCoverage, ofCoverage)]
            .compactMap { $0 }
    }

    // MARK: The nodes

    func checkRanges(of node: SimNode) -> Violation? {
        let found = RegionCoverage.check(store: node.replicas.compactMap(\.status?.region))
        return Violation(.regionCoverage, found.map { "node \(node.id) \($0)" })
    }

    func checkLeases(of nodes: [SimNode], at instant: Instant) -> Violation? {
        var leases: [(node: Int, region: RegionDescriptor)] = []
        for node in nodes {
            guard node.isUp else { continue }
            let now = node.clock.now(at: instant).instant
            for core in node.cores {
                for place in core.samples.indices where now < core.samples[place].leaseEnd {
                    leases.append((node.id, core.samples[place].status.region))
                }
            }
        }
        return Violation(.singleServer, SingleServer.check(leases))
    }
}
