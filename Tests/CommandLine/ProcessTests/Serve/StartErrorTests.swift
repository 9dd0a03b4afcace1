// Every reason not to start: its exact words, its exit status, that it comes before the port opens,
// and that nothing is left behind.
import Foundation
import ProcessSupport
import Testing

@Suite struct StartErrorTests {
    /// `martlet serve` on a free port with text messages, in a folder of its own.
    private func serve(_ folder: URL, _ arguments: String..., data: String = "data") -> Program {
        Program(
            arguments: ["serve", "--data-dir", data, "--log-format", "text"] + arguments
        ).in(folder)
    }

    private func expect(
        _ program: Program, status: Int32, _ messages: String,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let outcome = try program.run()
        #expect(outcome.status == status, sourceLocation: sourceLocation)
        #expect(outcome.messages == messages + "\n", sourceLocation: sourceLocation)
        #expect(outcome.output.isEmpty, sourceLocation: sourceLocation)
    }

    @Test func anAddressIsAnOption() throws {
        try withFolder { folder in
            let outcome = try Program("serve", "127.0.0.1:7171").in(folder).run()
            #expect(outcome.status == 64)
            let advice = "martlet serve --listen 127.0.0.1:7171"
            #expect(outcome.messages.contains(advice), "\(outcome.messages)")
        }
    }

