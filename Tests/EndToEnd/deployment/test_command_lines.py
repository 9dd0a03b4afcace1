"""Each shipped command line works, also on a machine with only IPv4."""

import re
import shlex
import shutil
from string import Template

import pytest
from harness import ROOT, send, until, voters
from harness.pages import blocks
from harness.tracked import tracked
from machines import IPV6, PORT, Bridge
from s3_servers import REGION, ScriptedS3
from shipped import DOCKER, command_of, image, pod, services, unit

ARCHIVE_KEY = "1" * 64
ADMIN_SECRET = "2" * 64
# For tests that do not depend on the amount of IPv6.
in_one_network = pytest.mark.parametrize("bridge", IPV6[:1], indirect=True)


@pytest.fixture(params=IPV6)
def bridge(request, tmp_path):
    with Bridge(tmp_path, request.param) as created:
        created.create()
        yield created


def test_the_image(bridge):
    machine = bridge.add("martlet")
    server = machine.start(*image("ENTRYPOINT"), *image("CMD"))
    machine.await_page(server, "/readyz")
    machine.await_success(server, *image("HEALTHCHECK"))
    client = bridge.add("client")
    put = *image("ENTRYPOINT"), "kv", "put", "a", "1", "--url", f"http://martlet:{PORT}"
    client.run(*put, status=77)
    client.write("/run/token", (machine.folder / "data/admin.token").read_text())
    client.run(*put, "--token-file", "/run/token")


@in_one_network
def test_the_image_of_the_readme_needs_no_token(bridge):
    (block,) = (each for each in blocks("../README.md", "sh") if "docker run" in each)
    machine = bridge.add("martlet")
    server = machine.start(*image("ENTRYPOINT"), *block.rpartition(" martlet ")[2].split())
    machine.await_page(server, "/readyz")
    assert send(machine.url, "PUT", "/v1/kv/a", b"1").status == 200


@in_one_network
def test_the_image_leaves_no_store_behind(bridge):
    machine = bridge.add("martlet")
    server = machine.start(*image("ENTRYPOINT"), "--open")
    machine.await_page(server, "/readyz")
    machine.run("martlet", "kv", "put", "a", "1")
    server.kill()
    machine.variables["MARTLET_DATA_DIR"] = "/var/shop"
    assert "move the files" in machine.run(*image("ENTRYPOINT"), "--open", status=78).messages
    machine.run("mv", "/data", "/var/shop")
    machine.await_page(machine.start(*image("ENTRYPOINT"), "--open"), "/v1/kv/a")


LISTEN = "--listen=[::]:7171"
SERVE = f"serve --data-dir=/data {LISTEN}"


@pytest.mark.parametrize(
    ("variables", "arguments", "expected"),
    [
        ("", "", f"true martlet {SERVE}"),
        ("MARTLET_ALLOW_HOST=db", "--insecure", f"true db {SERVE} --insecure"),
        ("MARTLET_INSECURE=false", "--cores 1", f"false martlet {SERVE} --cores 1"),
        ("", "--tls-cert crt --tls-key key", f"- - {SERVE} --tls-cert crt --tls-key key"),
        ("MARTLET_TLS_CERT=crt MARTLET_TLS_KEY=key", "", f"- - {SERVE}"),
        ("", "--config=/dev/null", f"- - {SERVE} --config=/dev/null"),
        ("MARTLET_CONFIG=file", "--insecure", "- - serve --insecure"),
        ("MARTLET_DATA_DIR=shop", "", f"true martlet serve {LISTEN}"),
        ("", "--data-dir shop", f"true martlet serve {LISTEN} --data-dir shop"),
        ("MARTLET_LISTEN=[::]:80", "", "true martlet serve --data-dir=/data"),
        ("", "serve --listen 0.0.0.0:7171", "- - serve --listen 0.0.0.0:7171"),
        ("", "--version", "- - --version"),
        ("", "--help", "- - --help"),
    ],
)
def test_the_image_adds_only_missing_defaults(programs, variables, arguments, expected):
    (programs.folder / "file").write_text('data_dir = "shop"\nlisten = ["127.0.0.1:80"]\n')
    program = programs.folder / "echo"
    program.write_text(
        '#!/bin/sh\n[ "$1" != config ] || exec martlet "$@"\n'
        'echo "${MARTLET_INSECURE--} ${MARTLET_ALLOW_HOST--} $*"\n'
    )
    program.chmod(0o755)
    words = [*variables.split(), *image("ENTRYPOINT")[:-1], program, *arguments.split()]
    assert programs.run("env", *words).text == f"{expected}\n"


