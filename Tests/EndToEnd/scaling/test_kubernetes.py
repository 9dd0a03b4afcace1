"""The manifests against the schema of Kubernetes, and the start command of their pods for real."""

import os
import subprocess

import kubernetes_validate
import pytest
import yaml
from harness import PROGRAM, ROOT, WAIT_SECONDS, Node, until
from harness.pages import first_block

MANIFESTS = list(yaml.safe_load_all((ROOT / "docker/kubernetes/martlet.yaml").read_text()))
(STATEFUL_SET,) = (each for each in MANIFESTS if each["kind"] == "StatefulSet")
(CONTAINER,) = STATEFUL_SET["spec"]["template"]["spec"]["containers"]


@pytest.mark.parametrize("version", ["1.28", "1.37"])
def test_the_manifests_keep_to_the_schema(version):
    for manifest in MANIFESTS:
        assert kubernetes_validate.validate(manifest, version, strict=True) == version


def test_the_schema_refuses_a_misspelt_field():
    misspelt = {**STATEFUL_SET, "spec": {**STATEFUL_SET["spec"], "replica": 3}}
    with pytest.raises(kubernetes_validate.ValidationError):
        kubernetes_validate.validate(misspelt, "1.37", strict=True)


def test_no_pod_starts_without_its_secret():
    volumes = STATEFUL_SET["spec"]["template"]["spec"]["volumes"]
    assert [each["secret"].get("optional") for each in volumes if "secret" in each] == [None]


def test_pods_find_each_other_before_they_are_ready():
    spec = STATEFUL_SET["spec"]
    (peers,) = (each for each in MANIFESTS if each["metadata"]["name"] == spec["serviceName"])
    assert peers["spec"]["publishNotReadyAddresses"]
    assert peers["spec"]["selector"] == spec["template"]["metadata"]["labels"]
    assert spec["podManagementPolicy"] == "Parallel"


def test_the_first_start_names_what_the_manifests_define():
    """`make test-kubernetes` runs these commands."""
    commands = first_block("setup/kubernetes.md#the-first-start")
    (file,) = (each["value"] for each in CONTAINER["env"] if each["name"] == "CREATE_FILE")
    volumes = STATEFUL_SET["spec"]["template"]["spec"]["volumes"]
    (secret,) = (each["secret"]["secretName"] for each in volumes if "secret" in each)
    assert f"kubectl create secret generic {secret} --from-file=token=" in commands
    assert f"kubectl exec {STATEFUL_SET['metadata']['name']}-0 -- touch {file};" in commands


def test_commands_in_a_pod_can_write_temporary_files():
    (name,) = (each["name"] for each in CONTAINER["volumeMounts"] if each["mountPath"] == "/tmp")
    assert {"name": name, "emptyDir": {}} in STATEFUL_SET["spec"]["template"]["spec"]["volumes"]


def write_program(file, script):
    file.write_text(f"#!/bin/sh\n{script}\n")
    file.chmod(0o755)


@pytest.mark.parametrize(
    ("names", "waits"),
    [("martlet-ready.shop kubernetes.default", True), ("", True), ("kubernetes.default", False)],
    ids=["others-serve", "no-dns", "no-other-serves"],
)
def test_the_hook_waits_unless_no_other_pod_serves(names, waits, tmp_path):
    # The check refuses the stop after five rounds of the hook, in which it asks for this name.
    asked = tmp_path / "asked"
    asked.touch()
    check = f'until [ $(grep -c ^martlet-ready "{asked}") -ge 5 ]; do sleep .1; done'
    write_program(tmp_path / "martlet", f"{check}; exit 1")
    write_program(
        tmp_path / "getent",
        f'echo $2 >>"{asked}"; for name in {names}; do [ $2 != $name.svc.local. ] || exit 0; done\n'
        "exit 2",
    )
    variables = {"PATH": f"{tmp_path}:{os.defpath}", "POD": "a", "NAMESPACE": "shop"}
    hook = CONTAINER["lifecycle"]["preStop"]["exec"]["command"]
    done = subprocess.run(hook, env=variables | {"DOMAIN": "local"}, timeout=WAIT_SECONDS)
    assert done.returncode == (1 if waits else 0)


class Pod(Node):
    """Runs the command of the container. Only addresses and paths differ from the manifest."""

    def __init__(self, folder, number):
        super().__init__(folder / f"martlet-{number}")
        self.create_file = folder / f"create-{number}"
        # The node to which the service leads.
        self.service = self
        self.zone = "a" if number else ""
        # The variables that a ConfigMap or a component adds.
        self.additions = {}

    def command(self):
        return CONTAINER["command"]

    def launch(self):
        variables = {each["name"]: each.get("value", "") for each in CONTAINER["env"]}
        replaced = {
            "POD": self.name,
            "NAMESPACE": "default",
            "HOST": f"{self.name}.{'x' * 63}.example.com",
            "ZONE": self.zone,
            "SERVICE": self.service.url,
            "CREATE_FILE": str(self.create_file),
            "MARTLET_TOKEN_FILE": str(self.folder.parent / "join-token"),
            "MARTLET_DATA_DIR": str(self.data),
            "MARTLET_LISTEN": f"127.0.0.1:{self.port}",
            "MARTLET_ADVERTISE": self.url,
        }
        assert replaced.keys() <= variables.keys()
        path = {"PATH": f"{self.folder.parent / 'bin'}:{os.defpath}"}
        self.variables = variables | replaced | path | self.additions
        super().launch()


