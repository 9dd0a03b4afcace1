#!/usr/bin/env python3
"""Misspelt fields with the generated Python client: client_spelling.py FOLDER URL"""
import pytest
from client_versioned import fails, kv, same
from martlet_client import models
from pydantic import BaseModel, ValidationError

write = {"key": "misspelt", "value": "", "if_verison": "1"}
for mistake in [
    lambda: models.Txn(compares=[]),
    lambda: models.Txn(then=[{"op": "put", **write}]),
    lambda: models.Txn.from_dict({"then": [{"op": "put", **write}]}),
    lambda: models.Txn.from_json('{"compares":[]}'),
    lambda: setattr(models.Txn(), "compares", []),
    lambda: kv.put_entry(write),
    lambda: kv.delete_entry(key="misspelt", if_verison="1"),
]:
    with pytest.raises(ValidationError, match="compares|if_verison"):
        mistake()
fails(404, "key_not_found", lambda: kv.get_entry(key="misspelt"))

for model in vars(models).values():
    if isinstance(model, type) and issubclass(model, BaseModel):
        with pytest.raises(ValidationError, match="extra_forbidden"):
            model(misspelt=1)

later = {"entries": [{"key": "a", "version": "1", "new": 1}], "version": "1", "new": 1}
same(models.KvPage.from_dict(later).entries[0].key, "a")
print("spelling")
