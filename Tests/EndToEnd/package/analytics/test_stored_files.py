"""Other programs read a stored value by its URL."""

import io

import polars as pl
import pytest
from harness import Client, free_port, until


def test_polars_reads_parquet_in_ranges_and_csv(node):
    frame, file = pl.DataFrame({"n": range(50_000)}), io.BytesIO()
    frame.write_parquet(file, row_group_size=10_000)
    node.succeed("PUT", "/v1/kv/sales.parquet", file.getvalue())
    node.succeed("PUT", "/v1/kv/sales.csv", frame.write_csv())
    sales = pl.scan_parquet(f"{node.url}/v1/kv/sales.parquet?type=bytes")
    assert sales.filter(pl.col("n") >= 45_000).collect().equals(frame.tail(5_000))
    assert 'code="206"' in node.send("GET", "/metrics").text
    assert pl.read_csv(f"{node.url}/v1/kv/sales.csv?type=csv").equals(frame)


@pytest.mark.long
def test_prometheus_discovers_its_targets(node, programs):
    group = {"targets": [node.url.removeprefix("http://")], "labels": {"team": "shop"}}
    node.succeed("PUT", "/v1/kv/targets", [group])
    discovery = f'http_sd_configs: [{{url: "{node.url}/v1/kv/targets?type=json"}}]'
    (programs.folder / "p.yml").write_text(f"scrape_configs: [{{job_name: found, {discovery}}}]")
    address = f"127.0.0.1:{free_port()}"
    options = ["--config.file=p.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={address}"]
    server = programs.start("prometheus", *options)
    server.await_that(lambda: "ready to receive" in server.messages, "ready Prometheus")
    with Client(f"http://{address}") as client:
        until(lambda: '"team":"shop"' in client.send("GET", "/api/v1/targets").text, "the target")
