"""Starts of a node that are refused, and what they may not touch."""

import json
import shlex
import subprocess
from pathlib import Path

from harness import PROGRAM, WAIT_SECONDS, Node, clean_environment


def run(*words: object, variables: dict[str, str] | None = None) -> subprocess.CompletedProcess:
    return subprocess.run(
        list(map(str, words)),
        env=clean_environment() | (variables or {}),
        capture_output=True,
        text=True,
        timeout=WAIT_SECONDS,
    )


def files(folder: Path) -> dict[Path, tuple[int, int, int]]:
    """The size, the time of the last change and the mode of everything in a folder."""
    found = {path: path.stat() for path in folder.rglob("*")}
    return {path: (each.st_size, each.st_mtime_ns, each.st_mode) for path, each in found.items()}


def refusal(node: Node, code: str, status: int = 78) -> dict[str, str]:
    """Requires that the node does not start and changes no file. Returns its error."""
    before = files(node.data)
    done = run(*node.command(), variables=node.variables)
    assert done.returncode == status, done.stderr
    error = json.loads(done.stderr.splitlines()[-1])
    assert error["code"] == code, error
    assert files(node.data) == before
    return error


def doctor(node: Node) -> dict[str, dict[str, str]]:
    """The last finding of `martlet doctor` about each subject."""
    done = run(PROGRAM, "doctor", "--json", *node.command()[2:], variables=node.variables)
    return {check["check"]: check for check in json.loads(done.stdout)["checks"]}


def follow(node: Node, error: dict[str, str]) -> None:
    """Starts the node with the `martlet serve` that the error advises."""
    words = shlex.split(error["try"], comments=True)
    assert words[:6] == ["martlet", "serve", "--data-dir", str(node.data), "--listen", node.url[7:]]
    node.options = words[6:]
    node.start()


def secret_file(path: Path, text: str, mode: int = 0o600) -> Path:
    path.write_text(f"{text}\n")
    path.chmod(mode)
    return path
