"""`make run` and `make test` in a Debian 13 that has only what the manual installs.

The root uses the host's Swift, and compiles against its own libraries. It is kept with its build,
so a later run compiles only what has changed. The quick tests come first.
"""

import contextlib
import subprocess
from pathlib import Path

import pytest
from dist.roots import Root, copy_minbase
from guest.cache import cached, join, on_host
from harness import ROOT, Client, free_port, patience, until
from harness.pages import first_block
from harness.settings import PATIENCE

pytestmark = pytest.mark.long

BUILD_SECONDS = patience(2 * 3600)
CHECKOUT = "/srv/martlet"


def from_makefile(*names):
    rule = "show: ; @echo " + " ".join(f"$({name})" for name in names)
    return join("make", "--silent", "--no-print-directory", "--eval", rule, "show")


def share_swift_packages(root):
    """The root clones the host's copies of the packages, so that both have the same versions."""
    on_host("rm -rf srv/packages srv/.gitconfig; mkdir srv/packages", root.folder)
    for copy in sorted((ROOT / ".build/repositories").iterdir()):
        address = on_host("git config remote.origin.url", copy).strip()
        on_host(join("cp", "-r", copy, root.folder / "srv/packages"))
        setting = f"url./srv/packages/{copy.name}.insteadOf"
        root.run(join("git", "config", "--global", setting, address))


def update_checkout(root):
    """Copies the tracked files as they are now. Unchanged ones keep their times."""
    commit = on_host("git stash create", ROOT).strip() or "HEAD"
    on_host(f"""
        {join("git", "init", "--quiet", f"{root.folder}{CHECKOUT}")}
        {join("cd", f"{root.folder}{CHECKOUT}")}
        {join("git", "fetch", "--quiet", "--depth=1", ROOT, commit)}
        git checkout --quiet --force --detach FETCH_HEAD
        git clean --quiet -dfx --exclude=/.build --exclude=/.venv --exclude=/Package.resolved
    """)


@pytest.fixture(scope="module")
def root():
    resources = on_host("swiftc -print-target-info | jq -r .paths.runtimeResourcePath")
    toolchain = Path(resources.strip()).parents[1]
    prepare = first_block("setup/install.md#from-source")

    def build(folder):
        copy_minbase("13", folder / "root")
        Root(folder / "root").run(prepare)

    # A package that is no longer named must not remain in the root.
    packages = on_host(from_makefile("PACKAGES", "QUICK_PACKAGES"), ROOT)
    inputs = (prepare, packages, on_host("swift --version"))
    root = Root(cached("source", inputs, build) / "root", toolchain)
    share_swift_packages(root)
    update_checkout(root)
    return root


def in_checkout(root, script):
    return root.run(f"cd {CHECKOUT}\n{script}")


@contextlib.contextmanager
def started(root, command):
    """Its output goes to that of the test."""
    words = root.script(f"cd {CHECKOUT}\n{command}")
    with subprocess.Popen(words, stdin=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


def test_the_second_setup_changes_nothing(root):
    for setup in "make setup", "make setup-test MARTLET_ALL_TESTS=0":
        in_checkout(root, setup)
        assert in_checkout(root, setup) == ""


def test_the_packages_of_all_further_tests_exist(root):
    packages = in_checkout(root, from_makefile("TEST_PACKAGES", "TOOL_PACKAGES"))
    plan = root.run(f"apt-get update; apt-get install --simulate {packages}")
    assert "Inst postgresql-server-dev-17 " in plan


def test_make_run_serves_with_the_libraries_of_the_system(root):
    address = f"127.0.0.1:{free_port()}"
    with started(root, f"MARTLET_LISTEN={address} make run") as make:

        def is_ready():
            assert make.poll() is None, "make run has ended"
            with contextlib.suppress(ConnectionRefusedError), Client(f"http://{address}") as client:
                return client.send("GET", "/readyz").status == 200

        until(is_ready, "the node of make run", BUILD_SECONDS, pause=1)
        with Client(f"http://{address}") as client:
            client.succeed("PUT", "/v1/kv/a", b"1")
            assert client.send("GET", "/v1/kv/a").body == b"1"
    loaded = in_checkout(root, "ldd .build/release/martlet")
    assert "librocksdb.so.9.10 => /lib/" in loaded


def test_make_test_passes(root):
    with started(root, f"MARTLET_PATIENCE={PATIENCE} make test") as make:
        assert make.wait(BUILD_SECONDS) == 0
