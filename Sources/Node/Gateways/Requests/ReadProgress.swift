/// What the replicas have served to one request, and the consistency option for its next read.
///
/// The reads of a request are monotonic across replicas: each asks for at least the version that
/// the earlier ones have returned. Versions are log indices, so only those of the same region
/// count. A version that a region lacks would turn a stale read into a linearizable one.
///
/// The highest version of all regions is used instead when the versions cannot be attributed: after
/// a split, because the keys may have been read in the parent, and after a stamp that stands for
/// several regions.
package import API
package import Commands
internal import Raft
package import Replication

package struct ReadProgress: Sendable {
    /// The client's consistency option, with the highest version so far; nil if there is none.
    package private(set) var rule: ReadRule?
    /// The replica that served the latest outcomes; nil if none did.
    package private(set) var served: Served?
    private let requestedVersion: LogIndex
    /// The highest version that each region has returned.
    private var versions: [GroupID: LogIndex] = [:]
    /// The revision of the region map for which `versions` is complete; nil if there is none.
    private var mapRevision: Int?

    package init(_ rule: ReadRule?) {
        self.rule = rule
        requestedVersion = rule?.minVersion ?? 0
    }

    /// Keeps the versions of the regions apart, for as long as the map stays the same.
    package mutating func distinguishRegions(of map: RegionMap) {
        if rule != nil, map.revision > 0 { mapRevision = map.revision }
    }

    /// The consistency option for reads in one region.
    package func rule(in region: GroupID, by map: RegionMap) -> ReadRule? {
        guard var rule, mapRevision == map.revision else { return rule }
        rule.minVersion = max(requestedVersion, versions[region] ?? 0)
        return rule
    }

    /// Takes the stamp of a reply.
    /// - Parameters:
    ///   - region: nil if the stamp stands for several regions.
    ///   - spansRegions: the stamp belongs to one part of a run that spans regions.
    package mutating func note(
        _ stamp: ReplicaStamp, of store: StoreID, in region: GroupID?, spansRegions: Bool
    ) {
        var stamp = stamp
        if let region, mapRevision != nil {
            versions[region] = max(versions[region] ?? 0, stamp.version)
        } else {
            mapRevision = nil
        }
        // The response is as stale as its stalest region.
        if spansRegions || versions.count > 1, let age = served?.stamp.ageMilliseconds {
            stamp.ageMilliseconds = max(age, stamp.ageMilliseconds ?? 0)
        }
        stamp.version = max(stamp.version, served?.stamp.version ?? 0)
        if let seen = rule?.minVersion { rule?.minVersion = max(seen, stamp.version) }
        served = Served(stamp, store: store)
    }

    /// Makes the remaining reads linearizable reads at the leader.
    package mutating func requireLeader() { rule = nil }

    /// Makes the response name no replica, because the request was refused.
    package mutating func forgetServed() { served = nil }
}
