"""The real API server, controllers and scheduler of Kubernetes, with their etcd, on loopback."""

import base64
import contextlib
import http.client
import json
import os
import secrets
import ssl
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from harness import ROOT, WAIT_SECONDS, Programs, free_port, patience, require, until
from harness.programs import Running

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
        return {"PATH": os.defpath, "HOME": str(self.folder)}

    def launch(self, program: str, **options: object) -> None:
        flags = (f"--{name.replace('_', '-')}={value}" for name, value in options.items())
        self.start(FOLDER / program, *flags)

    def kubectl(self, *words: str) -> Running:
        return self.start(FOLDER / "kubectl", f"--kubeconfig={self.kubeconfig}", *words)

    def client_settings(self, address: str) -> str:
        """A kubeconfig for a client that finds the API server at this address."""
        authority = base64.b64encode((self.folder / "api.crt").read_bytes()).decode()
        cluster = {
            "server": f"https://{address}:{self.port}",
            "tls-server-name": "127.0.0.1",
            "certificate-authority-data": authority,
        }
        settings = {
            "clusters": [{"name": "own", "cluster": cluster}],
            "users": [{"name": "own", "user": {"token": self.secret}}],
            "contexts": [{"name": "own", "context": {"cluster": "own", "user": "own"}}],
            "current-context": "own",
        }
        return json.dumps(settings)

    def create(self) -> None:
        key = ["-newkey", "rsa:2048", "-nodes", "-keyout", "api.key", "-out", "api.crt"]
        names = ["-subj", "/CN=api", "-addext", "subjectAltName=IP:127.0.0.1"]
        self.run("openssl", "req", "-x509", *key, *names)
        self.trust = ssl.create_default_context(cafile=self.folder / "api.crt")
        (self.folder / "users.csv").write_text(f"{self.secret},test,1,system:masters\n")
        self.kubeconfig.write_text(self.client_settings("127.0.0.1"))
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
        # The simulated workers send no heartbeats, and those of an emulated one may be late.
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

    def await_hosts(self, names: Iterable[str], seconds: int = WAIT_SECONDS) -> None:
        def is_usable(name: str) -> bool:
            host = self.call("GET", f"/api/v1/nodes/{name}", may_fail=(404,))
            return bool(host) and not host["spec"].get("taints")

        until(lambda: all(map(is_usable, names)), "hosts without taints", seconds, pause=0.2)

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
