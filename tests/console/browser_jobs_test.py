"""A stopped export and an overdue backup, in the API, in `weir status` and on the page."""
import json
import pathlib
import re
import subprocess
import time

from incidents import IncidentCase
from support import TIMEOUT, wait_until


class Jobs(IncidentCase):
    def spawn(self, *arguments):
        process = self.enterContext(subprocess.Popen(self.command("weir", *map(str, arguments)),
                                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        return process

    def export(self, topic, folder, *arguments):
        return self.spawn("export", topic, "--to-dir", pathlib.Path(self.folder, folder), "--follow",
                          "--commit-interval", "1s", *arguments)

    def groups(self):
        return self.weir("group", "list").decode().split()

    def dismiss(self, finding):
        self.weir(*re.search(r"`weir (group delete \S+)`", finding["advice"])[1].split())

    def test_stopped_exports_and_an_overdue_backup(self):
        for topic in ("bad", "ev"):
            self.weir("topic", "create", topic)
            self.weir("produce", topic, stdin=b'{"n":1}\n')
        self.watch(self.start("weir", "serve", "--listen", "0", "--console", "0"))
        self.weir("export", "ev", "--to-dir", f"{self.folder}/once")
        failing = self.export("bad", "failing")
        killed, stopped = self.export("ev", "killed"), self.export("ev", "stopped")
        backups = self.spawn("backup", "--to", f"{self.folder}/backups", "--every", "1s")
        wait_until(lambda: time.sleep(0.3) or len(self.groups()) == 4)
        self.see_no_finding()

        began = int(1000 * time.time())
        self.weir("produce", "bad", stdin=b"not json\n")
        killed.kill()
        stopped.terminate()
        backups.kill()
        self.assertEqual(failing.wait(TIMEOUT), 1)
        failed = self.see_finding("exportFailed", f"export of bad to directory {self.folder}/failing",
                                  "partition 0, offset 1", "--on-error")
        self.assertTrue(began <= int(failed["since"]) <= 1000 * time.time(), failed)
        lag = json.loads(self.weir("group", "describe", failed["target"]["name"], "-o", "json"))
        self.assertEqual((lag["currentOffset"], lag["lag"]), (1, 1))
        retired = self.see_finding("exportStopped", f"export of ev to directory {self.folder}/stopped", "was stopped")
        self.see_finding("backupOverdue", f"backup to {self.folder}/backups", "The last backup", "weir backup")
        self.see_finding("exportStopped", f"export of ev to directory {self.folder}/killed", "no longer reports")

        self.export("bad", "failing", "--on-error", "skip")
        self.export("ev", "./killed/")
        self.dismiss(retired)
        self.weir("backup", "--to", f"{self.folder}/backups/")
        self.see_no_finding()
        self.assertEqual(len(self.groups()), 3)
