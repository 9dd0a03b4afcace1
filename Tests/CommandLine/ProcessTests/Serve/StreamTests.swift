// Streamed scans between curl and a real node, in every protocol.
import Foundation
import ProcessSupport
import Testing

@Suite struct StreamTests {
    /// Stores more than the buffers between the node and a blocked reader take, in three regions.
    /// `scan` streams it, and `begun` waits for the first byte of its input and passes it on.
    private static let preparation = """
        head -c 1000000 /dev/zero | tr '\\0' v > value
        for key in a b c d e f g h i j k l m n o p; do
            curl -fsS -T value "$MARTLET_URL/v1/kv/$key" -o /dev/null
        done
        for key in c k; do martlet region split --kv $key > /dev/null 2>&1; done
        scan() { curl -fsSN "$MARTLET_URL/v1/scan?stream=true${query:-}" "$@"; }
        begun() { dd bs=1 count=1 status=none; }

        """

    private func withServer(
        isEncrypted: Bool, body: (RunningProgram, (String) throws -> String) throws -> Void
    ) throws {
        try withFolder { folder in
            var arguments = ["serve", "--data-dir", "data", "--listen", "127.0.0.1:0"]
            var trust = ""
            if isEncrypted {
                let pair = try TestCertificate(in: folder)
                arguments += ["--tls-cert", "node.crt", "--tls-key", "node.key"]
                trust = "export CURL_CA_BUNDLE=\(pair.certificate) MARTLET_TLS_CA=node.crt\n"
            }
            let node = try Program(arguments: arguments + ["--enable-failpoints"]).in(folder)
                .start()
            defer { node.kill() }
            let url = try node.readyURL()
            try body(node) { try runScript(trust + Self.preparation + $0, url, in: folder).text }
        }
    }

    /// A page fails while the reader is blocked. Meanwhile the last key is overwritten.
    @Test(arguments: [false, true])
    func aFailedStreamResumesAtItsVersion(isEncrypted: Bool) throws {
        let http2 = isEncrypted ? "--http2" : "--http2-prior-knowledge"
        try withServer(isEncrypted: isEncrypted) { _, run in
            let output = try run(
                """
                point="$MARTLET_URL/v1/debug/failpoints/shard.read"
                fail() { curl -fsS -X PUT --json '{"actions":"return"}' $point -o /dev/null; }
                scan --http2 -D head > whole
                version=$(sed -n 's/^martlet-read-version: \\([0-9]*\\).*/\\1/p' head)
                test "$(tail -n 1 whole)" = '{"version":"'$version'","count":16}'
                empty=$(query="&at=$version&prefix=z" scan)
                test "$empty" = '{"version":"'$version'","count":0}'
                curl -fsS -X PUT -d later "$MARTLET_URL/v1/kv/p" -o /dev/null
                for protocol in "--http1.0 --no-alpn" --http1.1 \(http2); do
                    query="&at=$version" scan $protocol | { begun; fail; cat; } > first
                    test ${PIPESTATUS[0]} != 0
                    curl -fsS -X DELETE $point -o /dev/null
                    cursor=$(tail -n 1 first | sed -n 's/^{"next_cursor":"\\(.*\\)"}$/\\1/p')
                    query="&cursor=$cursor" scan $protocol > second
                    cmp <(head -qn -1 first second) <(head -n -1 whole)
                done
                head -n -1 whole | cut -c 9 | tr -d '\\n'
                """)
            #expect(output == "abcdefghijklmnop")
        }
    }

    @Test func streamsEndWithTheirClientsAndWithTheNode() throws {
        try withServer(isEncrypted: false) { node, run in
            let output = try run(
                """
                protocols="--http1.0 --http1.1 --http2-prior-knowledge"
                open() { curl -fsS $MARTLET_URL/metrics | grep -x "martlet_http_streams_open $1"; }
                for protocol in $protocols; do scan $protocol | begun > /dev/null; done
                for _ in $(seq 1000); do open 0 && break; done
                # These readers take one byte, and the rest only after the node has ended.
                for protocol in $protocols; do
                    exec {pipe}< <(scan $protocol || echo " failed")
                    begun <&$pipe > /dev/null
                    pipes+=($pipe)
                done
                open 3
                kill -TERM \(node.pid)
                # The node would wait 30 seconds for open streams. It stays a zombie until the test
                # takes its status.
                for _ in $(seq 250); do
                    grep -q '^State:.Z' /proc/\(node.pid)/status && echo ended && break
                    sleep 0.1
                done
                for pipe in ${pipes[@]}; do tail -c 7 <&$pipe; done
                """)
            let counts = "martlet_http_streams_open 0\nmartlet_http_streams_open 3\n"
            #expect(output == counts + "ended\nfailed\nfailed\nfailed\n")
            #expect(node.wait(.seconds(5))?.status == 0)
        }
    }
}
