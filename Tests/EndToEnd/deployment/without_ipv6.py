"""Runs its arguments as on a kernel with ipv6.disable=1, which has no sockets of that family."""

import ctypes
import errno
import os
import socket
import struct
import sys

SOCKET_CALL = {"x86_64": 41, "aarch64": 198}[os.uname().machine]
PR_SET_SECCOMP, MODE_FILTER = 22, 2
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
CALL_OFFSET, ARGUMENT_OFFSET = 0, 16
FAIL, ALLOW = 0x0005_0000, 0x7FFF_0000


def instruction(code, value, skipped_otherwise=0):
    return struct.pack("HBBI", code, 0, skipped_otherwise, value)


instructions = [
    instruction(LOAD, CALL_OFFSET),
    instruction(JUMP_IF_EQUAL, SOCKET_CALL, skipped_otherwise=3),
    instruction(LOAD, ARGUMENT_OFFSET),
    instruction(JUMP_IF_EQUAL, socket.AF_INET6, skipped_otherwise=1),
    instruction(RETURN, FAIL | errno.EAFNOSUPPORT),
    instruction(RETURN, ALLOW),
]
buffer = ctypes.create_string_buffer(b"".join(instructions))
program = struct.pack("HP", len(instructions), ctypes.addressof(buffer))
if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_SECCOMP, MODE_FILTER, program, 0, 0):
    sys.exit(f"The kernel has refused the filter: {os.strerror(ctypes.get_errno())}")
os.execvp(sys.argv[1], sys.argv[1:])
