// What comes in one turn of the loop is read, then served, then answered: in batches that are
// bounded by connections and by bytes. NIO reads one connection after the other, which is what
// `arrive` does; the loop runs when a test says so.
import Base
import HTTP
import NIOCore
import NIOEmbedded
import Testing

@Suite struct TurnTests {
    private static func arrive(_ target: String, _ client: EmbeddedClient) throws {
        let request = "GET \(target) HTTP/1.1\r\nHost: localhost\r\n\r\n"
        _ = try client.channel.writeInbound(ByteBuffer(string: request))
    }

    /// Without running the loop.
    private static func isAnswered(_ client: EmbeddedClient) throws -> Bool {
        try client.channel.readOutbound(as: ByteBuffer.self) != nil
    }

    @Test func theFirstWaitsForNoMoreThanABatch() throws {
        let harness = FrontHarness(FrontSettings(connections: 100))
        let clients = try (0...Limits.connectionsPerFlush).map { _ in try harness.connect() }
        for client in clients.dropLast(2) { try Self.arrive("/a", client) }
        #expect(harness.core.requests.isEmpty, "the others are read first")
        try Self.arrive("/a", clients[clients.count - 2])
        #expect(harness.core.requests.count == Limits.connectionsPerFlush)
        for client in clients.dropLast() { #expect(try Self.isAnswered(client)) }
        let last = clients[clients.count - 1]
        try Self.arrive("/a", last)
        #expect(try !Self.isAnswered(last))
        harness.loop.run()
        #expect(try Self.isAnswered(last), "the end of the turn answers the rest")
    }

    /// Or 32 answers of megabytes would be in memory at once.
    @Test func muchIsSentBeforeMoreIsServed() throws {
        let harness = FrontHarness()
        let clients = try (0..<3).map { _ in try harness.connect() }
        var servedAtFirstAnswer: Int?
        harness.core.willAnswerBig = { [core = harness.core] in
            guard servedAtFirstAnswer == nil, core.requests.count > 1 else { return }
            servedAtFirstAnswer = try? Self.isAnswered(clients[0]) ? core.requests.count : -1
        }
        for client in clients { try Self.arrive("/big", client) }
        harness.loop.run()
        #expect(servedAtFirstAnswer == 2, "the first was sent before the second was answered")
    }
}
