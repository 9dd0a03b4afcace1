"""Each shipped command line works on a machine with only IPv4."""

import re
import shlex
from string import Template

import pytest
from harness import ROOT, send
from machines import IPV6, PORT, Bridge
from s3_servers import REGION, ScriptedS3
from shipped import DOCKER, image, pod, services, unit

ARCHIVE_KEY = "1" * 64


@pytest.fixture(params=IPV6)
def bridge(request, tmp_path):
    with Bridge(tmp_path, request.param) as created:
        created.create()
        yield created


def test_the_image(bridge):
    machine = bridge.add("container")
    server = machine.start(*image("ENTRYPOINT"), *image("CMD"))
    machine.await_page(server, "/readyz")
    machine.await_success(server, *image("HEALTHCHECK"))


def test_the_compose_file(bridge):
    commands = {
        bridge.add(name): [*image("ENTRYPOINT"), *service["command"]]
        for name, service in services("compose.yaml").items()
        if service["image"] == "martlet:latest"
    }
    servers = {machine: machine.start(*words) for machine, words in commands.items()}
    for machine, server in servers.items():
        machine.await_page(server, "/readyz")
        machine.await_success(server, *image("HEALTHCHECK"))
    urls = services("postgres/compose.yaml")["postgres-1"]["environment"]["MARTLET_URL"].split(",")
    clusters = [send(url, "GET", "/v1/stores").json()["cluster_id"] for url in urls]
    assert clusters == [clusters[0]] * len(servers)


def start_pod(bridge, name, *other_names, creates=False):
    machine = bridge.add(f"{name}.martlet-peers.shop.svc", *other_names)
    fields = {"POD": name, "NAMESPACE": "shop", "HOST": name, "ZONE": ""}
    container, machine.variables = pod("martlet.yaml", **fields)
    assert container["ports"] == [{"name": "http", "containerPort": PORT}]
    if creates:
        machine.write(machine.variables["CREATE_FILE"], "")
    server = machine.start(*container["command"])
    for probe in "startupProbe", "livenessProbe", "readinessProbe":
        machine.await_page(server, container[probe]["httpGet"]["path"])
    return machine


def test_the_pods_of_kubernetes(bridge):
    first = start_pod(bridge, "martlet-0", "martlet", creates=True)
    first.run("martlet", "kv", "put", "a", "1")
    assert send(start_pod(bridge, "martlet-1").url, "GET", "/v1/kv/a").text == "1"


def test_the_archive_and_the_restore_of_kubernetes(bridge):
    start_pod(bridge, "martlet-0", "martlet", creates=True)
    machine = bridge.add("job")
    with machine.inside():
        s3 = bridge.enter_context(ScriptedS3(machine))
        bridge.callback(s3.shutdown)

    def prepare(file):
        container, variables = pod(file)
        machine.variables = variables | {"MARTLET_S3_ENDPOINT": s3.url, "MARTLET_S3_REGION": REGION}
        credentials = (machine.folder / "s3.toml").read_text()
        machine.write(variables["MARTLET_S3_CREDENTIALS_FILE"], credentials)
        machine.write(variables["MARTLET_ARCHIVE_KEY_FILE"], ARCHIVE_KEY)
        for mount in container["volumeMounts"]:
            (machine.folder / mount["mountPath"][1:]).mkdir(parents=True, exist_ok=True)
        return container["command"] + container.get("args", [])

    command = prepare("archive.yaml")
    machine.run("martlet", "kv", "put", "a", "1")
    writer = machine.start(*command)
    machine.await_success(writer, "martlet", "archive", "verify", command[-1])
    writer.kill()
    machine.run("martlet", "kv", "delete", "a")
    machine.run(*prepare("restore.yaml"))
    assert machine.run("martlet", "kv", "get", "a").text.strip() == "1"


def test_the_units_of_systemd(bridge):
    machine, archive = bridge.add("server"), "/var/lib/archive"

    def prepare(name):
        settings = unit(name)
        pairs = shlex.split(settings.get("Environment", "").replace("%d", "/run/credentials"))
        machine.variables = dict(pair.split("=", 1) for pair in pairs)
        return shlex.split(Template(settings["ExecStart"]).substitute(ARCHIVE=archive, OPTIONS=""))

    configuration = (DOCKER / "systemd/martlet.toml").read_text()
    machine.write("/etc/martlet/martlet.toml", machine.moved(configuration))
    machine.write("/run/credentials/key", ARCHIVE_KEY)
    machine.await_success(machine.start(*prepare("martlet.service")), "martlet", "healthcheck")
    # The backup needs a fifth of its disk to be free.
    machine.run("mount", "--no-mtab", "-t", "tmpfs", "none", "/var/lib/martlet-backup")
    machine.run(*prepare("martlet-backup.service"))
    writer = machine.start(*prepare("martlet-archive.service"))
    machine.await_success(writer, "martlet", "archive", "verify", archive)


def test_make_run(bridge):
    machine = bridge.add("laptop")
    makefile = (ROOT / "Makefile").read_text()
    (recipe,) = re.findall(r"(?m)^run:.*\n(?:\t.*\n)*?\t@?exec (.*)", makefile)
    machine.await_success(machine.start(*shlex.split(recipe)), "martlet", "healthcheck")
    machine.run("martlet", "kv", "put", "a", "1", "--url", f"http://localhost:{PORT}")
