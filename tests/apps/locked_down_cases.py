"""Applications whose user has only the permissions in the manual's table.

A subclass sets `bootstrap`, where clients may do everything, and defines login().
"""
import contextlib
import json
import os
import pathlib
import struct
import uuid

from raw_client import Response, connect, string
from support import BIN, Case

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/kafka.md"
# The codes of Kafka's protocol.
TOPIC, GROUP, TRANSACTIONAL_ID = 2, 3, 5
LITERAL, PREFIXED = 3, 4
OPERATIONS = {"All": 2, "Read": 3, "Write": 4, "Create": 5, "Delete": 6, "Alter": 7, "Describe": 8,
              "DescribeConfigs": 10, "AlterConfigs": 11}


def manual_rules(application, source, output):
    """(resource type, name, pattern type, operation) for the rows that every application needs."""
    resources = {"Input topics": (TOPIC, source, LITERAL), "Output topics": (TOPIC, output, LITERAL),
                 "Dead-letter topics": (TOPIC, source + ".dlq", LITERAL),
                 "Topics that start with `<id>-`": (TOPIC, application + "-", PREFIXED),
                 "Groups that start with the id": (GROUP, application, PREFIXED),
                 "Transactional ids that start with the id": (TRANSACTIONAL_ID, application, PREFIXED)}
    section = MANUAL.read_text("utf-8").split("## Permissions\n")[1].split("\n#")[0]
    rows = dict(line[2:].split(" | ")[:2] for line in section.splitlines() if line.startswith("| "))
    assert rows.keys() - resources.keys() == {"Resource", "---", "`__weir_growth`"}, rows
    return [(*resource, operation) for row, resource in resources.items() for operation in rows[row].split(", ")]


class LockedDownCase(Case):
    def setUp(self):
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))
        unique = uuid.uuid4().hex[:8]
        self.app, self.input, self.output = f"app{unique}", f"in{unique}", f"in{unique}.answers"
        self.own_topic = self.app + "-weir-plans"

    @property
    def admin(self):
        return "--bootstrap-server", self.bootstrap

    def command(self, program, *arguments):
        return [os.path.join(BIN, program), *arguments]

    def allow(self, user, rules):
        """Sends CreateAcls, version 1."""
        request = struct.pack(">hhi", 30, 1, 1) + string("test") + struct.pack(">i", len(rules))
        for kind, name, pattern, operation in rules:
            request += bytes([kind]) + string(name) + bytes([pattern]) + string("User:" + user) + string("*")
            request += bytes([OPERATIONS[operation], 3])
        with connect(self.bootstrap) as connection, connection.makefile("rb") as replies:
            connection.sendall(struct.pack(">i", len(request)) + request)
            response = Response(replies.read(struct.unpack(">i", replies.read(4))[0]))
        self.assertEqual(response.take("iii")[2], len(rules))
        for _ in rules:
            self.assertEqual((response.take("h"), response.string()), (0, ""))

    def prepare(self, *more_rules):
        """Returns the options of a user with the manual's permissions."""
        self.allow("team", [*manual_rules(self.app, self.input, self.output), *more_rules])
        for topic in (self.input, self.output):  # a broker that knows these has also applied the ACLs
            self.weir(*self.admin, "topic", "create", topic, "--partitions", "2")
        return self.login("team")

    def count(self, login, text, state="state", code=0):
        if text:
            self.weir(*self.admin, "produce", self.input, stdin=text)
        self.run_program("count_words", *login, *self.names(), "--state-dir", state, "--until-end", code=code)

    def names(self):
        return "--application-id", self.app, "--topic", f"lines={self.input}", "--topic", f"word-counts={self.output}"

    def rows(self, login, *arguments):
        return [json.loads(line) for line in self.weir(*login, *arguments, "-o", "json").splitlines()]

    def counts(self, login):
        """The values are numbers only if the tool finds the recorded types."""
        lines = self.weir(*login, "consume", self.output, "--print-key").decode().splitlines()
        return {word: int(count) for word, count in map(str.split, lines)}

    def plans_in(self, topic):
        if topic.encode() not in self.weir(*self.admin, "topic", "list"):
            return set()
        return {row["key"] for row in self.rows(self.admin, "consume", topic)} & {"plan/" + self.app}

    def check_pipeline(self):
        """Returns what the first start has printed."""
        team = self.prepare()
        self.count(team, b"tea cake tea\n")
        printed = self.stderr
        self.count(team, b"tea\n", state="elsewhere")
        self.count(self.admin, b"cake\n")  # it could use the shared topic
        self.assertEqual(self.plans_in(self.own_topic), {"plan/" + self.app})
        self.assertEqual(self.plans_in("__weir_plans"), set())
        self.assertEqual(self.counts(self.admin), {"tea": 3, "cake": 2})
        self.assertEqual(self.weir(*team, "state", "get", self.app, "counts", "tea"), b"3\n")
        for login in (team, self.admin):
            self.assertIn(self.app, [row["application"] for row in self.rows(login, "app", "list")])
        self.assertEqual(self.run_program("count_words", *self.admin, *self.names(), "--replay", "--compare"), b"")
        self.assertIn("2 equal", self.stderr)
        self.weir(*team, "app", "reset", self.app, "--execute")
        self.count(team, b"")  # its state directory is stale
        self.assertEqual(self.counts(self.admin), {"tea": 3, "cake": 2})
        return printed

    def check_session_processor(self):
        """Returns what the first start has printed."""
        # The program also plays its own users, who send the messages and verify the answers.
        team = self.prepare((TOPIC, self.input, LITERAL, "Write"), (TOPIC, self.output, LITERAL, "Read"),
                            (TOPIC, self.input + ".dlq", LITERAL, "Read"))
        printed = []
        for messages in (100, 200):
            result = json.loads(self.run_program(
                "chat_sessions", *team, "--topic", self.input, "--group", self.app, "--messages", str(messages),
                "--sessions", "20", "--nonsense-rate", "0.05", "--guarantee", "exactly_once_v2", "--quarantine",
                "-o", "json"))
            printed.append(self.stderr)
            self.assertEqual([result[name] for name in ("unanswered", "repeatedAnswers", "orderViolations")], [0, 0, 0])
        self.assertGreater(len(self.rows(self.admin, "dlq", "list", self.input + ".dlq")), 0)
        self.assertEqual(self.rows(team, "consume", self.own_topic)[0]["key"], "owner/" + self.app)
        return printed[0]

    def check_lanes(self):
        team = self.prepare()
        run = ("chat_bot", *team, "--application-id", self.app, "--topic", f"chat={self.input}",
               "--topic", f"replies={self.output}", "--until-end")
        self.weir(*self.admin, "produce", self.input, "--key-separator", "=", stdin=b"ann=hi\nann=\nann=bye\n")
        self.run_program(*run)
        self.assertEqual(self.weir(*self.admin, "consume", self.output), b"1. hi\n2. bye\n")
        self.weir(*self.admin, "dlq", "redrive", self.input + ".dlq", "--execute")
        self.run_program(*run)
        self.assertEqual(len(self.rows(self.admin, "consume", self.input + ".dlq")), 2)  # it has failed again
        self.assertEqual(self.plans_in(self.own_topic), {"plan/" + self.app})
