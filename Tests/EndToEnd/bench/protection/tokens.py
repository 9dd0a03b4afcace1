# Compares a node that has 10,000 tokens with one that has none.
#
#   make bench PARTS=tokens
#
# The token of the load has a right to the prefix of its raw keys.
import json
from concurrent.futures import ThreadPoolExecutor

import bench
import peers
import results

TOKENS = 10_000


def require_tokens(node):
    def create(name, terms, headers):
        body = json.dumps(terms).encode()
        answer = node.call("PUT", f"/v1/tokens/{name}", body, peers.JSON | headers)
        return {"Authorization": f"Bearer {json.loads(answer)['secret']}"}

    def create_for(prefix):
        rights = [{"space": "raw", "prefix": prefix, "read": True, "write": True}]
        return create(prefix, {"rights": rights}, admin)

    admin = create("admin", {"role": "admin"}, {})
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(create_for, (f"other{number}" for number in range(TOKENS - 2))))
    headers = create_for("k")
    for request in node.requests.values():
        request.headers = headers


def main():
    with bench.running(peers.Martlet) as guarded, bench.running(peers.Martlet, 1) as plain:
        nodes = {f"{TOKENS:,} tokens": guarded, "no tokens": plain}
        for node in nodes.values():
            node.fill()
        require_tokens(guarded)
        rows = [results.compare(op.upper(), bench.over_h1(op), nodes) for op in ("get", "put")]
    results.save("tokens", ["requests/s", *nodes, "ratio"], rows)


if __name__ == "__main__":
    main()
