#!/usr/bin/env python3
"""Checks splits against a program without regions: check_split.py EARLIER PROGRAM

The first split is refused while a member runs EARLIER. Afterwards EARLIER neither opens a data
directory nor becomes a voter, and its log says why."""
import os, pathlib, subprocess, sys, tempfile
from check_mixed import Node, expect


def check(earlier, program, folder):
    nodes = [Node(1, program, folder), Node(2, earlier, folder), Node(3, earlier, folder)]
    first, second, third = nodes

    def split():
        return first.ask("POST", "/v1/regions/1/split", {"key": "m"})

    def voters(node):
        regions = node.ask("GET", "/v1/regions")[1]["regions"]
        return [sum(each["role"] != "learner" for each in region["replicas"]) for region in regions]

    def serve(node):
        return [earlier, "serve", "--data-dir", f"{folder}/{node.store}", "--listen",
                f"127.0.0.1:{node.port}", "--join", first.url]

    try:
        first.start()
        second.start("--join", first.url)
        first.wait(lambda: voters(second) == [2], "to have a second voter")
        expect(first.ask("PUT", "/v1/raw/kv/a", "kept"), 200)
        expect(split(), 409, "tore 2")
        second.end()
        second.program = program
        second.start()
        first.lead(nodes[:2])
        first.wait(lambda: split()[0] == 200, "to split")
        second.wait(lambda: voters(second) == [2, 2], "to apply the split")

        second.end()
        refused = subprocess.run(serve(second), capture_output=True, text=True, timeout=30, env={})
        assert "data_newer_format" in refused.stderr, refused.stderr
        second.start()

        log = pathlib.Path(folder, "3.log")
        with log.open("w") as output:
            third.process = subprocess.Popen(serve(third), stdout=output, stderr=output, env={})
        third.wait(lambda: "a version without regions" in log.read_text(), "to be refused")
        assert voters(first) == [2, 2]
        third.end()
        third.program = program
        third.start()
        third.wait(lambda: voters(third) == [3, 3], "to vote after its upgrade")
        expect(third.ask("GET", "/v1/raw/kv/a?replica=any"), 200, "kept")
        print("the first split waits for all upgrades; afterwards the earlier program is refused")
    finally:
        for node in nodes:
            if node.process:
                node.process.kill()
                node.process.wait()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        check(os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), folder)
