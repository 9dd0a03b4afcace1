// The event loop is bounded by the bytes that a read touches, however small its response is.
import API
import Base
import Node
import Testing
import Transactions

@Suite struct InlineWorkTests {
    private static func host(valueBytes: Int, count: Int) -> NodeHost {
        var host = NodeHost()
        let value = String(repeating: "v", count: valueBytes)
        for number in 0..<count {
            for space in ["kv", "raw/kv"] { _ = host.run(.put, "/v1/\(space)/\(number)", value) }
        }
        return host
    }

    @Test(
        arguments: ["scan?keys_only=true&reverse=true&", "scan?", "raw/scan?"], [10, 20 << 10])
    func aShortScanOfLargeValuesLeavesTheLoop(target: String, valueBytes: Int) {
        var host = Self.host(valueBytes: valueBytes, count: 10)
        let exchange = host.send(.get, "/v1/\(target)limit=10")
        for _ in 0..<3 { host.endTurn() }
        let isOnLoop = host.reads.isEmpty
        #expect(isOnLoop == (10 * valueBytes <= Limits.bytesScannedInline))
        host.settle()
        let text = host.responses[exchange]?.first?.text ?? ""
        #expect(text.split(separator: #""key":"#).count == 1 + 10)
    }

    // Beyond 32 versions a reverse scan seeks the visible one.
    @Test func aReverseScanFindsALargeValueAboveManySmallOnes() {
        var host = Self.host(valueBytes: 1, count: 2)
        for _ in 0..<40 { _ = host.run(.put, "/v1/kv/1", "old") }
        _ = host.run(.put, "/v1/kv/1", String(repeating: "n", count: 1 << 20))
        let exchange = host.send(.get, "/v1/scan?reverse=true&limit=10")
        for _ in 0..<3 { host.endTurn() }
        let isOnLoop = host.reads.isEmpty
        #expect(!isOnLoop)
        host.settle()
        let text = host.responses[exchange]?.first?.text ?? ""
        #expect(text.utf8.count > 1 << 20 && !text.contains("old") && text.contains(#""key":"0""#))
    }

    @Test(arguments: [#""op":"get""#, #""op":"touch","persist":true"#])
    func expiredValuesUseUpTheTurn(operation: String) {
        var host = NodeHost()
        let value = String(repeating: "v", count: 1 << 20)
        for number in 0..<8 { _ = host.run(.put, "/v1/raw/kv/\(number)?ttl_seconds=1", value) }
        host.pass(.seconds(2))
        // This read records the time, so that the later ones need no entry.
        _ = host.run(.get, "/v1/raw/kv/0")
        let operations = (0..<8).map { #"{\#(operation),"key":"\#($0)"}"# }
        let body = #"{"ops":[\#(operations.joined(separator: ","))]}"#
        let exchange = host.send(.post, "/v1/raw/batch", body, [.contentType: "application/json"])
        for _ in 0..<3 where host.reads.isEmpty { host.endTurn() }
        let isOnLoop = host.reads.isEmpty
        #expect(!isOnLoop)
        host.settle()
        let text = host.responses[exchange]?.first?.text ?? ""
        #expect(text.contains("results") && !text.contains("vvv"))
    }

    @Test(arguments: [false, true]) func aThreadEncodesTheLargestResponses(isLeft: Bool) throws {
        var host = Self.host(valueBytes: 3 << 20, count: 1)
        host.heldTasks = []
        let body = #"{"ops":[{"op":"get","key":"0"},{"op":"get","key":"0"}]}"#
        let exchange = host.send(.post, "/v1/batch", body, [.contentType: "application/json"])
        host.settle()
        #expect(host.responses[exchange] == nil)
        if isLeft { host.handle(.gateway(.cancelled(exchange))) }
        let task = try #require(host.heldTasks?.first)
        host.handle(.gateway(.computed(task.run())))
        let sizes = host.responses[exchange]?.map { $0.body.count >> 20 }
        let isIdle = host.core.units.gateway.isIdle
        #expect(sizes == (isLeft ? nil : [6]))
        #expect(host.released.contains(exchange) == isLeft && isIdle)
    }

    @Test func responsesForAThreadUseUpTheTurn() {
        var host = Self.host(valueBytes: 3 << 20, count: 1)
        host.heldTasks = []
        let body = #"{"ops":[{"op":"get","key":"0"},{"op":"get","key":"0"}]}"#
        for _ in 0..<4 {
            _ = host.send(.post, "/v1/batch", body, [.contentType: "application/json"])
        }
        var counts = [host.heldTasks?.count ?? 0]
        for _ in 0..<20 {
            host.turn()
            counts.append(host.heldTasks?.count ?? 0)
        }
        #expect(Set(counts).isSuperset(of: 1...4), "\(counts)")
    }

    @Test func aThreadEncodesTheChangesThatExceedAStep() throws {
        var host = NodeHost()
        host.heldTasks = []
        let key = "abcdef"
        let polls = (1...key.count).map { host.send(.get, "/v1/changes?prefix=\(key.prefix($0))") }
        host.settle()
        _ = host.run(.put, "/v1/kv/\(key)", String(repeating: "v", count: 3 << 20))
        host.pass(.milliseconds(100))
        let answered = polls.count { host.responses[$0] != nil }
        #expect(answered == 0)
        for number in polls.indices {
            let task = try #require(host.heldTasks?.dropFirst(number).first)
            host.handle(.gateway(.computed(task.run())))
            host.pass(.milliseconds(100))
        }
        let sizes = polls.map { host.responses[$0]?.map { $0.body.count >> 20 } }
        #expect(sizes == polls.map { _ in [3] })
    }

    @Test func falseConditionsOnLargeValuesUseUpTheTurn() {
        var host = Self.host(valueBytes: 1 << 20, count: 8)
        let puts = (0..<8).map { #"{"op":"put","key":"\#($0)","value":"","if_version":"1"}"# }
        let body = #"{"ops":[\#(puts.joined(separator: ","))]}"#
        let exchange = host.send(.post, "/v1/batch", body, [.contentType: "application/json"])
        for _ in 0..<3 where host.reads.isEmpty { host.endTurn() }
        let elsewhere = host.reads.count
        #expect(elsewhere >= 6)
        host.settle()
        #expect(host.responses[exchange]?.first?.text.contains(#""failed":8"#) == true)
    }
}
