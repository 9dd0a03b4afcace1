"""A guest whose Docker has built the images of this checkout, and the ways to ask its nodes."""

import contextlib
import json
import os
import re
from shlex import quote

from harness import PROGRAM, ROOT, require
from harness.tracked import tracked

from guest import docker_bases
from guest.cache import cached, digest, on_host
from guest.machine import Guest, prepared

EXTENSION = ROOT / (os.environ.get("MARTLET_EXTENSION") or ".build/postgres/martlet.so")
# The files that determine the images.
PACKAGING = """
    make/install.mk docker/Dockerfile docker/postgres/Dockerfile docker/postgres/attach.sh
    Sources/Postgres/extension.mk Sources/Postgres/martlet-dump-sql
    Sources/Postgres/CPostgres/martlet* Sources/CommandLine/martlet/VersionCommand.swift
""".split()
# The compose file publishes its nodes on these ports.
NODE_PORTS = 7171, 7172, 7173


def manual_command(part, page="setup/install.md"):
    """The command in the tables of a page that contains `part`."""
    rows = "".join(re.findall(r"(?m)^\|.*", (ROOT / "docs" / page).read_text()))
    (command,) = (each for each in re.findall("`([^`]*)`", rows) if part in each)
    return command


def base_of(file, pattern):
    """The name of the image that a shipped file takes from a registry."""
    return re.findall(pattern, (ROOT / "docker" / file).read_text())[-1]


def disk_with_bases():
    """Grafana is not in Debian, so its container only waits."""
    payload = {
        "debian.tar": docker_bases.debian(),
        "postgres.tar": docker_bases.postgres(),
        "prometheus.tar": docker_bases.prometheus(),
        "tools.tar": docker_bases.tools(),
        "docker-compose": docker_bases.compose(),
    }
    debian = base_of("Dockerfile", r"FROM (\S+)")
    script = f"""
        cd /payload
        tar -xf tools.tar -C /
        install -D -t /usr/local/lib/docker/cli-plugins docker-compose
        systemctl enable --now docker
        docker import debian.tar {debian}
        docker import -c 'ENTRYPOINT ["docker-entrypoint.sh"]' \\
            postgres.tar {base_of("postgres/Dockerfile", "FROM (.*)")}
        docker import -c 'ENTRYPOINT ["/bin/prometheus"]' -c 'USER 65534' \\
            prometheus.tar {base_of("compose.yaml", "image: (prom/.*)")}
        printf '%s\\n' 'FROM {debian}' 'STOPSIGNAL SIGKILL' 'CMD ["sleep", "infinity"]' |
            docker build -t {base_of("compose.yaml", "image: (grafana/.*)")} -
    """
    return prepared("docker-bases", (payload, script), lambda it: it.run(script), payload=payload)


def stripped_program():
    """The guest would need much longer than the host to remove the debug information."""
    script = f"strip --strip-debug -o martlet {quote(str(PROGRAM))}"
    return cached("docker-program", digest(PROGRAM), lambda it: on_host(script, it)) / "martlet"


def disk_after_make(name, base, commands, files):
    """A disk on which `commands` have run in a checkout, with these further files in /payload."""
    packaging = [file for pattern in PACKAGING for file in tracked(pattern)]
    checkout = [*packaging, ROOT / "Makefile", *tracked("make/*.mk")]
    payload = {f"checkout/{file.relative_to(ROOT)}": file for file in checkout} | files
    script = f"cp -r /payload/checkout /run; cd /run/checkout; {commands}"
    inputs = [digest(file) if file.is_file() else file for file in [*packaging, *files.values()]]
    return prepared(name, (inputs, script), lambda it: it.run(script), payload=payload, base=base)


def disk_with_packages():
    """The image of a tiny program leaves Debian's packages in the cache of Docker's builds."""
    require(EXTENSION.exists(), f"{EXTENSION} is missing. Run `make postgres`.")
    address, port = docker_bases.MIRROR_ADDRESS, docker_bases.MIRROR_PORT
    commands = f"""
        systemd-run python3 -m http.server --directory /payload/mirror --bind {address} {port}
        curl -fsS --retry 30 --retry-delay 1 --retry-connrefused {address}:{port} >/dev/null
        make docker MARTLET_PROGRAM=/usr/bin/true
        make docker-postgres MARTLET_EXTENSION=/payload/martlet.so
    """
    files = {"mirror": docker_bases.mirror(), "martlet.so": EXTENSION}
    return disk_after_make("docker-packages", disk_with_bases(), commands, files)


def disk_with_images():
    commands = """
        make docker MARTLET_PROGRAM=/payload/martlet
        ln -s /payload/martlet /usr/local/bin
        ln -s /payload/docker ~
    """
    files = {"martlet": stripped_program()}
    return disk_after_make("docker-images", disk_with_packages(), commands, files)


class Engine(Guest):
    """Scripts run outside all containers. They find `martlet`, and the folder docker/."""

    def __init__(self, folder, **settings):
        payload = {
            "martlet": stripped_program(),
            "docker": ROOT / "docker",
            "python": ROOT / "Sources/Python",
            "dockerignore": ROOT / ".dockerignore",
        }
        super().__init__(folder, payload=payload, base=disk_with_images(), **settings)

    def get(self, path, port=7171):
        return self.until(f"curl -fsS -m 20 {quote(f'http://127.0.0.1:{port}{path}')}")

    def get_json(self, path, port=7171):
        return json.loads(self.get(path, port))

    def put(self, key, value, port=7171):
        self.until(f"curl -fsS -m 20 -X PUT -d {value} http://127.0.0.1:{port}/v1/kv/{key}")

    def inspect(self, container, template):
        return self.run(f"docker container inspect -f {quote(template)} {container}").strip()

    def await_health(self, container):
        status = "'{{.State.Health.Status}}'"
        self.until(f'test "$(docker container inspect -f {status} {container})" = healthy')

    def await_three_voters(self):
        """Waits until each region of the compose file's cluster may lose any node."""
        for port in NODE_PORTS:
            stores = f"martlet stores --json --url http://127.0.0.1:{port}"
            self.until(f"{stores} | grep -E '\"tolerated_failures\": ?1'")

    @contextlib.contextmanager
    def new_addresses(self, compose):
        """Takes the containers down, and occupies their subnet while the block starts them."""
        subnet = "docker network inspect martlet_default -f '{{(index .IPAM.Config 0).Subnet}}'"
        before = self.run(subnet)
        self.run(f"{compose} down; docker network create occupied --subnet {before}")
        yield
        assert self.run(subnet) != before
        self.run("docker network rm occupied")
