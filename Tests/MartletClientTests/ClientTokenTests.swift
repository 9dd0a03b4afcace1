// A running client whose secret is replaced. The table of failures has the lost responses.
import Foundation
import MartletClient
import ProcessSupport
import Testing

@Suite struct ClientTokenTests {
    private struct Terms: Encodable {
        let role = "admin"
        let rotate: Bool?
    }

    private struct IssuerIsDown: Error {}

    private func secret(of name: String, rotate: Bool? = nil, by db: Client) async throws -> String
    {
        struct Created: Decodable { let secret: String }
        let body = try await db.request("PUT", "/v1/tokens/\(name)", body: Terms(rotate: rotate))
        return try JSONDecoder().decode(Created.self, from: Data(body.text.utf8)).secret
    }

    @Test func onlyAnOmittedTokenIsThatOfTheProcess() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.appendingPathComponent("server.token").path
        try await withNode { open, node in
            let urls = [try node.readyURL()]
            try await secret(of: "server", by: open)
                .write(toFile: path, atomically: true, encoding: .utf8)
            setenv("MARTLET_TOKEN_FILE", path, 1)
            defer { unsetenv("MARTLET_TOKEN_FILE") }
            try await Client(urls, timeout: patience).put("private", 1)
            let visitor = try Client(urls, token: nil, timeout: patience)
            #expect(try await failure { try await visitor.get("private") }?.status == 401)
        }
    }

    @Test(arguments: [false, true])
    func aWatchAndATransactionOutlastRotations(hasFunction: Bool) async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.appendingPathComponent("app.token").path
        try await withNode { open, node in
            let urls = [try node.readyURL()]
            let root = try await secret(of: "root", by: open)
            let admin = try Client(urls, token: root, timeout: patience)
            try await secret(of: "app", by: admin)
                .write(toFile: path, atomically: true, encoding: .utf8)
            let read = { @Sendable in try String(contentsOfFile: path, encoding: .utf8) }
            let db =
                hasFunction
                ? try Client(urls, token: read, timeout: patience)
                : try Client(urls, tokenFile: path, timeout: patience)
            var watch = try await db.watch("n").makeAsyncIterator()
            for number in 1...3 {
                try await db.transact { tx in
                    let old = try await tx.get("n").flatMap { Int($0.text) } ?? 0
                    try await secret(of: "app", rotate: true, by: admin)
                        .write(toFile: path, atomically: true, encoding: .utf8)
                    try tx.put("n", old + 1)
                }
                let commit = try await watch.next()
                #expect(commit?.changes.first?.entry?.text == "\(number)")
            }
            // The end takes the whole wait for a new secret, so one case covers it.
            guard hasFunction else { return }
            try await admin.request("DELETE", "/v1/tokens/app")
            try FileManager.default.removeItem(atPath: path)
            do {
                _ = try await watch.next()
                Issue.record("the watch has outlasted its token")
            } catch let error as MartletError {
                #expect(error.code == "unauthenticated" && error.detail.contains("No new secret"))
            }
        }
    }

    @Test func noCallContinuesAsTheNextVisitor() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.appendingPathComponent("visitor.token").path
        try await withNode { open, node in
            let urls = [try node.readyURL()]
            let root = try await secret(of: "root", by: open)
            let admin = try Client(urls, token: root, timeout: patience)
            try await secret(of: "ada", by: admin)
                .write(toFile: path, atomically: true, encoding: .utf8)
            let read = { @Sendable in try String(contentsOfFile: path, encoding: .utf8) }
            let db = try Client(urls, token: read, timeout: patience)
            do {
                try await db.transact { tx in
                    try root.write(toFile: path, atomically: true, encoding: .utf8)
                    try await admin.request("DELETE", "/v1/tokens/ada")
                    try tx.put("n", 1)
                }
                Issue.record("the transaction has committed with another token")
            } catch let error as MartletError {
                #expect(error.code == "unauthenticated")
            }
            let count = try await db.count()
            #expect(count == 0)
        }
    }

    @Test func aCallFailsWithItsTokenFunction() async throws {
        let urls = [try refusingURL()]
        let failing = try Client(urls, token: { throw IssuerIsDown() })
        await #expect(throws: IssuerIsDown.self) { try await failing.put("a", "1") }
        let hanging = try Client(
            urls,
            token: {
                try await Task.sleep(for: patience)
                return "late"
            }, timeout: .milliseconds(10))
        #expect(try await failure { try await hanging.version() }?.code == "unauthenticated")
        let malformed = try Client(urls, token: { "a\r\nb" })
        #expect(try await failure { try await malformed.version() }?.code == "invalid_argument")
    }
}
