"""One Debian 12 under QEMU, which has no network to the outside."""

import os
import re
import secrets
import shutil
import socket
import subprocess
from dataclasses import dataclass
from pathlib import Path
from shlex import quote

from harness import free_port, patience, require, until

from guest.cache import cached, on_host
from guest.system import initrd, system

# An emulated guest needs up to a minute of CPU time for a step, and may share its core.
GUEST_SECONDS = patience(600)
# Some virtual machines offer a /dev/kvm under which Debian's kernel stops while it boots.
USES_KVM = os.environ.get("GUEST_KVM") == "1"
# These units only cost time.
MASKED = """
    systemd-udevd.service systemd-udev-trigger.service systemd-logind.service apparmor.service
    ldconfig.service systemd-binfmt.service systemd-sysusers.service systemd-random-seed.service
    systemd-journal-catalog-update.service systemd-update-utmp.service modprobe@.service
    e2scrub_reap.service getty.target apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer
    e2scrub_all.timer fstrim.timer
""".split()
# A panic ends QEMU. With fixed addresses, QEMU translates each library only once.
KERNEL_OPTIONS = """
    rw console=ttyS0 quiet panic=-1 net.ifnames=0 norandmaps nokaslr mitigations=off no_timer_check
    cryptomgr.notests init_on_alloc=0 audit=0 nowatchdog sysctl.net.core.bpf_jit_enable=0
""".split() + [f"systemd.mask={unit}" for unit in MASKED]
# The file is sparse, so unused room costs nothing.
PAYLOAD_SIZE = "8G"
# The guest's own address, and the one at which it finds the `host_ports`.
GUEST_ADDRESS, HOST_ADDRESS = "10.0.2.15", "10.0.2.100"


@dataclass
class Outcome:
    """The exit status of a script, and its output and errors in one text."""

    status: int
    text: str


