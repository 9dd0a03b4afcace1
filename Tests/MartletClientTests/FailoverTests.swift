// The order in which the library and the commands try nodes, and when they give up.
import HTTPCore
import MartletClient
import Testing

@Suite struct FailoverTests {
    /// The ports that are tried if every attempt fails. Nothing is sent to them.
    private func tried(_ pace: Failover.Pace, mayWait: Bool, within limit: Duration? = nil)
        async throws -> [Int]
    {
        let list = (1...3).map { "http://127.0.0.1:\($0)" }.joined(separator: ",")
        let nodes = NodeAddresses(try NodeAddresses.origins(in: list).map { HTTPClient($0) })
        let pauses = RetryPauses(within: limit, first: .milliseconds(1))
        var failover = Failover(among: nodes, pace, pauses: pauses)
        var ports = [Int(nodes.current.origin.port)]
        while ports.count < 7, await failover.goOn(mayWait: mayWait) {
            ports.append(Int(nodes.current.origin.port))
        }
        #expect(Int(nodes.current.origin.port) == ports.last)
        return ports
    }

    @Test func withAnAuthorityOnlyLoopbackIsReachedWithoutTLS() throws {
        func schemes(_ list: String) throws -> [Origin.Scheme] {
            try NodeAddresses.origins(in: list, hasAuthority: true).map(\.scheme)
        }
        #expect(
            try schemes("a.invalid:1, 127.0.0.1, https://a.invalid") == [.https, .https, .https])
        #expect(
            try schemes("http://localhost,http://127.0.0.2,http://[::1]") == [.http, .http, .http])
        for list in ["http://a.invalid", "https://a.invalid,HTTP://127.0.0.1.invalid"] {
            #expect(throws: ClientError.self) { try schemes(list) }
        }
        #expect(try NodeAddresses.origins(in: "a.invalid").map(\.scheme) == [.http])
    }

    @Test func onlyACallerThatMayWaitAsksANodeTwice() async throws {
        for pace in [Failover.Pace.byRound, .byAttempt] {
            #expect(try await tried(pace, mayWait: false) == [1, 2, 3])
            #expect(try await tried(pace, mayWait: true) == [1, 2, 3, 1, 2, 3, 1])
        }
    }

    @Test func withoutTimeItEndsAtTheFirstPause() async throws {
        #expect(try await tried(.byRound, mayWait: true, within: .zero) == [1, 2, 3])
        #expect(try await tried(.byAttempt, mayWait: true, within: .zero) == [1])
    }
}
