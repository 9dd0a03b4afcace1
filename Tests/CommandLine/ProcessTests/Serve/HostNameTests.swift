// The host names that a node accepts: the configured ones, and with TLS all.
import Foundation
import ProcessSupport
import Testing

@Suite struct HostNameTests {
    /// History: without --allow-host, a node refused the name in its own certificate, and nodes
    /// that joined by its advertised name.
    @Test(arguments: ["DNS:localhost", "DNS:*.example.org"])
    func aNodeAnswersToItsNames(certified: String) throws {
        try withFolder { folder in
            let pair = try TestCertificate(in: folder, for: certified)
            let node = try Program(
                "serve", "--data-dir", "data", "--listen", "127.0.0.1:0", "--tls-cert",
                pair.certificate, "--tls-key", pair.key, "--advertise", "https://DB2:7171",
                "--allow-host", "db3"
            ).in(folder).start()
            defer { node.kill() }
            let port = try #require(URL(string: try node.readyURL())?.port)
            func status(_ scheme: String, _ name: String, _ version: String) throws -> String {
                try Tool.curl(
                    "-k", version, "-o", "/dev/null", "-w", "%{http_code}", "--resolve",
                    "\(name):\(port):127.0.0.1", "\(scheme)://\(name):\(port)/readyz"
                ).text
            }
            for version in ["--http1.1", "--http2"] {
                // A page of a neighbour in the same domain has that certificate as well.
                let isProven = !certified.contains("*")
                #expect(try status("https", "db1", version) == (isProven ? "200" : "421"))
                #expect(try status("https", "db2", version) == "200")
                #expect(try status("https", "db3", version) == "200")
            }
            for version in ["--http1.1", "--http2-prior-knowledge"] {
                #expect(try status("http", "db1", version) == "421", "a foreign web page's name")
                #expect(try status("http", "db2", version) == "200")
                #expect(try status("http", "db3", version) == "200")
            }
        }
    }
}