class Guest:
    """Keeps its disks and its ports through boots. `with` boots it, and deletes it at the end.

    `payload` maps names below the read-only /payload to files or folders of the host. `disks` are
    raw files, which become /dev/vdc and so on. `ports` are forwarded from the host's loopback; see
    `url`. `host_ports` are the only ports of that loopback that the guest reaches, and need socat.
    `base` is a disk from `prepared`. Without systemd, a guest boots in a few seconds.
    """

    def __init__(
        self, folder, payload=None, disks=(), ports=(), memory_mib=2048, cores=1, base=None,
        has_systemd=True, host_ports=(),
    ):  # fmt: skip
        self.folder = Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.disk = self.folder / "root.qcow2"
        self.console = self.folder / "console"
        self.payload = payload or {}
        self.disks = list(disks)
        self.ports = {port: free_port() for port in ports}
        self.host_ports = host_ports
        self.memory_mib = memory_mib
        self.cores = cores
        self.base = base or system() / "root.img"
        self.has_systemd = has_systemd
        self.process = None
        self.agent = None

    def __enter__(self):
        try:
            self.boot()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_):
        self.close()

    def url(self, port=7171):
        """The host's address for a port on which the guest listens with 0.0.0.0 or 10.0.2.15."""
        return f"http://127.0.0.1:{self.ports[port]}"

    # Power

    def boot(self):
        """Returns when the guest runs scripts, and systemd has started all its units."""
        if not self.disk.exists():
            self.create_disks()
        (self.folder / "agent").unlink(missing_ok=True)
        with self.console.open("a") as console:
            self.process = subprocess.Popen(
                self.command(), cwd=self.folder, stdin=subprocess.DEVNULL, stdout=console,
                stderr=console,
            )  # fmt: skip
        until(self.connect, "the socket of QEMU")
        if self.has_systemd:
            # A failed unit is for the test to judge.
            state = self.attempt("systemctl is-system-running --wait").text.strip()
            require(state in ("running", "degraded"), f"systemd is {state}")
        else:
            self.run("true")

    def shut_down(self):
        """Stops all units in order. The guest asks for a reboot, at which QEMU ends."""
        self.send("systemctl reboot")
        self.process.wait(GUEST_SECONDS)
        self.cut_power()

    def reboot(self):
        self.shut_down()
        self.boot()

    def cut_power(self):
        """Loses the guest's memory with its page cache. The disks keep what they have received."""
        if self.process:
            self.process.kill()
            self.process.wait()
        if self.agent:
            self.agent.close()
        self.process = self.agent = None

    def close(self):
        self.cut_power()
        self.disk.unlink(missing_ok=True)
        (self.folder / "payload.img").unlink(missing_ok=True)

    # Scripts

    def run(self, script, status=0, seconds=GUEST_SECONDS):
        """Returns the output of a script that must end with `status`."""
        outcome = self.attempt(script, seconds)
        require(outcome.status == status, f"{script}\nended with {outcome.status}:\n{outcome.text}")
        return outcome.text

    def attempt(self, script, seconds=GUEST_SECONDS):
        """Runs a script of bash as root, up to its first failure, also one inside a pipeline."""
        mark, received = self.send(script), b""
        response = re.compile(rf"(?s)begin {mark}\n(.*)end {mark} (\d+)\n".encode())
        self.agent.settimeout(seconds)
        while not (found := response.search(received)):
            part = self.agent.recv(1 << 20)
            require(part, f"the guest has ended during {script}\n{self.console_tail()}")
            received += part
        return Outcome(int(found[2]), found[1].decode(errors="replace"))

    def until(self, script, seconds=GUEST_SECONDS):
        """Repeats a script until it succeeds, and returns its output."""
        outcomes = []

        def succeeds():
            outcomes[:] = [self.attempt(script)]
            return outcomes[0].status == 0

        # Each attempt takes CPU time from the programs that it waits for.
        try:
            until(succeeds, script, seconds, pause=1)
        except AssertionError as failure:
            raise type(failure)(f"{failure}\n{outcomes}") from None
        return outcomes[0].text

    def send(self, script):
        mark = secrets.token_hex(6)
        escaped = script.replace("\\", "\\\\").replace("\n", "\\n")
        self.agent.sendall(f"{mark} {escaped}\n".encode())
        return mark

    def require_running(self):
        require(self.process.poll() is None, f"QEMU has ended:\n{self.console_tail()}")

    def console_tail(self):
        return self.console.read_text(errors="replace")[-3000:]

    # QEMU

    def create_disks(self):
        files = self.folder / "payload"
        files.mkdir()
        for name, source in self.payload.items():
            (files / name).parent.mkdir(parents=True, exist_ok=True)
            (shutil.copytree if Path(source).is_dir() else shutil.copy)(source, files / name)
        base_format = "qcow2" if self.base.suffix == ".qcow2" else "raw"
        script = f"""
            mke2fs -q -t ext4 -O ^has_journal -N 8192 -d payload payload.img {PAYLOAD_SIZE}
            rm -r payload
            qemu-img create -q -f qcow2 -F {base_format} -b {quote(str(self.base))} root.qcow2
        """
        on_host(script, self.folder)

    def accelerator(self):
        if USES_KVM:
            return "-accel kvm -cpu host"
        # With -icount the guest's clock follows its instructions, so a slow host causes no timeouts
        # in it. A kernel with several processors does not boot that way.
        return "-accel tcg -cpu Westmere,+rdrand" + (" -icount shift=0" if self.cores == 1 else "")

    def network(self):
        options = ["user", "model=virtio", "restrict=on"]
        for inside, outside in self.ports.items():
            options.append(f"hostfwd=tcp:127.0.0.1:{outside}-:{inside}")
        # Without a command, QEMU would put all connections of the guest into a single one.
        for port in self.host_ports:
            options.append(f"guestfwd=tcp:{HOST_ADDRESS}:{port}-cmd:socat - TCP:127.0.0.1:{port}")
        return ",".join(options)

    def command(self):
        words = f"""
            qemu-system-x86_64 -machine q35,sata=off,smbus=off {self.accelerator()}
            -smp {self.cores} -m {self.memory_mib} -nodefaults -no-reboot -display none
            -serial stdio -chardev socket,id=agent,path=agent,server=on,wait=off
            -device virtio-serial -device virtserialport,chardev=agent
        """.split() + ["-nic", self.network()]
        drives = ["root.qcow2,format=qcow2", "payload.img,format=raw,readonly=on"]
        # The host's page cache survives the end of QEMU, so the host need not sync.
        for drive in drives + [f"{disk},format=raw" for disk in self.disks]:
            words += ["-drive", f"if=virtio,cache=unsafe,file={drive}"]
        options = KERNEL_OPTIONS + ([] if self.has_systemd else ["bare=1"])
        kernel = system() / "root/vmlinuz"
        return [*words, "-kernel", kernel, "-initrd", initrd(), "-append", " ".join(options)]

    def connect(self):
        self.require_running()
        agent = socket.socket(socket.AF_UNIX)
        try:
            agent.connect(str(self.folder / "agent"))
        except (FileNotFoundError, ConnectionRefusedError):
            agent.close()
            return False
        self.agent = agent
        return True


def prepared(name, inputs, prepare, **settings):
    """A cached disk on which `prepare(guest)` has run, as the `base` of other guests.

    `inputs` must change whenever the result would. `settings` are those of `Guest`.
    """

    def build(folder):
        with Guest(folder, **settings) as guest:
            prepare(guest)
            guest.shut_down()
            guest.disk.rename(folder / "prepared.qcow2")

    return cached(name, (system(), settings.get("base"), inputs), build) / "prepared.qcow2"
