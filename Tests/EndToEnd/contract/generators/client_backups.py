#!/usr/bin/env python3
"""Takes and restores backups with the generated client: client_backups.py FOLDER URL"""

import json

from client_versioned import client, fails, kv, same
from martlet_client import BackupsApi

backups = BackupsApi(client)

kv.put_value("saved/a", b"\xff")
kv.put_value("saved/b", b"one")
full = bytes(backups.take_backup(prefix="saved/"))
cursor = backups.list_backup_changes().cursor
kv.put_value("saved/b", b"two")
commits = backups.list_backup_changes(after=cursor).commits
same([each.value for commit in commits for each in commit.changes if each.key == "saved/b"],
     ["two"])
since = json.loads(full.splitlines()[0])["version"]
later = bytes(backups.take_backup(prefix="saved/", since=since))

same(backups.restore_backup(full, dry_run=True).restored, 1)
fails(409, "range_not_empty", backups.restore_backup, full)
fails(409, "backup_chain", backups.restore_backup, later)
fails(400, "backup_invalid", backups.restore_backup, full[:20])

restore_id = backups.restore_backup(full, replace=True, more=True).restore_id
same([(each.restore_id, each.state) for each in backups.list_restores().restores],
     [(restore_id, "waiting")])
same(backups.abandon_restore(restore_id).start, "saved/")
fails(404, "restore_not_found", backups.abandon_restore, restore_id)
same(kv.get_value("saved/b"), b"one")

backups.restore_backup(full, replace=True, more=True)
version = backups.restore_backup(later).version
same((kv.get_value("saved/a", at=version), kv.get_value("saved/b")), (b"\xff", b"two"))
print("backups")
