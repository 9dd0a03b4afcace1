"""The real API server, controllers and scheduler of Kubernetes, with their etcd, on loopback."""

import contextlib
import http.client
import json
import os
import secrets
import ssl
from pathlib import Path
from typing import Any

from harness import ROOT, WAIT_SECONDS, Programs, free_port, patience, require, until

FOLDER = Path(os.environ.get("MARTLET_TEST_KUBERNETES") or ROOT / ".build/kubernetes/bin")
#: An object of Kubernetes.
Object = dict[str, Any]
CORE = "/api/v1/namespaces/default"


class ControlPlane(Programs):
    def __init__(self, folder: Path) -> None:
        folder.mkdir()
        self.port = free_port()
        super().__init__(folder, f"https://127.0.0.1:{self.port}")
        self.secret = secrets.token_hex()
        self.kubeconfig = folder / "kubeconfig"

    def environment(self) -> dict[str, str]:
        """The programs must find no other cluster, and no proxy."""
        return {"PATH": os.defpath}

    def launch(self, program: str, **options: object) -> None:
        flags = (f"--{name.replace('_', '-')}={value}" for name, value in options.items())
        self.start(FOLDER / program, *flags)

    def create(self) -> None:
        key = ["-newkey", "rsa:2048", "-nodes", "-keyout", "api.key", "-out", "api.crt"]
        names = ["-subj", "/CN=api", "-addext", "subjectAltName=IP:127.0.0.1"]
        self.run("openssl", "req", "-x509", *key, *names)
        self.trust = ssl.create_default_context(cafile=self.folder / "api.crt")
        (self.folder / "users.csv").write_text(f"{self.secret},test,1,system:masters\n")
        cluster = {"server": self.url, "certificate-authority": "api.crt"}
        settings = {
            "clusters": [{"name": "own", "cluster": cluster}],
            "users": [{"name": "own", "user": {"token": self.secret}}],
            "contexts": [{"name": "own", "context": {"cluster": "own", "user": "own"}}],
            "current-context": "own",
        }
        self.kubeconfig.write_text(json.dumps(settings))
        etcd = f"http://127.0.0.1:{free_port()}"
        self.launch(
            "etcd",
            listen_client_urls=etcd,
            advertise_client_urls=etcd,
            listen_peer_urls=f"http://127.0.0.1:{free_port()}",
        )
        self.launch(
            "kube-apiserver",
            etcd_servers=etcd,
            bind_address="127.0.0.1",
            advertise_address="127.0.0.1",
            endpoint_reconciler_type="none",
            secure_port=self.port,
            tls_cert_file="api.crt",
            tls_private_key_file="api.key",
            token_auth_file="users.csv",
            service_cluster_ip_range="198.51.100.0/24",
            service_account_issuer=self.url,
            service_account_key_file="api.key",
            service_account_signing_key_file="api.key",
        )
        self.await_object(CORE)
        client = {"kubeconfig": self.kubeconfig, "secure_port": 0, "leader_elect": "false"}
        # The simulated workers send no heartbeats.
        self.launch("kube-controller-manager", node_monitor_grace_period="10h", **client)
        self.launch("kube-scheduler", **client)
        self.await_object(f"{CORE}/serviceaccounts/default")

    def await_object(self, path: str) -> None:
        def exists() -> object:
            for server in self.started[1:]:
                require(server.process.poll() is None, server.messages[-2000:])
            with contextlib.suppress(ConnectionError):
                return self.call("GET", path, may_fail=(403, 404, 500, 503))
            return None

        until(exists, path, seconds=patience(120), pause=0.2)

    def call(
        self, method: str, path: str, body: Object | None = None, may_fail: tuple[int, ...] = ()
    ) -> Any:
        """Returns the object of the response, or None for a status of `may_fail`."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        fields = {"Authorization": f"Bearer {self.secret}", "Content-Type": kind}
        connection = http.client.HTTPSConnection(
            "127.0.0.1", self.port, context=self.trust, timeout=WAIT_SECONDS
        )
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), fields)
            response = connection.getresponse()
            text = response.read()
        if response.status in may_fail:
            return None
        require(response.status < 300, f"{method} {path}: {text!r}")
        return json.loads(text)

    def all(self, kind: str) -> list[Object]:
        return self.call("GET", f"{CORE}/{kind}")["items"]

    def find(self, kind: str, name: str) -> Object | None:
        return self.call("GET", f"{CORE}/{kind}/{name}", may_fail=(404,))
