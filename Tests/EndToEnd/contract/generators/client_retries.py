#!/usr/bin/env python3
"""Lost responses with the generated Python client: client_retries.py FOLDER URL"""
import sys
from types import SimpleNamespace

import pytest
from client_versioned import same
from harness.proxy import Proxy, problem
from martlet_client import ApiClient, ApiException, Configuration, KVApi
from urllib3 import Retry
from urllib3.exceptions import ProtocolError

proxy = Proxy(SimpleNamespace(url=sys.argv[2]))
proxy.is_write = lambda _: True
eager = Retry(5, allowed_methods=None, status_forcelist=[504])
for key, retries in {"default": None, "number": 5, "eager": eager}.items():
    kv = KVApi(ApiClient(Configuration(host=proxy.url, retries=retries)))
    proxy.steps = ["lose", None, "lose"]
    written = kv.put_value(key, b"1", if_none_match="*", idempotency_key=key)
    same((kv.get_entry(key=key).version, proxy.steps), (written.version, []))
    proxy.steps = ["lose", problem(504, "outcome_unknown")]
    pytest.raises(ProtocolError, kv.put_value, key, b"2")
    same(pytest.raises(ApiException, kv.put_value, key, b"3").value.status, 504)
    same(kv.get_value(key), b"2")
