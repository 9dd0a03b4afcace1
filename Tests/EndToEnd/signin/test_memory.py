"""The memory of a node does not grow with the number of subjects. SUBJECTS sets that number."""

import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from admin import Admin, right
from lockstep import send_groups

SUBJECTS = int(os.environ.get("SUBJECTS", "100000"))
STEPS, CLIENTS, GROUP = 10, 2, 50
# The tables of the only core are full after these steps.
STEPS_TO_FILL = 6
# 50 bytes for each later subject, which is less than any entry of a table.
GROWTH_BYTES_MAX = 2 << 20


@pytest.mark.long
def test_memory_stops_growing(start, issuer):
    node = start("--cores", "1")
    admin = Admin(node)
    node.secret = admin.secret
    # With a rate, each subject also gets a meter.
    rights = right("kv", "users/{sub}/"), right("kv", "news", "r")
    admin.create("users", *rights, jwt=issuer.rule(), requests_per_second=100)
    admin.send("PUT /v1/kv/news", "!")

    def request(number):
        # Signing and verifying together cost least with this algorithm.
        jwt = issuer.sign(f"user-{number:031}", alg="ES256", expires_in=3600)
        return "GET", "/v1/kv/news", "", {"authorization": f"Bearer {jwt}"}

    def visit(numbers):
        firsts = range(0, len(numbers), GROUP)
        groups = ([request(each) for each in numbers[first : first + GROUP]] for first in firsts)
        assert send_groups(node, groups) == b"!" * len(numbers)

    sizes = []
    with ThreadPoolExecutor(CLIENTS) as pool:
        for step in range(STEPS):
            numbers = range(step, SUBJECTS, STEPS)
            list(pool.map(visit, [numbers[first::CLIENTS] for first in range(CLIENTS)]))
            sizes.append(node.metric("process_resident_memory_bytes"))
    print("MiB:", *(f"{size / (1 << 20):.1f}" for size in sizes))
    assert node.metric("martlet_jwt_verifications_total") == SUBJECTS
    assert max(sizes) - max(sizes[:STEPS_TO_FILL]) <= GROWTH_BYTES_MAX