def test_an_image_of_a_built_program_has_no_stage_that_compiles(programs):
    (docker := programs.folder / "bin/docker").write_text('#!/bin/sh\necho "docker $*"\n')
    docker.chmod(0o755)
    built, context = shutil.which("true"), programs.folder / "image"
    settings = f"MARTLET_PROGRAM={built}", f"MARTLET_EXTENSION={built}", f"IMAGE_CONTEXT={context}"
    calls = programs.run("make", "-sC", ROOT, "docker", "docker-postgres", *settings).text
    for folder, file in (context, "martlet"), (programs.folder / "image-postgres", "martlet.so"):
        assert f" {folder}\n" in calls
        assert len(list(folder.glob(f"out/usr/**/{file}"))) == 1
        text = (folder / "Dockerfile").read_text()
        assert len(re.findall("(?m)^FROM ", text)) == 1 and "swift" not in text
        assert re.findall("(?m)^COPY .*", text) == ["COPY /out/ /"]


def test_the_builds_of_the_images_get_their_sources_and_nothing_else():
    assert tracked("*?.dockerignore") == [], "Only BuildKit reads these files."
    first, *others = re.findall("(?m)^[^#].*", (ROOT / ".dockerignore").read_text())
    assert first == "*"
    sent = {ROOT / line.removeprefix("!") for line in others}
    needed = (ROOT / "Makefile").read_text().rpartition("\ninclude ")[2].split()
    needed += ["Package.swift", "Tests", "docker/postgres/attach.sh"]
    for file in tracked("Sources/*.c"):
        needed += [file.parent / name for name in re.findall('#embed "(.*)"', file.read_text())]
    for path in ((ROOT / name).resolve() for name in needed):
        assert sent & {path, *path.parents}, path


def start_nodes(bridge):
    """Starts the nodes of the compose file. Returns the command and the process of each machine."""
    commands = {
        bridge.add(name): command_of(service)
        for name, service in services("compose.yaml").items()
        if service["image"] == "martlet:latest"
    }
    servers = {machine: machine.start(*words) for machine, words in commands.items()}
    for machine, server in servers.items():
        machine.await_page(server, "/readyz")
        machine.await_success(server, *image("HEALTHCHECK"))
    return commands, servers


def test_the_compose_file(bridge):
    _, servers = start_nodes(bridge)
    urls = services("postgres/compose.yaml")["postgres-1"]["environment"]["MARTLET_URL"].split(",")
    clusters = [send(url, "GET", "/v1/stores").json()["cluster_id"] for url in urls]
    assert clusters == [clusters[0]] * len(servers)


@in_one_network
def test_the_first_node_of_the_compose_file_creates_no_second_cluster(bridge):
    commands, servers = start_nodes(bridge)
    first, *others = commands

    def has_three_voters():
        regions = send(first.url, "GET", "/v1/regions").json()["regions"]
        return all(len(voters(region)) == 3 for region in regions)

    until(has_three_voters)
    first.run("martlet", "kv", "put", "a", "1")
    for server in servers.values():
        server.kill()
    shutil.rmtree(first.moved("/data"))
    server = first.start(*commands[first])
    server.await_that(lambda: "joins the existing cluster" in server.messages, "decision to join")
    for machine in others:
        machine.start(*commands[machine])
    first.await_page(server, "/v1/kv/a")


def start_pod(bridge, name, *other_names, creates=False):
    machine = bridge.add(f"{name}.martlet-peers.shop.svc", *other_names)
    fields = {"POD": name, "NAMESPACE": "shop", "HOST": name, "ZONE": ""}
    container, machine.variables = pod("martlet.yaml", **fields)
    assert container["ports"] == [{"name": "http", "containerPort": PORT}]
    machine.write(machine.variables["MARTLET_TOKEN_FILE"], ADMIN_SECRET)
    if creates:
        machine.write(machine.variables["CREATE_FILE"], "")
    server = machine.start(*container["command"])
    for probe in "startupProbe", "livenessProbe", "readinessProbe":
        machine.await_page(server, container[probe]["httpGet"]["path"])
    return machine


def test_the_pods_of_kubernetes(bridge):
    first = start_pod(bridge, "martlet-0", "martlet", creates=True)
    first.run("martlet", "kv", "put", "a", "1")
    second = start_pod(bridge, "martlet-1")
    assert second.run("martlet", "kv", "get", "a").text.strip() == "1"
    assert send(second.url, "GET", "/v1/kv/a").status == 401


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
        machine.write(variables["MARTLET_TOKEN_FILE"], ADMIN_SECRET)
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
