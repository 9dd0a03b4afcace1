// Self-signed certificates for 127.0.0.1 and localhost, made by the openssl program.
package import Foundation

package struct TestCertificate {
    package var certificate: String
    package var key: String

    /// Times as `openssl ca` takes them, such as 20200101000000Z.
    package init(
        in folder: URL, name: String = "node", for hosts: String = "DNS:localhost",
        from start: String = "20200101000000Z", to end: String = "20991231235959Z"
    ) throws {
        let config = """
            [ca]
            default_ca = own
            [own]
            database = \(name).db
            new_certs_dir = .
            rand_serial = yes
            default_md = sha256
            policy = any
            x509_extensions = names
            [any]
            commonName = supplied
            [names]
            subjectAltName = \(hosts), IP:127.0.0.1
            basicConstraints = critical, CA:TRUE
            """
        try Data(config.utf8).write(to: folder.appending(path: "\(name).cnf"))
        try Data().write(to: folder.appending(path: "\(name).db"))
        try Tool.shell(
            """
            openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
              -keyout \(name).key -subj /CN=\(name) -out \(name).csr &&
            openssl ca -batch -notext -selfsign -config \(name).cnf -keyfile \(name).key \
              -in \(name).csr -startdate \(start) -enddate \(end) -out \(name).crt
            """, in: folder)
        certificate = folder.appending(path: "\(name).crt").path
        key = folder.appending(path: "\(name).key").path
    }
}
