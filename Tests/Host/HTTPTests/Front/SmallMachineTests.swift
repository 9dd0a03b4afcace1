// A front with little memory serves every request that one with ample memory serves.
import API
import Base
import HTTP
import NIOEmbedded
import Testing

@Suite struct SmallMachineTests {
    private static let memory = MemoryScale(availableBytes: 1, of: 8)
    private static let oversize = memory.responseBytes + 1
    private let harness = FrontHarness(FrontSettings(connections: 100, memory: Self.memory))

    private func read(_ byteCount: Int, isWritable: Bool) throws -> EmbeddedClient {
        let client = try harness.connect()
        client.record = nil
        client.setWritable(isWritable)
        try client.send("GET /hold HTTP/1.1\r\nHost: localhost\r\n\r\n")
        try respond(byteCount)
        return client
    }

    private func respond(_ byteCount: Int) throws {
        var response = Response(
            status: 200, contentType: .bytes, body: Bytes(repeating: 7, count: byteCount))
        response.repetition = Response.Repetition(startedAt: .origin, within: .seconds(30))
        try #require(!harness.core.held.isEmpty)
        harness.front.respond(harness.core.held.removeLast(), response)
        harness.loop.run()
    }

    private func status(_ client: EmbeddedClient) throws -> Int? {
        String(decoding: try client.takeBytes().prefix(20), as: UTF8.self).statuses.first
    }

    @Test func responsesAboveTheLimitTakeTurnsAndLetOthersPass() throws {
        let first = try read(Self.oversize, isWritable: false)
        let second = try read(Self.oversize, isWritable: true)
        #expect(try status(read(Limits.valueBytes, isWritable: true)) == 200)
        #expect(try status(second) == nil)
        try first.vanish()
        harness.pass(seconds: 1)
        try respond(Self.oversize)
        #expect(try status(second) == 200)
        #expect(harness.front.counters.answersShed == 0)
    }

    @Test func aSlowReaderStaysUntilAnotherNeedsItsMemory() throws {
        let slow = try read(Self.oversize, isWritable: false)
        for _ in 0..<10 { harness.pass(seconds: 1) }
        #expect(harness.front.counters.connectionsOpen == 1)
        let next = try read(Self.oversize, isWritable: true)
        harness.pass(seconds: 1)
        #expect(harness.front.counters.timeouts[.write] == 1 && !slow.channel.isActive)
        try respond(Self.oversize)
        #expect(try status(next) == 200)
    }
}
