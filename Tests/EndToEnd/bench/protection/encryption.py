# Compares an encrypted node with a plain one.
#
#   make bench PARTS=encryption
#
# The tables are many times larger than the nodes' cache, so nearly each GET decrypts a block. They
# fit into the kernel's cache, because a slow disk would hide that cost.
import json
import random
import secrets
from pathlib import Path

import bench
import peers
import results


class Plain(peers.Martlet):
    def key_option(self):
        return []

    def start(self):
        self.launch("node", self.port, "--cache-size", "8MiB", *self.key_option())
        self.wait_for(self.port)
        self.ask()

    def fill(self, count=results.MANY_ROWS):
        """The values are random, so that the stored blocks keep a realistic size."""
        generator = random.Random(1)
        for start in range(0, count, peers.BATCH):
            ops = [{"op": "put", "key": peers.key(index), "value": generator.randbytes(50).hex()}
                   for index in range(start, min(start + peers.BATCH, count))]
            self.call("POST", "/v1/raw/batch", json.dumps({"ops": ops}).encode(), peers.JSON)
        # A stop flushes the memtables.
        self.stop()
        self.start()
        chosen = generator.sample(range(count), count // 10)
        self.requests["get"] = peers.Request(
            "GET", lambda index: f"/v1/raw/kv/{peers.key(chosen[index])}", count=len(chosen))


class Encrypted(Plain):
    def key_option(self):
        file = Path(self.folder).with_name("store.key")
        if not file.exists():
            file.write_text(secrets.token_hex(32))
        return ["--encryption-key-file", file]


def main():
    with bench.running(Encrypted) as encrypted, bench.running(Plain, 1) as plain:
        nodes = {"encrypted": encrypted, "plain": plain}
        for node in nodes.values():
            node.fill()
        loads = {"GET beyond the cache": "get", "PUT": "put"}
        rows = [results.compare(title, bench.over_h1(op), nodes) for title, op in loads.items()]
    results.save("encryption", ["requests/s", *nodes, "ratio"], rows)


if __name__ == "__main__":
    main()
