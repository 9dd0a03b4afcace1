# The CPU time of a node for a request with TLS, compared with cleartext.
#
#   make bench PARTS=tls
#
# A rate would mislead, because TLS costs the load generator on the same machine as much.
import os
import subprocess

import bench
import cluster
import load
import peers
import results


class WithCertificate(peers.Martlet):
    """On loopback it also accepts cleartext."""

    def launch(self, name, port):
        os.makedirs(self.folder)
        key, chain = (os.path.join(self.folder, file) for file in ("key.pem", "certificate.pem"))
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-days", "2", "-subj", "/CN=localhost", "-addext",
             "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout", key, "-out", chain],
            check=True, capture_output=True)
        super().launch(name, port, "--tls-cert", chain, "--tls-key", key)

    def cost(self, scheme):
        """The CPU time of one request, in microseconds."""
        before = cluster.processor_seconds(self.processes[0])
        count = load.h2load(self, self.h2["get"], bench.SECONDS, 64, 1, scheme)["count"]
        return (cluster.processor_seconds(self.processes[0]) - before) / count * 1e6


if __name__ == "__main__":
    with bench.running(WithCertificate) as node:
        node.fill()
        schemes = {"TLS": "https", "cleartext": "http"}
        row = results.compare("GET over HTTP/2, 64 connections × 1 stream", node.cost, schemes)
    results.save("tls", ["CPU time, µs", *schemes, "ratio"], [row])
