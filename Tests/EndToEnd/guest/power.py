"""Runs nodes of the harness in a guest until its power fails, and returns their files to the host.

Emulation is slow, so a test prepares its stores on the host and checks them there. Each folder
becomes a disk of its own, because a sync also saves the names of other files on the same disk. The
guest has the paths and the ports of the host, so a node keeps its command line.
"""

from pathlib import Path

from harness import PROGRAM, guarantee, require, until

from guest.cache import join, on_host
from guest.machine import GUEST_SECONDS, Guest

# A small disk gets small memtables, so a short load causes flushes.
DISK_SIZE = "400M"
# Without the timers of Linux and ext4's help for careless programs, only a sync saves a file.
NO_WRITEBACK = "echo 0 >/proc/sys/vm/dirty_writeback_centisecs"
MOUNT_OPTIONS = "commit=3600,noauto_da_alloc"
CONTROL = "control"


class PoweredGuest(Guest):
    """Takes the folders of stopped nodes, and further `folders`, such as those of key files."""

    def __init__(self, folder, nodes, folders=()):
        self.folders = [node.folder for node in nodes] + list(folders)
        disks = [Path(folder) / f"disk{number}.img" for number in range(len(self.folders))]
        super().__init__(folder, {"martlet": PROGRAM}, disks, has_systemd=False)
        self.ports = {node.port: node.port for node in nodes}
        for source, disk in zip(self.folders, disks, strict=True):
            options = ["-q", "-t", "ext4", "-b", "4096", "-E", "lazy_itable_init=0"]
            on_host(join("mke2fs", *options, "-d", source, disk, DISK_SIZE))

    def boot(self):
        super().boot()
        lines = [NO_WRITEBACK, "ln -sf /payload/martlet /usr/local/bin/martlet"]
        for folder, letter in zip(self.folders, "cdefghijklmnop", strict=False):
            lines.append(join("mount", "--mkdir", "-o", MOUNT_OPTIONS, f"/dev/vd{letter}", folder))
        self.run("\n".join(lines))

    def close(self):
        super().close()
        for disk in self.disks:
            disk.unlink()

    def command_of(self, node):
        """The command line of a node, with the address to which QEMU forwards its port."""
        address = f"127.0.0.1:{node.port}"
        words = [f"0.0.0.0:{node.port}" if word == address else word for word in node.command()]
        return join("martlet", *words[1:], "--insecure", "--open", "--advertise", node.url)

    def start(self, *nodes):
        """Returns when the nodes are ready. Their logs go to the console."""
        for node in nodes:
            self.run(f"""
                (
                    {self.command_of(node)} &
                    echo $! >/run/{node}.pid
                    wait $! || echo "{node} has ended with status $?"
                    rm /run/{node}.pid
                ) >/dev/console 2>&1 &
            """)
        for node in nodes:
            self.wait_for(node.is_ready, f"{node} is ready")
            node.is_serving = True

    def stop(self, node):
        self.run(f"kill $(</run/{node}.pid)")
        self.until(f"test ! -e /run/{node}.pid")

    def wait_for(self, condition, what):
        """Like `until` of the harness, but fails if a node has ended with an error."""

        def holds():
            has_ended = b"has ended with status" in self.console.read_bytes()
            guarantee(not has_ended, f"a node has ended:\n{self.console_tail()}")
            return condition()

        return until(holds, what, GUEST_SECONDS, pause=0.2)

    def lose_power(self):
        """Cuts the power, directly after an unsynced write to each disk."""
        self.run("\n".join(f"echo kept >>{join(folder / CONTROL)}" for folder in self.folders))
        self.cut_power()

    def return_files(self):
        """Replaces the folders of the host by their disks, as a mount would find them.

        The unsynced write of `lose_power` must be missing, or the test would prove nothing.
        """
        for folder, disk in zip(self.folders, self.disks, strict=True):
            # e2fsck ends with 1 if it has changed the disk.
            on_host(f"""
                e2fsck -y -E journal_only {join(disk)} || [ $? = 1 ]
                find {join(folder)} -mindepth 1 -delete
                cd {join(folder)}
                debugfs -R 'rdump / .' {join(disk)}
            """)
            require((folder / "lost+found").is_dir(), f"debugfs has not read {disk}")
            control = folder / CONTROL
            require(not control.exists() or not control.read_text(), f"{control} has survived")


def stop_all(cluster):
    for node in cluster.nodes:
        node.stop()
