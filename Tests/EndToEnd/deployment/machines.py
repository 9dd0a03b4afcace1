"""Stand-ins for containers on a bridge that has only IPv4, like Docker's default network."""

import contextlib
import os
import re
import sys
from pathlib import Path

from harness import PROGRAM, Programs, send
from harness.namespaces import current, entered, ip, own_network
from shipped import DOCKER

# How much IPv6 a machine has: only ::1, no address, or not even sockets.
IPV6 = ["loopback", "disabled", "absent"]
SUBNET = "192.0.2"
PORT = 7171


class Machine(Programs):
    """Runs commands in its network. Only their paths differ from those in the shipped files."""

    def __init__(self, folder, address, network, ipv6):
        for path in "data", "etc/martlet", "run/martlet", "var/lib/martlet-backup":
            (folder / path).mkdir(parents=True)
        super().__init__(folder, f"http://{address}:{PORT}")
        self.network = network
        wrapper = Path(__file__).with_name("without_ipv6.py")
        self.prefix = [sys.executable, "-S", wrapper] if ipv6 == "absent" else []

    def moved(self, text):
        text = re.sub(r'(^|[=" ])(?=/(data|etc|run|var)\b)', rf"\g<1>{self.folder}", text)
        text = text.replace("/usr/lib/martlet", str(DOCKER / "systemd"))
        return str(PROGRAM) if text in ("/usr/bin/martlet", ".build/release/martlet") else text

    def write(self, path, text):
        file = Path(self.moved(path))
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch(0o600)
        file.write_text(text)

    def environment(self):
        """A shipped command has to find its node without the variables of the tests."""
        variables = {name: self.moved(value) for name, value in self.variables.items()}
        return {"PATH": f"{self.folder / 'bin'}:{os.defpath}"} | variables

    def inside(self):
        return entered("net", self.network)

    def start(self, *words):
        with self.inside():
            return super().start(*self.prefix, *map(self.moved, words))

    def await_success(self, server, *words):
        server.await_that(lambda: self.start(*words).wait() == 0, f"success of {words}")

    def await_page(self, server, path):
        """Asks from outside, as through a published port."""

        def responds():
            with contextlib.suppress(ConnectionError):
                return send(self.url, "GET", path).status == 200

        server.await_that(responds, f"response to {path}")


class Bridge(contextlib.ExitStack):
    def __init__(self, folder, ipv6):
        super().__init__()
        self.folder, self.ipv6, self.hosts = folder, ipv6, folder / "hosts"
        self.count = 1

    def create(self):
        self.hosts.write_text("127.0.0.1 localhost\n::1 localhost\n")
        self.enter_context(own_network(self.hosts))
        ip("link add hub up type bridge", f"address add {SUBNET}.1/24 dev hub")

    def add(self, *names):
        """Returns a new machine, which all others know by these names."""
        self.count += 1
        address, port = f"{SUBNET}.{self.count}", f"port{self.count}"
        with self.hosts.open("a") as hosts:
            print(address, *names, file=hosts)
        with entered("net"):
            network = self.enter_context(current("net"))
            # Otherwise the new link gets an IPv6 address, with which the resolver accepts `::`.
            links = "default" if self.ipv6 == "loopback" else "all"
            if (switch := Path(f"/proc/sys/net/ipv6/conf/{links}/disable_ipv6")).exists():
                switch.write_text("1")
        path = f"/proc/{os.getpid()}/fd/{network.fileno()}"
        ip(f"link add {port} up master hub type veth peer name eth0 netns {path}")
        machine = Machine(self.folder / names[0], address, network, self.ipv6)
        self.callback(machine.close)
        with machine.inside():
            ip("link set lo up", "link set eth0 up", f"address add {address}/24 dev eth0")
        return machine
