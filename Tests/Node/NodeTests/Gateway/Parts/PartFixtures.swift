// Short names for the values that the tests of a gateway's parts use.
import Base
import Commands
import Node
import Raft
import Raw
import Replication

enum Fixture {
    static let start = Instant.origin + .seconds(1)

    static func handle(_ number: UInt64) -> CommandExchange.Handle {
        CommandExchange.Handle(number: number)
    }

    static func key(_ text: String) -> Key { Key(utf8: text) }

    static func range(_ start: String, _ end: String) -> KeyRange {
        KeyRange(start: key(start), end: key(end))
    }

    /// Regions 1 and 2, after a split of the raw keys at "m".
    static var halves: [RegionDescriptor] {
        let border = RawSpace.key(key("m"))
        return [KeyRange(end: border), KeyRange(start: border)].enumerated().map {
            let route = RegionRoute(region: GroupID(UInt64($0.offset + 1)), epoch: 2)
            return RegionDescriptor(route: route, range: $0.element)
        }
    }

    static func location(
        _ region: RegionDescriptor, on stores: [UInt32], leader: UInt32?, number: UInt32 = 1
    ) -> RegionLocation {
        let voters = stores.map { ReplicaID(on: StoreID($0)) }
        return RegionLocation(
            region, membership: Membership(voters: voters, number: number),
            leader: leader.map { StoreID($0) })
    }

    /// A leader's call for timestamps.
    static func call(of region: UInt64, count: Int) -> OracleCall {
        var client = OracleClient(number: 0)
        for _ in 0..<count { _ = client.add(.cleanup) }
        return client.ask(for: GroupID(region))!
    }

    static var splitMap: RegionMap {
        var map = RegionMap()
        map.learn(halves)
        return map
    }
}