    @Test func portInUse() throws {
        try withFolder { folder in
            let socket = try LocalSocket()
            let outcome = try serve(folder, "--listen", "127.0.0.1:\(socket.port)").run()
            #expect(outcome.status == 69)
            let lines = outcome.messages.split(separator: "\n").map(String.init)
            try #require(lines.count == 2)
            #expect(
                lines[0].hasPrefix(
                    "error[port_in_use]: cannot listen on 127.0.0.1:\(socket.port), "
                        + "it is held by pid \(getpid()) ("))
            let proposal = "     try: martlet serve --data-dir data --listen 127.0.0.1:"
            #expect(lines[1].hasPrefix(proposal))
            #expect(lines[1].hasSuffix(" --log-format text"))
            #expect(!FileManager.default.fileExists(atPath: folder.appending(path: "data").path))
            // The line to try starts a node.
            let words = lines[1].split(separator: " ").dropFirst(2).map(String.init)
            let node = try Program(arguments: words).in(folder).start()
            defer { node.kill() }
            #expect(node.line(with: "event=ready") != nil)
        }
    }

    @Test func portInUseAsJSON() throws {
        try withFolder { folder in
            let socket = try LocalSocket()
            let outcome = try Program(
                "serve", "--data-dir", "data", "--listen", "127.0.0.1:\(socket.port)"
            ).in(folder).run()
            #expect(outcome.status == 69)
            #expect(outcome.messages.split(separator: "\n").count == 1)
            let object = try #require(
                JSONSerialization.jsonObject(with: Data(outcome.messages.utf8)) as? [String: Any])
            #expect(object["event"] as? String == "start_failed")
            #expect(object["code"] as? String == "port_in_use")
            #expect(object["exit"] as? Int == 69)
            #expect((object["try"] as? String)?.hasPrefix("martlet serve ") == true)
        }
    }

    @Test func openWithoutTLS() throws {
        try withFolder { folder in
            try expect(
                serve(folder, "--listen", "0.0.0.0:0"), status: 78,
                """
                error[open_without_tls]: --listen 0.0.0.0:0 would offer all data to the network \
                without TLS
                     try: martlet serve --data-dir data --listen 0.0.0.0:0 --insecure \
                --log-format text   # if the network is yours; else --tls-cert FILE --tls-key FILE
                """)
        }
    }

    @Test func addressUnavailable() throws {
        try withFolder { folder in
            // 192.0.2.0/24 is for documentation (RFC 5737): no machine has it.
            try expect(
                serve(folder, "--listen", "192.0.2.1:17199", "--insecure"), status: 69,
                """
                error[address_unavailable]: cannot listen on 192.0.2.1:17199: this machine does \
                not have that address
                     try: martlet serve --data-dir data --listen 127.0.0.1:17199 --insecure \
                --log-format text
                """)
        }
    }

    /// The line to try has to start a node, and not to fail in the same way. History: it named
    /// another folder beside the one that could not be made.
    @Test func aFolderThatCannotBeMade() throws {
        try withFolder { folder in
            let home = folder.appending(path: "home")
            try FileManager.default.createDirectory(at: home, withIntermediateDirectories: true)
            try Tool.shell("chmod 777 home; chmod 555 .", in: folder)
            defer { _ = try? Tool.shell("chmod 755 .", in: folder) }
            func unprivileged(_ words: [String]) -> Program {
                guard getuid() == 0 else {
                    return Program(arguments: words).with("HOME", home.path).in(folder)
                }
                // Root could write everywhere.
                let user = ["--reuid", "65534", "--regid", "65534", "--clear-groups"]
                return Tool.named("setpriv", user + [Program.binary.path] + words)
                    .with("HOME", home.path).in(folder)
            }
            let outcome = try unprivileged(
                ["serve", "--listen", "127.0.0.1:0", "--log-format", "text"]
            ).run()
            #expect(outcome.status == 77)
            let line = try #require(outcome.messages.firstMatch(of: /try: martlet ([^\n]+)/)?.1)
            #expect(line.contains("--data-dir \(home.path)/martlet-data-2"), "\(outcome.messages)")
            let node = try unprivileged(line.split(separator: " ").map(String.init)).start()
            defer { node.kill() }
            #expect(node.line(with: "event=ready") != nil, "\(node.messages)")
        }
    }

    @Test func settings() throws {
        try withFolder { folder in
            try Data("cores = 2\nlistn = \"127.0.0.1:1\"\n".utf8)
                .write(to: folder.appending(path: "m.toml"))
            try expect(
                serve(folder, "--config", "m.toml"), status: 78,
                """
                error[configuration_unknown_key]: m.toml, line 2: unknown key listn. \
                Did you mean listen?
                     try: sed -i '2s/listn/listen/' m.toml
                """)
            try expect(
                serve(folder, "--config", "none.toml"), status: 78,
                """
                error[configuration_unreadable]: none.toml: there is no such file
                     try: ls -l none.toml
                """)
            try expect(
                serve(folder, "--listen", "7171"), status: 64,
                """
                error[configuration_invalid]: --listen is "7171", and must be an IP address and \
                a port, as in 127.0.0.1:7171 or [::1]:7171
                     try: martlet serve --data-dir data --listen 127.0.0.1:7171 --log-format text
                """)
            try expect(
                serve(folder).with("MARTLET_CORES", "0"), status: 78,
                """
                error[configuration_invalid]: MARTLET_CORES is "0", and must be a number from 1 \
                to 1024
                     try: export MARTLET_CORES=2
                """)
            try expect(
                serve(folder, "--tls-cert", "node.crt"), status: 64,
                """
                error[configuration_incomplete]: --tls-cert is set without --tls-key: TLS needs \
                both
                     try: martlet serve --data-dir data --tls-cert node.crt --tls-key node.key \
                --log-format text
                """)
        }
    }

    /// History: the file was left out, and what was pasted began a new, empty node.
    @Test func theLineToTryNamesTheFileOfSettings() throws {
        try withFolder { folder in
            try Data("data_dir = \"data\"\nlog_format = \"text\"\n".utf8)
                .write(to: folder.appending(path: "m.toml"))
            try expect(
                Program("serve", "--config", "m.toml", "--listen", "192.0.2.1:17199", "--insecure")
                    .in(folder), status: 69,
                """
                error[address_unavailable]: cannot listen on 192.0.2.1:17199: this machine does \
                not have that address
                     try: martlet serve --config m.toml --listen 127.0.0.1:17199 --insecure
                """)
        }
    }

    @Test func certificates() throws {
        try withFolder { folder in
            let good = try TestCertificate(in: folder)
            _ = try TestCertificate(in: folder, name: "other")
            _ = try TestCertificate(
                in: folder, name: "old", from: "20200101000000Z", to: "20200201000000Z")
            _ = try TestCertificate(
                in: folder, name: "new", from: "20980101000000Z", to: "20990101000000Z")
            #expect(FileManager.default.fileExists(atPath: good.key))
            func refused(_ certificate: String, _ key: String, _ message: String) throws {
                try expect(
                    serve(folder, "--tls-cert", certificate, "--tls-key", key), status: 77,
                    "error[certificate_unreadable]: " + message)
            }
            try refused(
                "node.crt", "other.key",
                """
                the key in other.key does not match the certificate in node.crt
                     try: openssl x509 -in node.crt -noout -pubkey; \
                openssl pkey -in other.key -pubout
                """)
            try refused(
                "old.crt", "old.key",
                """
                old.crt: expired since 2020-02-01T00:00:00Z
                     try: openssl x509 -in old.crt -noout -dates; date -u
                """)
            try refused(
                "new.crt", "new.key",
                """
                new.crt: not valid before 2098-01-01T00:00:00Z
                     try: openssl x509 -in new.crt -noout -dates; date -u
                """)
            try Tool.shell("cat other.crt node.crt > order.crt", in: folder)
            try refused(
                "order.crt", "node.key",
                """
                the key in node.key belongs to certificate 2 in order.crt, and must belong to the \
                first
                     try: cat node.crt authority.crt > chain.crt   # the node's own first
                """)
            let encrypt = "openssl pkey -in node.key -aes256 -passout pass:x -out locked.key"
            try Tool.shell(encrypt, in: folder)
            try refused(
                "node.crt", "locked.key",
                """
                locked.key is protected by a passphrase
                     try: openssl pkey -in locked.key -out locked.key.plain
                """)
            try refused(
                "none.crt", "node.key",
                """
                none.crt: there is no such file
                     try: ls -l none.crt
                """)
            try refused(
                "node.key", "node.crt",
                """
                node.key holds no certificate in PEM form: no start line
                     try: openssl x509 -in node.key -noout -subject
                """)
        }
    }
}
