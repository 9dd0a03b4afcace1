"""Networks and hosts files that only one test sees. Nothing in them reaches the real network."""

import contextlib
import ctypes
import os
import socket
import subprocess
import unittest

from .ports import free_port
from .settings import require

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_FS = 0x200
FLAGS = {"mnt": 0x20000, "net": 0x40000000}
# A name's first address either refuses connections, or drops their packets.
FAILURES = ["refusing", "silent"]


def call(function, *arguments):
    if function(*arguments):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def current(kind):
    """An open file that keeps the namespace of this thread."""
    return open(f"/proc/thread-self/ns/{kind}", "rb")


@contextlib.contextmanager
def entered(kind, namespace=None):
    """Moves this thread and its later children into a namespace, by default into a new one."""
    folder = os.getcwd()
    with current(kind) as outer:
        try:
            if namespace:
                call(LIBC.setns, namespace.fileno(), FLAGS[kind])
            else:
                call(LIBC.unshare, FLAGS[kind])
        except PermissionError:
            raise unittest.SkipTest("namespaces need root with CAP_SYS_ADMIN") from None
        try:
            yield
        finally:
            # A thread cannot change its mounts while it shares its folder with other threads.
            call(LIBC.unshare, CLONE_FS)
            call(LIBC.setns, outer.fileno(), FLAGS[kind])
            os.chdir(folder)


@contextlib.contextmanager
def own_network(hosts):
    """A network with only loopback, in which the file `hosts` stands for /etc/hosts."""
    # Other processes see the claim of a block of ports only in their own network.
    free_port()
    with entered("net"), entered("mnt"):
        for command in "ip link set lo up", "mount --make-rprivate /":
            done = subprocess.run(command.split(), capture_output=True, text=True)
            if done.returncode:
                raise unittest.SkipTest(f"a namespace does not permit `{command}`: {done.stderr}")
        subprocess.run(["mount", "--no-mtab", "--bind", hosts, "/etc/hosts"], check=True)
        yield


@contextlib.contextmanager
def failing_first_address(folder, failure):
    """Gives `localhost` the address ::1 before 127.0.0.1, on which the servers of tests listen."""
    hosts = folder / "hosts"
    hosts.write_text("::1 localhost\n127.0.0.1 localhost\n")
    with own_network(hosts):
        found = [each[4][0] for each in socket.getaddrinfo("localhost", 1, type=socket.SOCK_STREAM)]
        if found[0] != "::1":
            raise unittest.SkipTest("this machine has no IPv6, or prefers IPv4")
        require("127.0.0.1" in found, f"localhost has only the addresses {found}")
        if failure == "silent":
            rule = "table ip6 t { chain in { type filter hook input priority 0; policy drop; }; }"
            subprocess.run(["nft", rule], check=True)
        yield


def by_name(url):
    return url.replace("127.0.0.1", "localhost")
