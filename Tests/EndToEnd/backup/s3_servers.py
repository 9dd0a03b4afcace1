"""Two S3 servers on loopback: SeaweedFS, and one in this process whose faults a test chooses."""

import base64
import contextlib
import hashlib
import hmac
import http.client
import http.server
import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path
from urllib.parse import parse_qsl, quote, urlsplit
from xml.sax.saxutils import escape

import pytest
from archives import Archive
from harness import ROOT, WAIT_SECONDS, Programs, free_port, send

KEY_ID, SECRET, REGION = "test-key", "test/secret+1", "test-region"
SSE = "x-amz-server-side-encryption"
#: micromamba needs the HOME and the proxy that each test removes.
INHERITED = dict(os.environ)


def write_credentials(folder: Path, secret: str = SECRET, **more: str) -> Path:
    values = {"access_key_id": KEY_ID, "secret_access_key": secret, **more}
    (folder / "s3.new").write_text("".join(f'{name} = "{text}"\n' for name, text in values.items()))
    return (folder / "s3.new").replace(folder / "s3.toml")


def bucket(programs: Programs, endpoint: str, path: str = "shop") -> Archive:
    options = ["--s3-endpoint", endpoint, "--s3-region", REGION]
    credentials = ["--s3-credentials-file", write_credentials(programs.folder)]
    return Archive(programs, f"s3://backups/{path}", *options, *credentials)


def signature(method: str, target: str, headers: dict[str, str], secret: str = SECRET) -> str:
    """The Authorization field of Signature Version 4, for these fields in lower case."""
    url, names = urlsplit(target), ";".join(sorted(headers))
    query = "&".join(sorted(f"{n}={quote(v, safe='')}" for n, v in parse_qsl(url.query)))
    fields = "".join(f"{name}:{headers[name]}\n" for name in sorted(headers))
    request = "\n".join([method, url.path, query, fields, names, headers["x-amz-content-sha256"]])
    scope = f"{headers['x-amz-date'][:8]}/{REGION}/s3/aws4_request"
    digest = hashlib.sha256(request.encode()).hexdigest()
    key = f"AWS4{secret}".encode()
    for text in *scope.split("/"), f"AWS4-HMAC-SHA256\n{headers['x-amz-date']}\n{scope}\n{digest}":
        key = hmac.digest(key, text.encode(), "sha256")
    credential = f"Credential={KEY_ID}/{scope}"
    return f"AWS4-HMAC-SHA256 {credential}, SignedHeaders={names}, Signature={key.hex()}"


def error(status: int, code: str) -> tuple[int, bytes]:
    return status, f"<Error><Code>{code}</Code></Error>".encode()


def new_certificate(programs: Programs) -> tuple[Path, Path]:
    """A self-signed certificate for 127.0.0.1, and its key."""
    certificate, key = programs.folder / "certificate.pem", programs.folder / "key.pem"
    subject = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"]
    files = ["-out", certificate, "-keyout", key]
    programs.run("openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", *subject, *files)
    return certificate, key


class ScriptedS3(http.server.ThreadingHTTPServer):
    """It has the folder `shop` of one bucket. Pages are short, and a listing's first is empty."""

    request_queue_size = 64
    PAGE = 7

    def __init__(self, programs: Programs, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), ScriptedRequest)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        #: The method, the target and the fields of each request.
        self.requests: list[tuple[str, str, dict[str, str]]] = []
        self.confirms_encryption = True
        #: The session tokens that are accepted beside `session_token`.
        self.other_tokens: set[str] = set()
        self.objects: dict[str, bytes] = {}
        self.lock = threading.Lock()
        self.secret = SECRET
        self.session_token: str | None = None
        #: Sees each method and name, and may replace the response. Status 0 closes the connection.
        self.fault: Callable[[str, str], tuple[int, bytes] | None] = lambda *_: None
        self.archive = bucket(programs, self.url)
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def respond(self, method: str, target: str, body: bytes) -> tuple[int, bytes]:
        name = "" if "?" in target else target.removeprefix("/backups/shop/")
        if response := self.fault(method, name):
            return response
        if not name:
            return 200, self.page(dict(parse_qsl(urlsplit(target).query))).encode()
        if method == "PUT":
            self.objects[name] = body
            return 200, b""
        if method == "DELETE":
            self.objects.pop(name, None)
            return 204, b""
        return (200, self.objects[name]) if name in self.objects else error(404, "NoSuchKey")

    def page(self, query: dict[str, str]) -> str:
        token = query.get("continuation-token")
        after = bytes.fromhex(token[3:]).decode() if token else query.get("start-after")
        keys = sorted(f"shop/{name}" for name in self.objects)
        keys = [key for key in keys if key.startswith(query["prefix"]) and key > (after or "")]
        shown = [] if after is None else keys[: self.PAGE]
        token = "+/=" + "".join(shown[-1:]).encode().hex()
        return (
            f"<ListBucketResult><KeyCount>{len(shown)}</KeyCount>"
            f"<IsTruncated>{json.dumps(shown != keys)}</IsTruncated>"
            f"<NextContinuationToken>{token}</NextContinuationToken>"
            + "".join(f"<Contents><Key>{escape(key)}</Key></Contents>" for key in shown)
            + "</ListBucketResult>"
        )


