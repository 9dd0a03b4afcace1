"""A data directory that was copied, put back or moved, and nodes with new addresses."""

import shutil

import pytest
from harness import WAIT_SECONDS, free_port


def refusal_of(node):
    node.launch()
    process, node.process = node.process, None
    try:
        assert process.wait(WAIT_SECONDS) == 65
    finally:
        process.kill()
    return node.log.read_text().splitlines()[-1]


def replace_by_copy(node):
    old = node.data.rename(node.folder / "old")
    shutil.copytree(old, node.data)
    shutil.rmtree(old)


def readdress(node):
    node.port = free_port()
    node.url = f"http://127.0.0.1:{node.port}"


def test_a_copy_stops_and_leaves_no_trace(cluster):
    original, copy = cluster[2], cluster.new_node()
    original.stop()
    shutil.copytree(original.data, copy.data)
    cluster.start([original])
    # Without the original's connections, only what the others have stored can show the copy.
    for node in cluster[:3]:
        node.stop()
    cluster.start(cluster[:2])
    for _ in range(2):
        assert "it is a copy, or was put back" in refusal_of(copy)
    for node in cluster[:2]:
        assert copy.url not in node.send("GET", "/v1/stores").text
    cluster.start([original])


def test_an_earlier_state_gives_no_majority_to_a_store_that_is_behind(cluster):
    witness, behind, returned = cluster
    witness.succeed("PUT", "/v1/raw/kv/a", b"old")
    behind.stop()
    returned.stop()
    shutil.copytree(returned.data, returned.folder / "snapshot")
    cluster.start([returned])
    witness.succeed("PUT", "/v1/raw/kv/a", b"acknowledged")
    returned.kill()
    witness.stop()
    shutil.rmtree(returned.data)
    (returned.folder / "snapshot").rename(returned.data)

    behind.start()
    returned.start()
    cluster.until(lambda: "data_moved" in returned.log.read_text(), "the warning")
    for node in (behind, returned):
        assert node.send("GET", "/v1/raw/kv/a").status == 503
    returned.kill()
    cluster.start([witness])
    assert "was put back to an earlier state" in refusal_of(returned)
    cluster.until(lambda: behind.send("GET", "/v1/raw/kv/a").body == b"acknowledged", "the value")


def test_a_moved_directory_needs_all_stores_or_a_confirmation(cluster):
    _, absent, moved = cluster
    absent.stop()
    moved.stop()
    replace_by_copy(moved)
    moved.start()
    advice = f"touch {moved.data}/MOVED"
    cluster.until(lambda: advice in moved.send("GET", "/readyz").text, "the advice")
    moved.stop()
    (moved.data / "MOVED").touch()
    cluster.start([moved])
    assert not (moved.data / "MOVED").exists()


def test_a_moved_directory_stops_waiting_for_a_store_that_is_removed(new_cluster):
    cluster = new_cluster(5)
    *_, lost, moved = cluster
    cluster.command("transfer-leader", cluster[0].id)
    lost.kill()
    moved.kill()
    replace_by_copy(moved)
    moved.start()
    advice = f"stores --remove {lost.id}"
    cluster.until(lambda: advice in moved.send("GET", "/readyz").text, "the advice")
    cluster.command(*advice.split())
    cluster.admit([moved])


@pytest.mark.parametrize("is_copied", [False, True])
def test_stores_with_tokens_find_each_other_at_new_addresses(new_cluster, is_copied):
    cluster = new_cluster(4, replicas=3, tokens=True)
    cluster.succeed("PUT", "/v1/kv/a", b"1")
    for node in cluster:
        node.kill()
        readdress(node)
        node.options = list(cluster.options)
        if is_copied:
            replace_by_copy(node)
    for node in cluster[:3]:
        node.options += ["--join", cluster[3].url]
    cluster.start(cluster.nodes)
    cluster.until(lambda: cluster[0].send("GET", "/v1/kv/a").body == b"1", "the value")
