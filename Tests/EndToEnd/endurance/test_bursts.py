"""Work that reaches an event loop all at once waits for its turn, and none of it is lost.

The node is frozen while the clients send, so that one poll finds all sockets ready.
"""

import contextlib
import socket
import ssl
import struct
import subprocess

import pytest
from harness import WAIT_SECONDS
from harness.busy import require_bounded_steps
from lockstep import DATA, END_STREAM, HEADERS, RESET, SETTINGS, frame, request_frames

pytestmark = pytest.mark.long

# They fit under the usual limit of 1,024 descriptors.
CLIENTS = 500
CANCEL = struct.pack(">I", 8)


@contextlib.contextmanager
def connected(node):
    with contextlib.ExitStack() as links:
        yield [
            links.enter_context(socket.create_connection(("127.0.0.1", node.port), WAIT_SECONDS))
            for _ in range(CLIENTS)
        ]
    require_bounded_steps(node)


def stored(node, client):
    entries = node.get(f"/v1/scan?prefix={client}/")["entries"]
    return {entry["key"]: entry["value"] for entry in entries}


def test_handshakes_take_turns_and_silent_clients_delay_none(start, tmp_path):
    """warmcat/libwebsockets#3247 and scylladb/seastar#335"""
    command = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key -out cert"
    subprocess.run(command.split(), cwd=tmp_path, check=True, capture_output=True)
    node = start("--tls-cert", tmp_path / "cert", "--tls-key", tmp_path / "key")
    context, output = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), output, server_hostname="localhost").do_handshake()
    hello = output.read()
    with connected(node) as links:
        with node.frozen():
            for link in links:
                link.sendall(hello)
        assert {link.recv(1) for link in links} == {b"\x16"}


def test_waiting_requests_keep_their_bodies_although_the_input_has_ended(start):
    """envoyproxy/envoy#35814"""
    node = start()
    put = "PUT /v1/kv/{0} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {1}\r\n\r\n{0}"
    keys = [[f"{client}/{number}" for number in range(8)] for client in range(CLIENTS)]
    with connected(node) as links:
        with node.frozen():
            for link, own in zip(links, keys, strict=True):
                link.sendall("".join(put.format(key, len(key)) for key in own).encode())
                link.shutdown(socket.SHUT_WR)
        for client, link in enumerate(links):
            with link.makefile("rb") as responses:
                assert responses.read().count(b"HTTP/1.1 200") == 8
            assert stored(node, client) == {key: key for key in keys[client]}


def test_a_waiting_stream_that_is_reset_harms_no_other(start):
    """envoyproxy/envoy#30116"""
    node, kept, reset = start(), (1, 5, 9), (3, 7)
    with connected(node) as links:
        with node.frozen():
            for client, link in enumerate(links):
                frames = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", frame(SETTINGS, 0, 0)]
                for stream in sorted(kept + reset):
                    key = f"{client}/{stream}"
                    frames.append(request_frames(stream, "PUT", f"/v1/kv/{key}", key))
                link.sendall(b"".join(frames + [frame(RESET, 0, n, CANCEL) for n in reset]))
        for client, link in enumerate(links):
            left = set(kept)
            with link.makefile("rb") as responses:
                while left:
                    length, kind, flags, stream = struct.unpack(">3sBBI", responses.read(9))
                    responses.read(int.from_bytes(length, "big"))
                    if kind in (DATA, HEADERS) and flags & END_STREAM:
                        left.discard(stream)
            found = stored(node, client)
            assert found.keys() >= {f"{client}/{stream}" for stream in kept}
            assert list(found) == list(found.values())
