"""The second store of a cluster knows what the first one was started with."""

from harness import Cluster

REMOVAL = [{"op": "remove_elements", "path": "/tags", "value": "a"}]


def test_it_takes_the_requests_of_this_release_and_keeps_the_replicas(tmp_path):
    with Cluster(2, replicas=3, folder=tmp_path) as cluster:
        second = cluster[1]
        cluster.succeed("PUT", "/v1/kv/post", {"tags": ["a", "b"]})
        cluster.until(lambda: second.send("PATCH", "/v1/kv/post", REMOVAL).status == 200, "a patch")
        assert second.get("/v1/kv/post") == {"tags": ["b"]}
        cluster.transfer_leader("1", second.id)
        assert second.get("/v1/settings")["replica_count"] == 3
