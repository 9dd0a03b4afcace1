"""The Debian package of a program, which `make deb` builds in a copy of the packaging."""

import re
from shlex import quote

from harness import PROGRAM, ROOT

from guest.cache import cached, digest, on_host

# All that `make deb` reads, apart from the licenses in .build/checkouts.
PACKAGING = """
    Makefile make docker/debian docker/systemd Sources/Postgres/extension.mk
    Sources/CommandLine/martlet/VersionCommand.swift CHANGELOG.md
""".split()


def current_package():
    """The package of the program under test, with the packaging of this checkout."""
    files = on_host(f"git ls-files {' '.join(PACKAGING)}", ROOT).split()
    inputs = [digest(ROOT / file) for file in files]
    return build("package", PROGRAM, f"tar -c {' '.join(files)}", inputs)


def released_package(program):
    """The package of an earlier program, with the packaging of the commit that it names."""
    commit = re.search(r"commit (\w+)", on_host(f"{quote(str(program))} version"))[1]
    return build("released-package", program, f"git archive {commit} {' '.join(PACKAGING)}", [])


def build(name, program, archive_command, inputs):
    # An emulated guest would need a minute to decompress the package.
    script = f"""
        mkdir -p source/.build
        (cd {quote(str(ROOT))} && {archive_command}) | tar -xC source
        ln -s {quote(str(ROOT / ".build/checkouts"))} source/.build/
        DPKG_DEB_COMPRESSOR_TYPE=none DEB_MAINTAINER='Test <test@example.org>' MAKEFLAGS= \\
            make -C source deb MARTLET_PROGRAM={quote(str(program))}
        mv source/.build/*.deb martlet.deb
        rm -r source
    """
    folder = cached(name, (script, digest(program), inputs), lambda into: on_host(script, into))
    return folder / "martlet.deb"