@pytest.fixture
def pod(tmp_path):
    """The only pod of a cluster, with the key `a`."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/martlet").symlink_to(PROGRAM)
    (tmp_path / "join-token").write_text("of-no-token")
    first = Pod(tmp_path, 0)
    first.create_file.touch()
    with first:
        first.succeed("PUT", "/v1/kv/a", b"1")
        yield first


def test_a_pod_answers_to_all_names_that_the_manifests_create(pod):
    services = [each["metadata"]["name"] for each in MANIFESTS if each["kind"] == "Service"]
    names = [*services, f"{pod.name}.{STATEFUL_SET['spec']['serviceName']}"]
    domains = ["", ".default", ".default.svc", ".default.svc.cluster.local"]
    hosts = [pod.name] + [name + domain for name in names for domain in domains]
    for host in [*hosts, "other.default.svc"]:
        response = pod.send("GET", "/v1/kv/a", headers={"Host": f"{host}:7171"})
        assert response.status == (200 if host in hosts else 421), host


def test_a_held_pod_leaves_its_store_to_commands(pod):
    pod.stop()
    pod.additions = {"HELD_PODS": "martlet-1,martlet-0"}
    pod.launch()
    until(lambda: "martlet-hold keeps" in pod.log.read_text(), "the hold")
    commands = [
        ["martlet", "recover", "--data-dir", pod.data, "--describe"],
        CONTAINER["lifecycle"]["preStop"]["exec"]["command"],
    ]
    for words in commands:
        subprocess.run(words, env=pod.variables, check=True, timeout=WAIT_SECONDS)
    pod.stop()

    pod.additions = {"HELD_PODS": "martlet-00,other-martlet-0"}
    pod.start()
    assert pod.send("GET", "/v1/kv/a").text == "1"


def test_a_pod_with_a_key_converts_its_store_once(pod, tmp_path):
    (key := tmp_path / "store.key").touch(0o600)
    key.write_text("1" * 64)
    pod.additions = {"MARTLET_ENCRYPTION_KEY_FILE": str(key)}
    pod.stop()
    # The first conversion seems to fail after it has written DATA_KEYS.
    (program := tmp_path / "bin/martlet").unlink()
    write_program(program, f'"{PROGRAM}" "$@" >/dev/null; exit 74')
    pod.launch()
    assert pod.process.wait(WAIT_SECONDS) == 74
    program.unlink()
    program.symlink_to(PROGRAM)
    for _ in range(2):
        pod.start()
        assert pod.get("/v1/status")["store"]["encryption_key_id"]
        assert pod.send("GET", "/v1/kv/a").text == "1"
        pod.stop()
    assert pod.log.read_text().count("is encrypted under the key") == 1


def test_a_pod_creates_a_cluster_only_on_request(cluster, tmp_path):
    # The program counts its calls, so that the test knows how often a pod has looked for a cluster.
    calls = tmp_path / "calls"
    script = tmp_path / "bin/martlet"
    script.parent.mkdir()
    write_program(script, f'echo "$POD $1" >>"{calls}"\nexec "{PROGRAM}" "$@"')
    # The hook must not ask the DNS of this machine.
    write_program(tmp_path / "bin/getent", "exit 0")
    first, second, third = cluster.nodes = [Pod(tmp_path, number) for number in range(3)]
    second.service = third.service = first
    # On loopback, the first pod creates a cluster without tokens.
    (wrong := tmp_path / "wrong-token").write_text("of-no-token")
    (tmp_path / "join-token").write_text(wrong.read_text())
    first.create_file.touch()
    cluster.start(cluster.nodes)
    cluster.wait_until_settled()
    identity = first.get("/v1/stores")["cluster_id"]
    first.succeed("PUT", "/v1/raw/kv/a", b"1", {"Host": "martlet.default.svc:7171"})
    cluster.use_token(first.succeed("PUT", "/v1/tokens/admin", {"role": "admin"})["secret"])
    (tmp_path / "join-token").write_text(cluster.secret)

    hook = CONTAINER["lifecycle"]["preStop"]["exec"]["command"]
    variables = third.variables | {"MARTLET_URL": third.url}
    with subprocess.Popen(
        hook, env=variables | {"MARTLET_TOKEN_FILE": str(wrong)}, stderr=subprocess.PIPE, text=True
    ) as unchecked:
        said = subprocess.check_output(hook, env=variables, text=True, timeout=WAIT_SECONDS)
        assert "Secret martlet-join" in unchecked.communicate(timeout=WAIT_SECONDS)[1]
    assert unchecked.returncode == 77
    assert said == f"store {third.id} may be stopped\n"

    probe = CONTAINER["readinessProbe"]["httpGet"]["path"]
    assert "[+] serving ok" in third.send("GET", probe + "&verbose=true").text

    # Pod 0 loses its volume while no other pod runs.
    for pod in cluster.nodes:
        pod.kill()
    first.data.rename(tmp_path / "lost")
    first.service = second
    calls.write_text("")
    first.log.write_text("")
    first.launch()
    cluster.until(lambda: calls.read_text().count("healthcheck") >= 2, "a second look")
    assert "serve" not in calls.read_text()
    assert "kubectl exec martlet-0 -- touch" in first.log.read_text()
    cluster.start([second, third])
    cluster.admit([first])
    assert first.id == "4"
    assert first.get("/v1/stores")["cluster_id"] == identity
    assert first.send("GET", "/v1/raw/kv/a").body == b"1"
    for pod in cluster.nodes:
        pod.stop()
