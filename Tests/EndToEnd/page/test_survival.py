"""The overview and the verdict show what the cluster would survive."""

from harness import until

# The machine's disk may really be slow or nearly full, which the verdict would name first.
VERDICT = """
    return (async () => {
        const monitor = new (await import("./monitor.js")).Monitor();
        await monitor.poll();
        [monitor.cluster.isDiskSlow, monitor.cluster.status.store] = [false, {}];
        return `${monitor.verdict.level}: ${monitor.verdict.text}`;
    })();
"""


def test_missing_protections_are_shown(page, new_cluster, tmp_path):
    def await_warning(text):
        until(lambda: page.run(VERDICT).startswith(f"warning: {text}"), text)

    key = tmp_path / "master.key"
    key.touch(0o600)
    key.write_text("5a" * 32)
    cluster = new_cluster(0)
    (node,) = cluster.add(1, "--label", "zone=a", "--label", "host=h")
    page.open(f"{node.url}/ui/")
    page.wait("#survival", "Zone a (store 1)Writes stop.Host a/h (store 1)Writes stop.All nodes")
    page.wait("#survival", "No archive has reported.")
    cluster.add(1, "--encryption-key-file", key)
    await_warning("Store 1 is not encrypted")
    page.wait("#survival", "Not encrypted: store 1.")

    hours_ago = int(node.get("/v1/backup/changes")["version"]) - (7_200_000 << 18)
    node.get(f"/v1/backup/changes?stored={hours_ago}")
    page.wait("#survival", "The archive restores the state of 2 h")
    await_warning("The archive is behind")

    node.succeed("PUT", "/v1/entry", {"key": "s/a", "value": "v" * 1000})
    node.succeed("PUT", "/v1/quotas/shop", {"space": "kv", "prefix": "s/", "bytes": 1})
    await_warning("A quota refuses new values")
