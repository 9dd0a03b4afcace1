"""Substitutes for all that Docker would download: the images of registries, and Debian's mirror.

The guest hashes each byte of an image several times under emulation, so the images are small.
"""

import re
import shutil
from pathlib import Path
from shlex import quote

from harness import ROOT, require

from guest.cache import cached_script, digest, on_host
from guest.system import minbase

# The guest serves the packages on the address that it has in Docker's default network.
MIRROR_ADDRESS, MIRROR_PORT = "172.17.0.1", 8000
COMPOSE_VERSION = "2.40.1"
# The official slim images lack these too.
UNUSED = "var/cache/apt/* var/lib/apt/lists/* usr/share/{doc,info,locale,man}/* dev/*"


def debian_with(options, packages):
    """The start of a script that runs `apt-get install` in `root`, a new minimal Debian."""
    return f"""
        cp -a {quote(str(minbase()))} root
        printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin root/usr/sbin/policy-rc.d
        mkdir root/etc/postgresql-common
        echo 'create_main_cluster = false' >root/etc/postgresql-common/createcluster.conf
        chroot root apt-get update
        chroot root apt-get install --yes --no-install-recommends {options} {packages}
    """


def archive(name, script):
    """The tar file of the folder `root`, which the script fills."""
    pack = f"(cd root && rm -rf {UNUSED}); tar -cf image.tar -C root .; rm -r root"
    return cached_script(f"docker-{name}", f"{script}\n{pack}") / "image.tar"


def mirror():
    """A repository of only the packages that the last stage of the Dockerfile asks for."""
    on_host("make/packages dpkg-dev", ROOT)
    text = (ROOT / "docker/Dockerfile").read_text().replace("\\\n", " ")
    packages = re.findall(r"--no-install-recommends([^&]*)", text)[-1]
    script = f"""
        {debian_with("--download-only", packages)}
        mv root/var/cache/apt/archives/*.deb .
        rm -r root
        dpkg-scanpackages . >Packages
    """
    return cached_script("docker-mirror", script)


def debian():
    source = f"deb [trusted=yes] http://{MIRROR_ADDRESS}:{MIRROR_PORT}/ ./"
    script = f"""
        cp -a {quote(str(minbase()))} root
        echo '{source}' >root/etc/apt/sources.list
        echo force-unsafe-io >root/etc/dpkg/dpkg.cfg.d/speed
    """
    return archive("debian", script)


def postgres():
    """Debian's PostgreSQL 15 without its JIT compiler and Perl, in the official image's layout.

    It has no security updates, so it is often older than the headers of the extension's build.
    """
    entry_point = Path(__file__).with_name("docker_postgres.sh")
    script = f"""
        # {digest(entry_point)}
        {debian_with("", "postgresql-15")}
        install {quote(str(entry_point))} root/usr/local/bin/docker-entrypoint.sh
        cd root
        rm -r usr/lib/*/{{libLLVM*,libz3*,libperl*,perl,perl-base,gconv}} usr/share/{{perl,i18n}}
        rm -r usr/lib/postgresql/15/lib/{{bitcode,llvmjit*}}
        mv usr/share/postgresql/15/postgresql.conf.sample usr/share/postgresql
        ln -s ../postgresql.conf.sample usr/share/postgresql/15
        echo "listen_addresses = '*'" >>usr/share/postgresql/postgresql.conf.sample
        mkdir docker-entrypoint-initdb.d
        cd ..
    """
    return archive("postgres", script)


def prometheus():
    """Debian's program, and the libraries that it is linked with."""
    script = f"""
        {debian_with("--download-only", "prometheus")}
        mv root debian
        dpkg-deb --extract debian/var/cache/apt/archives/prometheus_*.deb package
        install -D -t root/bin package/usr/bin/prometheus
        install -D -t root/lib64 debian/usr/lib/*/ld-linux-*
        install -D -t root/lib debian/usr/lib/*/libc.so.6
        install -d -o nobody root/prometheus
        rm -r debian package
    """
    return archive("prometheus", script)


def compose():
    """Debian 12 has only Compose 1, which cannot read the shipped files."""
    require(shutil.which("micromamba"), "Install micromamba, which fetches Compose 2.")
    script = f"""
        micromamba create --yes --quiet --prefix "$PWD/conda" --override-channels \\
            --channel conda-forge docker-compose={COMPOSE_VERSION}
    """
    return cached_script("docker-compose", script) / "conda/bin/docker-compose"


def tools():
    """The files of `strip` and `psql` with their libraries, which the guest's system lacks."""
    script = f"""
        {debian_with("--download-only", "binutils postgresql-client-15")}
        for package in root/var/cache/apt/archives/{{*binutils,libjansson,libpq,*client-15}}*; do
            dpkg-deb --extract "$package" files
        done
        tar -cf tools.tar -C files usr/bin usr/lib
        rm -r root files
    """
    return cached_script("docker-tools", script) / "tools.tar"
