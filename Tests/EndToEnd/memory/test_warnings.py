"""The start and `doctor` tell the truth about a limit of memory."""

import subprocess

from control_groups import limited
from harness import MIB, PROGRAM, clean_environment


def doctor(folder, mebibytes, *options):
    place = ["--data-dir", folder, "--listen", "127.0.0.1:0"]
    with limited(mebibytes) as words:
        command = [*words, PROGRAM, "doctor", *place, *options]
        done = subprocess.run(command, env=clean_environment(), capture_output=True, text=True)
    return done.stdout + done.stderr


def test_below_the_least_both_warn_with_that_figure(start_limited, tmp_path):
    for text in start_limited(256).log.read_text(), doctor(tmp_path / "new", 256):
        assert "memory_too_small" in text and "needs 512 MiB" in text and "--memory 512m" in text


def test_too_many_event_loops_get_another_advice(tmp_path):
    text = doctor(tmp_path, 512, "--cores", "3")
    assert "3 event loops needs 1 GiB" in text and "--cores 1" in text


def test_the_least_is_enough_for_the_limits_that_the_node_reports(start_limited, tmp_path):
    node = start_limited(512)
    assert "memory_too_small" not in node.log.read_text() + doctor(tmp_path / "new", 512)
    limits = node.get("/v1/limits")
    bound = node.get("/v1/status")["store"]["memory_bound_bytes"]
    assert limits["open_txn_bytes"] < limits["open_txn_bytes_per_node"] < bound
    assert bound + limits["unsent_response_bytes"] < 512 * MIB
