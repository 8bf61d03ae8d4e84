"""What `weir session` concludes from saved statuses. session_cases.py has running instances."""
import json
import pathlib

from mirror_cases import java_partition
from support import Case

FUTURE_MS = 4_000_000_000_000  # a status that stays current
HOME = java_partition("ann", 2)


def status(partitions, group="bots", **changes):
    rows = [{"topic": "chat", "partition": partition, "position": 0, "end": 0, "lag": 0, "unfinished": 0, "paused": ""}
            for partition in partitions]
    return {"group": group, "state": "running", "failure": None, "at": FUTURE_MS, "counts": {"deadLetters": 0},
            "signals": {"lanes": 0, "lanesRetrying": 0, "orderViolations": 0}, "partitions": rows, "stuck": [],
            "inputs": [{"topic": "chat", "partitions": 2}], "keySessions": True, **changes}


class SavedStatus(Case):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "chat", "--partitions", "2")

    def save(self, folder, content):
        path = pathlib.Path(self.data, "state", folder, "sessions.json")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(content))

    def unseen(self):
        """For each instance that is listed, the partitions of its group that are not seen."""
        rows = map(json.loads, self.weir("session", "list", "-o", "json").splitlines())
        return [[one["partition"] for one in row["unseenPartitions"]] for row in rows]

    def test_an_empty_list_is_explained(self):
        self.assertEqual(self.weir("session", "list"), b"")
        self.assertRegex(self.stderr, "no session group .* --http, or its group with --group")

    def test_processors_of_one_directory_add_up(self):
        self.save("bots", status([0]))
        self.assertEqual(self.unseen(), [[1]])
        self.save("bots/processor-1", status([1]))
        self.assertEqual(self.unseen(), [[], []])
        self.save("bots", status([0, 1]))
        self.save("bots/processor-1", status([1], at=0))
        self.assertEqual(self.unseen(), [[]])

    def test_an_old_or_closed_status_sees_nothing(self):
        for changes in ({"at": 0}, {"state": "closed"}):
            self.save("bots", status([0, 1], **changes))
            self.assertEqual(self.unseen(), [[0, 1]])

    def test_a_plain_group_is_shown_only_on_request(self):
        self.weir("produce", "chat", "--partition", "0", stdin=b"a\nb\nc\n")
        self.weir("consume", "chat", "--group", "readers", "--max-messages", "1")
        self.assertEqual(self.unseen(), [])
        self.assertRegex(self.weir("session", "list", "--group", "readers").decode(), r"(?m)^chat +0 +1 +3 +2 ")

    def test_show_needs_the_partition_of_the_session(self):
        self.save("bots", status([HOME]))
        self.weir("session", "show", "ann")
        self.save("bots", status([HOME], keySessions=False))
        self.assert_fails(3, f"chat-{1 - HOME}", arguments=("session", "show", "ann"))
        self.save("bots", status([1 - HOME]))
        self.assert_fails(3, f"chat-{HOME}", "--http", arguments=("session", "show", "ann"))

    def test_quarantined_sessions_and_waiting_partitions_are_listed(self):
        held = [{"topic": "chat", "partition": HOME, "session": session, "head": "e7", "records": 3}
                for session in ("ann", "bob")]
        waiting = [{"topic": "chat", "partition": 1 - HOME, "ageMs": 1500, "cause": "restoring"}]
        self.save("app/app-bots", status([HOME], "app-bots", quarantined=held, sessionsQuarantined=2, waiting=waiting))
        listed = self.weir("session", "list").decode()
        self.assertIn("Quarantined: 2", listed)
        self.assertRegex(listed, rf"(?m)^chat +{1 - HOME} +1.5 s +restoring$")
        self.assertNotIn("Not seen", listed)
        shown = self.weir("session", "show", "ann", "--group", "app-bots").decode()
        self.assertRegex(shown, rf"(?m)^ann +chat +{HOME} +quarantined +3 +e7$")
        self.assertNotIn("bob", shown)
