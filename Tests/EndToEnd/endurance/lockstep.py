"""Sends groups of HTTP/2 requests: a group in one write, and the next after all its responses.

That fixes the number of event-loop turns and log entries, whatever the speed of the machine.
"""

import itertools
import socket
import struct

from harness import WAIT_SECONDS, require

DATA, HEADERS, RESET, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8
END_STREAM, END_HEADERS = 1, 4


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def literal(text):
    """A string of HPACK (RFC 7541 §5.2), of less than 16 KiB."""
    high, low = divmod(len(text) - 127, 128)
    return bytes([len(text)] if high < 0 else [127, 128 | low, high]) + text.encode()


def request_frames(stream, method, path, body, headers=None):
    # HPACK literals whose names are in the static table: method, path, authority, content-type.
    fields = {b"\x02": method, b"\x04": path, b"\x01": "127.0.0.1"}
    fields |= {b"\x0f\x10": "application/json"} if method == "POST" else {}
    fields |= {b"\x00" + literal(name): value for name, value in (headers or {}).items()}
    block = b"\x86" + b"".join(name + literal(value) for name, value in fields.items())
    head = frame(HEADERS, END_HEADERS | (0 if body else END_STREAM), stream, block)
    return head + (frame(DATA, END_STREAM, stream, body.encode()) if body else b"")


def send_groups(node, groups):
    """A request is a method, a path, a body and any headers. Returns all bodies, joined."""
    streams, bodies = itertools.count(1, 2), {}
    with (
        socket.create_connection(("127.0.0.1", node.port), WAIT_SECONDS) as link,
        link.makefile("rb") as responses,
    ):
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        window = frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
        link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + window)
        for group in groups:
            link.sendall(b"".join(request_frames(next(streams), *request) for request in group))
            left = len(group)
            while left:
                length, kind, flags, stream = struct.unpack(">3sBBI", responses.read(9))
                payload = responses.read(int.from_bytes(length, "big"))
                is_refusal = kind in (RESET, GOAWAY) or kind == DATA and b'"code"' in payload
                require(not is_refusal, f"the node refused a request: {payload}")
                if (kind, flags) == (SETTINGS, 0):
                    link.sendall(frame(SETTINGS, 1, 0))
                elif kind == DATA:
                    bodies[stream] = bodies.get(stream, b"") + payload
                left -= kind in (DATA, HEADERS) and flags & END_STREAM
    return b"".join(bodies.values())
