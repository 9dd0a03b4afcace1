"""The examples of docs/applications/watch.md, as a reader types them."""

from harness.pages import check_console


def test_the_page_shows_what_happens(programs):
    check_console("applications/watch.md", programs)
