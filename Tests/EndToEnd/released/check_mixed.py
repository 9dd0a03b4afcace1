#!/usr/bin/env python3
"""Do nodes of an earlier and of this program work together? check_mixed.py EARLIER

EARLIER is the first released program, which knows neither touch nor increment. Three nodes on
loopback, one of them EARLIER; both commands go through each gateway while each kind leads, and
other writes go on beside them. Exits 0 if what an outdated leader does not know is refused with its
name, and no other request notices."""
import json, os, sys, threading
from harness import CORES, PROGRAM, Cluster


def ask(node, method, path, body=None):
    """The status, and the JSON or the text of the response."""
    answer = node.send(method, path, json.dumps(body) if isinstance(body, str) else body)
    is_json = "json" in answer.headers.get("Content-Type", "")
    return answer.status, answer.json() if is_json else answer.text


def lead(cluster, leader):
    """Until every node knows it."""
    cluster.transfer_leader("1", leader.id)
    for node in cluster:
        cluster.until(lambda: node.get("/v1/regions/1").get("leader_store_id") == leader.id,
                      f"{node} learns that store {leader.id} leads")


def replace(cluster, node, program):
    node.stop()
    node.program = program
    cluster.start([node])


def lost_connections(cluster):
    name = "martlet_peer_connection_events_total"
    return [node.metric(name, 'event="lost"', is_optional=True) for node in cluster]


class Load(threading.Thread):
    """Writes through each node; a refusal that says so is sent again."""
    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.nodes, self.isOver, self.count, self.failure = nodes, threading.Event(), 0, None

    def run(self):
        turn = 0
        while not self.isOver.is_set() and not self.failure:
            turn += 1
            node = self.nodes[turn % len(self.nodes)]
            try:
                status, answer = ask(node, "PUT", f"/v1/raw/kv/load/{self.count}", "x")
            except ConnectionRefusedError:
                continue  # it is being upgraded, and has heard nothing
            if status == 200:
                self.count += 1
            elif answer["retry"] != "same_request":
                self.failure = f"through store {node.id}: {status} {answer}"


def expect(answer, status, *words):
    text = json.dumps(answer[1])
    assert answer[0] == status and all(word in text for word in words), (answer, status, words)


def touch_and_increment(node):
    expect(ask(node, "PUT", "/v1/raw/entry", {"key": "lock", "value": "me"}), 200)
    touched = ask(node, "POST", "/v1/raw/touch", {"key": "lock", "ttl_seconds": 600})
    return touched, ask(node, "POST", "/v1/raw/increment", {"key": "n"})


def check(earlier, cluster):
    for cluster.program in earlier, PROGRAM, PROGRAM:
        cluster.add(1)
    cluster.wait_until_settled()
    nodes = cluster.nodes
    load = Load(nodes)
    load.start()
    lost = lost_connections(cluster)

    lead(cluster, nodes[0])
    for answer in touch_and_increment(nodes[0]):
        expect(answer, 404, "route_not_found")
    for node in nodes[1:]:
        for answer in touch_and_increment(node):
            expect(answer, 503, "store_outdated", "Store 1 ")
        batch = {"ops": [
            {"op": "put", "key": "b", "value": "1"}, {"op": "increment", "key": "n"},
            {"op": "get", "key": "b"}]}
        status, answer = ask(node, "POST", "/v1/raw/batch", batch)
        oks = [result["ok"] for result in answer["results"]]
        assert (status, oks) == (200, [True, False, True]), answer

    sums = 0
    for leader in nodes[1:]:
        lead(cluster, leader)
        for answer in touch_and_increment(nodes[0]):
            expect(answer, 404, "route_not_found")
        for node in nodes[1:]:
            sums += 1
            touched, incremented = touch_and_increment(node)
            expect(touched, 200, "expires_at")
            expect(incremented, 200, f'"value": "{sums}"')
        expect(ask(nodes[0], "GET", "/v1/raw/entry?key=n&replica=any"), 200, f'"{sums}"')
    assert lost_connections(cluster) == lost, "a connection between stores broke"

    replace(cluster, nodes[0], PROGRAM)
    lead(cluster, nodes[0])
    for node in nodes:
        sums += 1
        touched, incremented = touch_and_increment(node)
        expect(touched, 200, "expires_at")
        expect(incremented, 200, f'"value": "{sums}"')
    load.isOver.set()
    load.join()
    assert not load.failure, load.failure
    print(f"both commands work wherever the leader knows them; {load.count} writes beside")


if __name__ == "__main__":
    with Cluster(options=CORES) as cluster:
        check(os.path.abspath(sys.argv[1]), cluster)
