"""The table of failures with the Swift library, JWTs that expire, and uploads on a slow link.

The driver is `FailureDriver` in Tests/MartletClientTests, which `make build-tests` builds.
"""

import socket
import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest
from admin import Admin
from expiring import HISTORIES, SOURCES, ExpiringFile
from failure_table import CASES, NAMED_CASES, SHORT_SECONDS, Case, check
from harness import MIB, ROOT, WAIT_SECONDS, Node, clean_environment
from harness.relay import Link, Relay

#: The arguments go into a variable, and the outcome comes from descriptor 3.
SCRIPT = (
    'MARTLET_DRIVER_ARGUMENTS="$*" exec "$0" --testing-library swift-testing'
    ' --filter "^MartletClientTests\\.FailureDriver/" 3>&1 >&2'
)
DRIVER = ["sh", "-c", SCRIPT, str(ROOT / ".build/release/martletPackageTests.xctest")]
#: The value of the operation `upload`. Its request is a third larger.
UPLOAD_BYTES = 2 * MIB


@pytest.mark.parametrize("case", CASES, ids=str)
def test_swift(case: Case) -> None:
    check(case, DRIVER)


@pytest.mark.parametrize("case", NAMED_CASES, ids=str)
def test_a_name_with_two_addresses(two_addresses, case):
    check(case, DRIVER)


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("history", HISTORIES)
def test_a_jwt_expires(start, issuer, programs, history, source):
    file = ExpiringFile(Admin(start()), issuer, programs.folder)
    programs.variables[source] = str(file.path)
    history(file, programs, DRIVER)


def upload(addresses: Sequence[str], timeout: int, **variables: str) -> str:
    done = subprocess.run(
        [*DRIVER, ",".join(addresses), str(timeout), "upload"],
        env=clean_environment() | variables,
        capture_output=True,
        text=True,
        timeout=timeout + WAIT_SECONDS,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_a_slow_upload_is_no_silence(
    scheme: str, start: Callable[..., Node], tmp_path: Path
) -> None:
    """With TLS the client uses HTTP/2, where the body also waits for flow control."""
    certificate, key = tmp_path / "node.crt", tmp_path / "node.key"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90"
    command += " -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*command.split(), "-keyout", key, "-out", certificate], check=True)
    node = start(*["--tls-cert", certificate, "--tls-key", key] * (scheme == "https"))
    timeout = 4 * SHORT_SECONDS
    # The request takes half of the timeout, and a silence may last a third.
    link = Link(bytes_per_second=UPLOAD_BYTES * 4 // 3 // (timeout // 2))
    with Relay(node.port, lambda _: link) as relay:
        # A large buffer would take the request at once, and hide its progress.
        relay.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        addresses = [relay.url.replace("http", scheme)] * 3
        outcome = upload(addresses, timeout, MARTLET_TLS_CA=str(certificate))
    assert outcome == f"ok {UPLOAD_BYTES}"


def test_an_upload_leaves_a_node_that_stops_reading(start: Callable[..., Node]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as hanging:
        addresses = [f"http://127.0.0.1:{hanging.getsockname()[1]}", start().url]
        assert upload(addresses, 2 * SHORT_SECONDS) == f"ok {UPLOAD_BYTES}"
