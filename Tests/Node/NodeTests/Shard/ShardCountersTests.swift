// Operations are counted in the key space that they belong to.
import Base
import Commands
import Node
import Replication
import Testing
import Transactions

@Suite struct ShardCountersTests {
    @Test func versionedRequestsAreNotCountedAsRaw() {
        let key = Key(utf8: "k")
        let put = Transaction.Operation.put(key, [1], timeToLive: nil, returnPrevious: false)
        var host = ShardHost()
        for operations in [[.get(key)], [put], [.get(key)], [put, .get(key)]] {
            _ = host.run(.transaction(Transaction(then: operations)))
        }
        _ = host.run(.put("k", "raw"))
        var counted: [String] = []
        for space in KeySpace.allCases {
            for operation in ShardCounters.Operation.allCases {
                for result in ShardCounters.Result.allCases {
                    let count = Int(host.shard.counters[operation, result, in: space])
                    let name = "\(space.rawValue) \(operation.rawValue) \(result.rawValue)"
                    counted += Array(repeating: name, count: count)
                }
            }
        }
        #expect(counted == ["raw put ok", "kv get ok", "kv get missing", "kv put ok", "kv txn ok"])
    }
}
