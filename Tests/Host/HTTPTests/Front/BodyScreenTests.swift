// Large bodies whose sender only the gateway can judge.
import API
import Base
import HTTP
import Testing
import TokenRules

@Suite struct BodyScreenTests {
    private final class Undecided: BodyScreen {
        func verdict(
            on method: Method, _ target: Bytes, from sender: Sender, jwt: Bytes?,
            requestID: () -> Bytes
        ) -> BodyVerdict { .undecided }

        func hasLimits(_ credential: Credential) -> Bool { false }
    }

    @Test func aCoreReadsOneUndecidedBodyAtATime() throws {
        let (screen, http2) = (Undecided(), try EmbeddedHTTP2Client())
        defer { withExtendedLifetime(screen) {} }
        http2.harness.front.screenBodies(by: screen)
        func begin(expecting statuses: [Int]) throws -> EmbeddedClient {
            let client = try http2.harness.connect()
            try client.send(
                "PUT /a HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n")
            #expect(try client.takeText().statuses == statuses)
            return client
        }
        let first = try begin(expecting: [])
        _ = try begin(expecting: [429])
        try first.send("0\r\n\r\n")
        #expect(try first.takeText().statuses == [200])

        try http2.send(Frames.headers(1, Frames.fields("PUT"), end: false))
        _ = try begin(expecting: [429])
        try http2.send(Frames.reset(1))
        try begin(expecting: []).vanish()
        _ = try begin(expecting: [])
    }
}
