// A certificate authority and its certificates, created with the openssl program.
import Foundation
import ProcessSupport

struct TestAuthority {
    let folder: URL
    let name: String

    /// Creates NAME.crt and NAME.key in the folder.
    init(_ name: String, in folder: URL) throws {
        self.folder = folder
        self.name = name
        try shell(
            """
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 100 \
              -addext keyUsage=critical,keyCertSign \
              -subj /CN=\(name) -keyout \(name).key -out \(name).crt
            """)
    }

    var certificate: String { path("\(name).crt") }

    /// Creates or replaces NODE.crt and NODE.key.
    func sign(_ node: String) throws {
        try Data("subjectAltName = IP:127.0.0.1, DNS:localhost\n".utf8)
            .write(to: folder.appending(path: "\(node).ext"))
        try shell(
            """
            openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=\(node) \
              -keyout \(node).key -out \(node).csr &&
            openssl x509 -req -in \(node).csr -CA \(name).crt -CAkey \(name).key -days 90 \
              -set_serial 0x$(openssl rand -hex 8) -extfile \(node).ext -out \(node).crt
            """)
    }

    /// Returns the TLS flags of a node.
    func flags(_ node: String, believing file: String? = nil) -> [String] {
        [
            "--tls-cert", path("\(node).crt"), "--tls-key", path("\(node).key"),
            "--peer-ca", file ?? certificate,
        ]
    }

    func path(_ file: String) -> String { folder.appending(path: file).path }

    func shell(_ script: String) throws { try Tool.shell(script, in: folder) }
}
