"""Builds each part of the guest's system once, and keeps it in .build/guest."""

import fcntl
import hashlib
import shlex
import subprocess

from harness import ROOT, clean_environment, patience, require

# Paths are inputs of the steps, so checkouts that share the folder by a link need its real path.
CACHE = (ROOT / ".build/guest").resolve()
# The slowest step downloads and installs about a hundred packages.
STEP_SECONDS = patience(1800)


def join(*words):
    """A command of the shell with these texts, numbers and paths."""
    return shlex.join(map(str, words))


def on_host(script, folder=None):
    """Runs a script of bash up to its first failure, and returns its output."""
    done = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", script],
        cwd=folder,
        env=clean_environment() | {"DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=STEP_SECONDS,
    )
    require(done.returncode == 0, f"{script}\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def digest(file):
    return hashlib.sha256(file.read_bytes()).hexdigest()


def cached(name, inputs, build):
    """Returns the folder that `build(folder)` has filled for these inputs.

    The folder's name depends on the inputs, so it can be an input of a later step. A build deletes
    the folders of other inputs. Several processes may ask at once, and one of them builds.
    """
    key = hashlib.sha256(repr(inputs).encode()).hexdigest()[:12]
    folder = CACHE / name / key
    stamp = folder.with_suffix(".done")
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists():
            on_host(f"rm -rf --one-file-system {name}; mkdir -p {name}/{key}", CACHE)
            build(folder)
            stamp.touch()
    return folder


def cached_script(name, script):
    """Like `cached`, for a script that runs in the folder and is its only input."""
    return cached(name, script, lambda folder: on_host(script, folder))
