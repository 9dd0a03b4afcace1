#!/usr/bin/env python3
"""Do nodes of an earlier and of this program work together? check_mixed.py EARLIER PROGRAM

EARLIER is the first released program, which knows neither touch nor increment. Three nodes on
loopback, one of them EARLIER; both commands go through each gateway while each kind leads, and
other writes go on beside them. Exits 0 if what an outdated leader does not know is refused with its
name, and no other request notices."""
import http.client, json, os, signal, socket, subprocess, sys, tempfile, threading, time


class Node:
    def __init__(self, store, program, folder):
        with socket.socket() as held:
            held.bind(("127.0.0.1", 0))
            self.port = held.getsockname()[1]
        self.store, self.program, self.folder, self.process = store, program, folder, None
        self.url = f"http://127.0.0.1:{self.port}"

    def start(self, *flags):
        with open(f"{self.folder}/{self.store}.log", "a") as log:
            self.process = subprocess.Popen(
                [self.program, "serve", "--data-dir", f"{self.folder}/{self.store}", "--listen",
                 f"127.0.0.1:{self.port}", *flags], stdout=log, stderr=log, env={})
        self.wait(lambda: self.ask("GET", "/readyz")[0] == 200, "to be ready")

    def end(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(30) == 0

    def wait(self, condition, what, seconds=30):
        end = time.monotonic() + seconds
        while True:
            try:
                if condition():
                    return
            except (OSError, http.client.HTTPException):
                pass
            assert time.monotonic() < end, f"node {self.store} was {what} and is not"
            time.sleep(0.02)

    def ask(self, method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=20)
        try:
            text = None if body is None else json.dumps(body)
            connection.request(method, path, text, {"Content-Type": "application/json"})
            answer = connection.getresponse()
            text = answer.read()
            kind = answer.getheader("Content-Type") or ""
            return answer.status, json.loads(text) if "json" in kind else text.decode()
        finally:
            connection.close()

    def lead(self, nodes):
        """Until every node knows it. Only the store that leads hands over; the others say so."""
        def leads(other):
            return other.ask("GET", "/v1/regions/1")[1].get("leader_store_id") == str(self.store)
        def takes():
            if leads(self):
                return True
            for node in nodes:
                node.ask("POST", "/v1/regions/1/transfer-leader", {"store_id": str(self.store)})
            return False
        self.wait(takes, "to lead")
        for node in nodes:
            node.wait(lambda: leads(node), f"to learn that store {self.store} leads")

    def lost(self):
        """Connections to other stores that broke."""
        lines = self.ask("GET", "/metrics")[1].splitlines()
        name = 'martlet_peer_connection_events_total{event="lost"} '
        return sum(float(line[len(name):]) for line in lines if line.startswith(name))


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
                status, answer = node.ask("PUT", f"/v1/raw/kv/load/{self.count}", "x")
            except ConnectionRefusedError:
                continue  # it is being upgraded, and has heard nothing
            if status == 200:
                self.count += 1
            elif answer["retry"] != "same_request":
                self.failure = f"through store {node.store}: {status} {answer}"


def expect(answer, status, *words):
    text = json.dumps(answer[1])
    assert answer[0] == status and all(word in text for word in words), (answer, status, words)


def touch_and_increment(node):
    expect(node.ask("PUT", "/v1/raw/entry", {"key": "lock", "value": "me"}), 200)
    touched = node.ask("POST", "/v1/raw/touch", {"key": "lock", "ttl_seconds": 600})
    return touched, node.ask("POST", "/v1/raw/increment", {"key": "n"})


def check(earlier, program, folder):
    nodes = [Node(1, earlier, folder), Node(2, program, folder), Node(3, program, folder)]
    try:
        for node in nodes:
            node.start(*[] if node is nodes[0] else ["--join", nodes[0].url])
        def voters():
            replicas = nodes[0].ask("GET", "/v1/regions/1")[1]["replicas"]
            return sum(replica["role"] != "learner" for replica in replicas)
        nodes[0].wait(lambda: voters() == 3, "to have two others that vote")
        load = Load(nodes)
        load.start()
        lost = [node.lost() for node in nodes]

        nodes[0].lead(nodes)
        for answer in touch_and_increment(nodes[0]):
            expect(answer, 404, "route_not_found")
        for node in nodes[1:]:
            for answer in touch_and_increment(node):
                expect(answer, 503, "store_outdated", "Store 1 ")
            batch = {"ops": [
                {"op": "put", "key": "b", "value": "1"}, {"op": "increment", "key": "n"},
                {"op": "get", "key": "b"}]}
            status, answer = node.ask("POST", "/v1/raw/batch", batch)
            oks = [result["ok"] for result in answer["results"]]
            assert (status, oks) == (200, [True, False, True]), answer

        sums = 0
        for leader in nodes[1:]:
            leader.lead(nodes)
            for answer in touch_and_increment(nodes[0]):
                expect(answer, 404, "route_not_found")
            for node in nodes[1:]:
                sums += 1
                touched, incremented = touch_and_increment(node)
                expect(touched, 200, "expires_at")
                expect(incremented, 200, f'"value": "{sums}"')
            expect(nodes[0].ask("GET", "/v1/raw/entry?key=n&replica=any"), 200, f'"{sums}"')
        assert [node.lost() for node in nodes] == lost, "a connection between stores broke"

        nodes[0].end()
        nodes[0].program = program
        nodes[0].start()
        nodes[0].lead(nodes)
        for node in nodes:
            sums += 1
            touched, incremented = touch_and_increment(node)
            expect(touched, 200, "expires_at")
            expect(incremented, 200, f'"value": "{sums}"')
        load.isOver.set()
        load.join()
        assert not load.failure, load.failure
        print(f"both commands work wherever the leader knows them; {load.count} writes beside")
    finally:
        for node in nodes:
            if node.process:
                node.process.kill()
                node.process.wait()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        check(os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), folder)
