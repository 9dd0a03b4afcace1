// Reads for whose responses there is no memory.
import API
import Base
import HTTP
import NIOEmbedded
import Testing

@Suite struct PostponedReadTests {
    private let harness = FrontHarness(FrontSettings(connections: 6_400, cores: 64))
    private var slow: [EmbeddedClient] = []

    /// Fills the memory with responses that are not read.
    init() throws {
        for _ in 0..<Limits.heldBytesPerCoreMin / Limits.valueBytes {
            slow.append(try read(isWritable: false))
        }
    }

    private func read(isWritable: Bool = true, within seconds: Int = 30) throws -> EmbeddedClient {
        let client = try harness.connect()
        client.record = nil
        client.setWritable(isWritable)
        try client.send("GET /hold HTTP/1.1\r\nHost: localhost\r\n\r\n")
        try respond(within: seconds)
        return client
    }

    private func respond(
        within seconds: Int = 30, since: UInt64 = 0, byteCount: Int = Limits.valueBytes
    ) throws {
        var response = Response(
            status: 200, contentType: .bytes, body: Bytes(repeating: 7, count: byteCount))
        response.repetition = Response.Repetition(startedAt: .origin, within: .seconds(seconds))
        response.repetition?.since = since
        try #require(!harness.core.held.isEmpty)
        harness.front.respond(harness.core.held.removeLast(), response)
        harness.loop.run()
    }

    private func status(_ client: EmbeddedClient) throws -> Int? {
        String(decoding: try client.takeBytes().prefix(20), as: UTF8.self).statuses.first
    }

    @Test func theNewestGoesFirstWhenSlowReadersAreDropped() throws {
        let (older, newer) = (try read(), try read())
        #expect(harness.core.held.isEmpty)
        for _ in 0..<10 where harness.core.held.isEmpty { harness.pass(seconds: 1) }
        #expect(harness.core.held.count == 1)
        try respond()
        #expect(try [status(older), status(newer)] == [nil, 200])
        try respond()
        #expect(try status(older) == 200)
        #expect(harness.front.counters.answersShed == 0)
        #expect(harness.front.counters.requestsInFlight == 0)
    }

    @Test func aResponseThatCanNeverFitIsRefusedAtOnce() throws {
        let client = try harness.connect()
        client.record = nil
        try client.send("GET /hold HTTP/1.1\r\nHost: localhost\r\n\r\n")
        try respond(byteCount: Limits.responseBytes + 1)
        #expect(try status(client) == 413)
        #expect(harness.front.counters.requestsInFlight == 0)
    }

    @Test(arguments: [false, true]) func theWaitEnds(isStopping: Bool) throws {
        let client = try read(within: isStopping ? 30 : 1)
        if isStopping { harness.front.drain {} }
        harness.pass(seconds: 1)
        #expect(try status(client) == 429)
        #expect(harness.front.counters.requestsInFlight == 0)
    }

    @Test func aPipelineIsRepeatedInOrderAndALongPollFromItsBeginning() throws {
        let client = try harness.connect()
        client.record = nil
        try client.send(
            String(repeating: "GET /hold HTTP/1.1\r\nHost: localhost\r\n\r\n", count: 2))
        try respond(since: 7)
        try respond()
        for reader in slow { try reader.vanish() }
        harness.pass(seconds: 1)
        #expect(harness.core.requests.last?.target == Bytes("/hold".utf8))
        try respond()
        #expect(try status(client) == 200)
        harness.pass(seconds: 1)
        #expect(harness.core.requests.last?.target == Bytes("/hold?since=7".utf8))
        #expect(harness.front.counters.answersShed == 0)
    }

    @Test func aClientThatLeavesIsForgotten() throws {
        let (older, newer) = (try read(), try read())
        try newer.vanish()
        try slow[0].vanish()
        harness.pass(seconds: 1)
        try respond()
        #expect(try status(older) == 200)
        #expect(harness.core.held.isEmpty && harness.core.cancelled.isEmpty)
    }

    @Test(arguments: [Response.Repetition.Shortage.memory, .scans])
    func aRefusalOfTheGatewayIsRepeated(shortage: Response.Repetition.Shortage) throws {
        let client = try EmbeddedHTTP2Client()
        let core = client.harness.core
        try client.send(Frames.get(1, "/hold"))
        var refusal = Response(status: 429, contentType: nil)
        refusal.repetition = Response.Repetition(
            startedAt: .origin, within: .seconds(30), shortage: shortage)
        core.front.respond(core.held[0], refusal)
        client.harness.loop.run()
        #expect(core.requests.count == (shortage == .memory ? 2 : 1))
        client.harness.pass(seconds: 1)
        try #require(core.requests == [core.requests[0], core.requests[0]])
        core.release([1])
        #expect(EmbeddedHTTP2Client.statuses(try client.take()) == ["200"])
    }
}
