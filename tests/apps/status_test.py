"""`weir status`. tests/console/browser_incidents_test.py compares it with the console during incidents."""
import contextlib
import json
import subprocess

from console_support import ConsoleCase
from raw_client import RawClient
from support import TIMEOUT, wait_until


class Status(ConsoleCase):
    def status(self):
        """The exit code, and the findings that do not depend on the machine."""
        done = subprocess.run(self.command("weir", "status", "-o", "json"), capture_output=True, timeout=TIMEOUT,
                              check=False)
        found = json.loads(done.stdout)
        self.assertIn("hotPartition", found["uncheckedKinds"])
        return done.returncode, [(one["kind"], one["object"]) for one in found["findings"] if one["kind"] != "diskLow"]

    def fill(self):
        self.weir("topic", "create", "t")
        self.weir("produce", "t", stdin=b"x\n" * 5000)
        self.weir("group", "reset", "g", "--topic", "t", "--to-earliest", "--execute")

    def test_the_exit_code_follows_the_severity(self):
        self.assert_fails(3, self.data, arguments=("status",))
        self.fill()
        self.assert_fails(2, "--fail-on", arguments=("status", "--fail-on", "notice"))
        self.assertEqual(self.status(), (1, [("groupStopped", "group g")]))
        self.assertIn(b"warning: group g (groupStopped)\n  Group g has no members and 5000 unread records.\n  Next: ",
                      self.weir("status", "--fail-on", "critical"))
        self.weir("group", "reset", "g", "--topic", "t", "--to-latest", "--execute")
        self.assertEqual(self.status()[1], [])

    def test_a_consumer_that_commits_without_being_a_member_is_not_stopped(self):
        self.fill()
        server = self.start("weir", "serve", "--listen", "127.0.0.1:0", "--console", "0")
        client = self.enterContext(contextlib.closing(RawClient(server.find(r"listening on (\S+)\n"))))
        with subprocess.Popen(self.command("weir", "status", "-o", "json"), stdout=subprocess.PIPE) as status:
            for offset in range(1, 4000):
                client.commit(offset)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    status.wait(0.1)
                    break
            self.assertNotIn("groupStopped", [one["kind"] for one in json.load(status.stdout)["findings"]])
        wait_until(lambda: server.get("groups/g")["lag"] not in (None, "0", "5000"))
