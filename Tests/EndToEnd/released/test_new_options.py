"""The options that commands have gained since level 10, 07664069, work with its nodes."""

import os

import pytest
from harness import SMALL, Node

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("earlier"), *SMALL, program=EARLIER) as started:
        yield started


def test_a_merge_sets_members_that_resemble_a_step(shell):
    shell("""martlet kv put job '{"a":1}'
        martlet kv patch job '{"op":"remove","path":"/a"}' --merge""")
    assert shell("martlet kv get job").text == '{"a":1,"op":"remove","path":"/a"}'


def test_row_names_become_a_column(shell, tmp_path):
    (tmp_path / "f").write_text("mpg,gears\nFiat,32.4,4\nVolvo,21.4,4\n")
    shell("martlet kv import f --prefix cars/ --row-numbers --row-names --types")
    row = shell("martlet kv get cars/0000000002").text
    assert row == '{"column_1":"Volvo","mpg":21.4,"gears":4}'


def test_a_token_file_without_effect_is_named(shell):
    done = shell("echo secret > token; martlet status --token-file token")
    assert "the token file has no effect" in done.messages
