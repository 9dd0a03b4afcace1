"""A store returns under its name with a new address, as a pod of Kubernetes does."""

import socket

from harness import Cluster
from harness.namespaces import own_network


def failures(node):
    return node.metric("martlet_peer_connection_events_total", 'event="failed"')


def test_an_old_address_that_is_silent_gets_no_time_of_the_lookup(tmp_path):
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.2 pod.test\n")
    with own_network(hosts), Cluster(2, folder=tmp_path) as cluster:
        pod = cluster.new_node()
        pod.options += ["--advertise", f"http://pod.test:{pod.port}"]
        pod.options += ["--listen", f"127.0.0.2:{pod.port}"]
        cluster.start([pod])
        cluster.wait_until_settled(copies=3)
        pod.stop()
        old = ("127.0.0.2", pod.port)
        # A listener with a full queue drops further connections silently.
        with socket.create_server(old, backlog=0), socket.socket() as filler:
            filler.setblocking(False)
            filler.connect_ex(old)
            leader = cluster.until(cluster.leader, "a leader")
            cluster.until(lambda: "within" in leader.log.read_text(), "the first timeout")
            before = failures(leader)
            cluster.until(lambda: failures(leader) > before, "an attempt with time for the lookup")
            assert "17 s" not in leader.log.read_text()

            hosts.write_text("127.0.0.3 pod.test\n")
            pod.options[-1] = f"127.0.0.3:{pod.port}"
            cluster.start([pod])
            cluster.wait_until_settled(copies=3)
