"""The largest replies between stores, which threads encode and decode."""

import string

from harness import MIB


def test_every_node_returns_a_whole_run_of_the_largest_values(new_cluster):
    cluster, keys = new_cluster(3), string.ascii_lowercase[:8]
    for key in keys:
        cluster.succeed("PUT", f"/v1/kv/{key}", key.encode() * 4 * MIB)
    gets = {"ops": [{"op": "get", "key": key} for key in keys]}
    for node in cluster:
        body = node.send("POST", "/v1/batch", gets).body
        places = [body.find(b'"%s"' % (key.encode() * 4 * MIB)) for key in keys]
        assert places[0] > 0 and places == sorted(places)