class ScriptedRequest(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: ScriptedS3

    def is_signed(self, body: bytes) -> bool:
        given = self.headers["Authorization"]
        names = re.findall("SignedHeaders=([^,]*)", given)[0].split(";")
        signed = {name: self.headers[name] for name in names}
        tokens = {self.server.session_token, *self.server.other_tokens}
        return (
            given == signature(self.command, self.path, signed, self.server.secret)
            and signed["x-amz-content-sha256"] == hashlib.sha256(body).hexdigest()
            and signed.get("x-amz-security-token") in tokens
            and all(n in signed for n in map(str.lower, self.headers) if re.match("host|x-amz-", n))
        )

    def answer(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fields = {name.lower(): value for name, value in self.headers.items()}
        self.server.requests.append((self.command, self.path, fields))
        status, content = error(403, "SignatureDoesNotMatch")
        md5 = base64.b64encode(hashlib.md5(body).digest()).decode()
        if self.command == "PUT" and self.headers["Content-MD5"] != md5:
            # A bucket with Object Lock requires this field.
            status, content = error(400, "InvalidRequest")
        elif self.is_signed(body):
            with self.server.lock:
                status, content = self.server.respond(self.command, self.path, body)
        self.close_connection = status == 0
        if status:
            self.send_response(status)
            self.send_header("Content-Length", str(len(content)))
            self.send_header("Location", "/backups/shop/redirected")
            if SSE in fields and self.server.confirms_encryption:
                self.send_header(SSE.title(), fields[SSE])
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_PUT = do_DELETE = answer

    def log_message(self, *_: object) -> None:
        pass


def find_weed() -> Path:
    """WEED names the program. Otherwise micromamba installs it from conda-forge."""
    program = Path(os.environ.get("WEED") or ROOT / ".build/seaweedfs/bin/weed")
    if not program.exists() and not os.environ.get("WEED"):
        if not shutil.which("micromamba"):
            pytest.skip("Install micromamba, or set WEED to the program of SeaweedFS.")
        command = ["micromamba", "create", "--quiet", "--yes", "--prefix", str(program.parents[1])]
        command += ["--override-channels", "--channel", "conda-forge", "seaweedfs=4"]
        subprocess.run(command, check=True, env=INHERITED, timeout=20 * WAIT_SECONDS)
    return program


class SeaweedFS:
    """It checks signatures, sends no telemetry, and has the bucket `backups`."""

    def __init__(self, programs: Programs) -> None:
        self.programs = programs
        (data := programs.folder / "weed").mkdir()
        credentials = [{"accessKey": KEY_ID, "secretKey": SECRET}]
        identity = {"name": "test", "credentials": credentials, "actions": ["Admin"]}
        (data / "s3.json").write_text(json.dumps({"identities": [identity]}))
        self.certificate, key = new_certificate(programs)
        parts = ("master", "volume", "filer", "s3")
        options = {f"{part}.port{kind}": free_port() for part in parts for kind in ("", ".grpc")}
        options |= {
            "dir": data, "ip": "127.0.0.1", "ip.bind": "127.0.0.1", "master.telemetry": "false",
            "master.peers": "none", "master.volumeSizeLimitMB": 64, "volume.max": 64,
            "volume.preStopSeconds": 0, "filer.localSocket": "filer.sock", "s3": "true",
            "s3.config": data / "s3.json", "s3.port.iceberg": 0, "s3.localSocket": "s3.sock",
            "s3.port.https": free_port(), "s3.cert.file": self.certificate, "s3.key.file": key,
        }  # fmt: skip
        self.words = [find_weed(), "server", *(f"-{name}={v}" for name, v in options.items())]
        self.url = f"http://127.0.0.1:{options['s3.port']}"
        self.tls_url = f"https://127.0.0.1:{options['s3.port.https']}"
        self.start()

    def start(self) -> None:
        def takes_objects() -> bool:
            with contextlib.suppress(OSError, http.client.HTTPException):
                return self.put("") in (200, 409) and self.put("/ready", b"1") == 200
            return False

        self.running = self.programs.start(*self.words)
        self.running.await_that(takes_objects, "SeaweedFS")

    def restart(self) -> None:
        self.running.kill()
        self.start()

    def put(self, path: str, body: bytes = b"") -> int:
        headers = {
            "host": self.url.removeprefix("http://"),
            "x-amz-content-sha256": hashlib.sha256(body).hexdigest(),
            "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()),
        }
        headers["authorization"] = signature("PUT", f"/backups{path}", headers)
        return send(self.url, "PUT", f"/backups{path}", body, headers).status
