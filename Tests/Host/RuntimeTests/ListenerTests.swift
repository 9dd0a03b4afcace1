// The addresses of a node: what it says of them, and what becomes of it when the system closes
// one.
import Base
import Failpoints
import Foundation
import Glibc
import HTTP
import Injection
import NIOCore
import ProcessSupport
import Runtime
import Testing

@Suite struct ListenerTests {
    /// As an error of `accept` would, of those that do not pass.
    private static func shutListener(of address: SocketAddress) throws {
        var found = false
        for descriptor in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
            guard let number = Int32(descriptor) else { continue }
            var isListening: Int32 = 0
            var length = socklen_t(MemoryLayout<Int32>.size)
            var bound = sockaddr_in()
            var boundLength = socklen_t(MemoryLayout<sockaddr_in>.size)
            let isOurs = withUnsafeMutablePointer(to: &bound) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    getsockname(number, $0, &boundLength) == 0
                }
            }
            guard isOurs, Int(UInt16(bigEndian: bound.sin_port)) == address.port,
                getsockopt(number, SOL_SOCKET, SO_ACCEPTCONN, &isListening, &length) == 0,
                isListening == 1
            else { continue }
            #expect(shutdown(number, Int32(SHUT_RDWR)) == 0)
            found = true
        }
        try #require(found, "\(address)")
    }

    /// History: the node kept running, but was unreachable.
    @Test func aPortThatTheSystemClosesIsOpenedAgain() async throws {
        let path = RunningNodeTests.temporaryFolder()
        defer { try? FileManager.default.removeItem(atPath: path) }
        let (failures, failed) = AsyncStream.makeStream(of: NodeFailure.self)
        let failpoints = FailpointRegistry()
        let node = try await RunningNodeTests.start(path, failpoints: failpoints) {
            failed.yield($0)
        }
        try Self.shutListener(of: node.addresses[0])
        try await Self.untilAnswered(at: node.addresses[0])

        // If another process has taken the port, the node reports a fatal error.
        let taken = try #require(FailpointSetting.list("start.listen=return").first)
        _ = failpoints.perform(.set(taken))
        try Self.shutListener(of: node.addresses[0])
        var iterator = failures.makeAsyncIterator()
        #expect(await iterator.next() == .listener(node.addresses[0]))
        try await node.drain()
    }

    private static func untilAnswered(at address: SocketAddress) async throws {
        let origin = Origin(scheme: .http, host: "127.0.0.1", port: try #require(address.port))
        try await waitUntil("a process to listen at \(address)") {
            // An error means that the port is not open yet.
            let request = ClientRequest("GET", "/v1/stores")
            guard let answer = try? await HTTPClient.patient(origin).send(request) else {
                return false
            }
            #expect(answer.status == 200)
            return true
        }
    }

    @Test(arguments: ["0.0.0.0", "::", "127.0.0.1"])
    func anAddressOfAllIsNoPlaceToBeCalledAt(_ host: String) async throws {
        let path = RunningNodeTests.temporaryFolder()
        defer { try? FileManager.default.removeItem(atPath: path) }
        let node = try await RunningNodeTests.start(path, host: host)
        let port = try #require(node.addresses[0].port)
        let origin = Origin(scheme: .http, host: "127.0.0.1", port: port)
        let stores = try await HTTPClient.patient(origin).send(ClientRequest("GET", "/v1/stores"))
            .text
        let address = host == "127.0.0.1" ? "http://127.0.0.1:\(port)" : ""
        #expect(stores.contains(#""address":"\#(address)""#), "\(stores)")
        try await node.drain()
    }
}
