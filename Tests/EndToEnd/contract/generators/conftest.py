"""The generated clients, which the tests of this folder share."""

import functools

import pytest
from generated import generate


@pytest.fixture(scope="session")
def generated(tmp_path_factory):
    """A function that returns the folder of a language's client, which it generates once."""

    @functools.cache
    def client_in(language):
        client = tmp_path_factory.mktemp(language) / "client"
        generate(language, client)
        return client

    return client_in
