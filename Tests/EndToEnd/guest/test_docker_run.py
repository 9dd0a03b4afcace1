"""The image of `make docker`, started as the README and the manual show."""

import re
from signal import Signals

import pytest
from harness import MIB
from harness.pages import blocks, first_block

from guest.docker_engine import Engine, manual_command

pytestmark = pytest.mark.long

MANUAL = "setup/install.md#docker"
TOKEN_VOLUME = "-v martlet-data:/data:ro"
# Without the manual's limits, a node here would run two event loops, and its store take over 1 GiB.
MACHINE = {"cores": 3, "memory_mib": 6144}


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    with Engine(tmp_path_factory.mktemp("engine"), **MACHINE) as guest:
        yield guest


@pytest.fixture(scope="module")
def container(engine):
    """The name of the manual's node."""
    engine.run(first_block(MANUAL))
    engine.await_health("martlet")
    return "martlet"


def ask(engine, path):
    """The body of a response of the manual's node, with the token that the manual has saved."""
    return engine.until(f'curl -fsS -u ":$(cat admin.token)" http://127.0.0.1:7171{path}')


def test_a_build_gets_no_data_and_no_secret_of_a_checkout(engine):
    sources = ["Package.swift", "Sources/a/b.swift", "docker/postgres/attach.sh"]
    others = [".build/a", ".git/a", "martlet-data/a", "n1/a", "admin.token", "docker/a.token"]
    engine.run(f"""
        for file in {" ".join(sources + others)}; do install -D /dev/null context/$file; done
        cp /payload/dockerignore context/.dockerignore
        printf 'FROM debian:bookworm-slim\\nCOPY . /src\\n' >context/docker/Dockerfile
        cd context
        docker build -f docker/Dockerfile -t context .
    """)
    listing = engine.run("docker run --rm --network none context find /src -type f -printf '%P '")
    assert sorted(listing.split()) == sources


def test_the_volume_of_the_readme_outlives_its_container(engine):
    (block,) = (each for each in blocks("../README.md", "sh") if "docker run" in each)
    # The node of the manual has this port and this volume too.
    command = block.splitlines()[-1].replace(":7171:", ":7181:").replace("martlet-data", "readme")
    command = command.replace("docker run", "docker run -d --name readme")
    engine.run(command)
    engine.put("a", "kept", port=7181)
    engine.run("docker stop --time 60 readme")
    engine.until("! docker container inspect readme")
    engine.run(command)
    assert engine.get("/v1/kv/a", port=7181) == "kept"
    engine.run("docker rm --force readme")


def test_a_folder_of_a_user_holds_the_data_of_a_node_with_more_options(engine):
    options = manual_command("$PWD/data")
    engine.run(f"""
        useradd --create-home --uid 1500 --groups docker ann
        runuser --login ann --command 'mkdir data
            docker run -d --name folder -p 127.0.0.1:7182:7171 {options} martlet \\
                --allow-host db --open'
    """)
    engine.put("a", "1", port=7182)
    assert engine.run("curl -fsS -H 'Host: db' http://127.0.0.1:7182/v1/kv/a") == "1"
    engine.run("docker stop --time 60 folder")
    assert engine.inspect("folder", "{{.State.ExitCode}}") == "0"
    assert engine.run("find ~ann/data -type f -printf '%u\\n' | sort -u") == "ann\n"


def test_a_folder_of_another_owner_is_refused(engine):
    said = engine.run('mkdir foreign; docker run --rm -v "$PWD/foreign:/data" martlet', status=77)
    assert "data_unwritable" in said


def test_the_node_sees_both_limits(engine, container):
    metrics = ask(engine, "/metrics")
    assert len(re.findall(r"(?m)^martlet_loop_cpu_seconds_total\{", metrics)) == 1
    (bound,) = re.findall(r"(?m)^martlet_engine_memory_bound_bytes (\S+)", metrics)
    assert float(bound) < 1024 * MIB


def test_another_container_reaches_the_node_by_its_name(engine, container):
    put = f"docker run --rm --network shop martlet kv put a 0 --url http://{container}:7171"
    assert "unauthenticated" in engine.run(put, status=77)
    engine.run(f"{put} --token-file /data/admin.token".replace("--rm", f"--rm {TOKEN_VOLUME}"))
    assert ask(engine, "/v1/kv/a") == "0"
    engine.run(manual_command("kv put"))
    assert ask(engine, "/v1/kv/a") == "1"


@pytest.mark.parametrize("signal", ["SIGINT", "SIGTERM"])
def test_a_command_ends_on_a_signal(engine, container, signal):
    watch = f"kv watch --url http://{container}:7171"
    token = f"{TOKEN_VOLUME} -e MARTLET_TOKEN_FILE=/data/admin.token"
    engine.run(f"docker run -d --name {signal} --network shop {token} martlet {watch}")
    put = f"martlet kv put watched {signal} --token-file admin.token"
    engine.until(f"{put}; docker logs {signal} | grep watched")
    status = engine.run(f"docker kill --signal {signal} {signal}; timeout 30 docker wait {signal}")
    assert int(status.split()[-1]) == 128 + Signals[signal]


def test_the_node_returns_after_a_reboot(engine, container):
    engine.run("martlet kv put boot kept --token-file admin.token")
    engine.reboot()
    assert ask(engine, "/v1/kv/boot") == "kept"
