"""Share groups with unmodified clients and with Kafka's tools."""
import collections
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import kafka
import served

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
from nodes import Nodes

TOOLS = "org.apache.kafka.tools"
GROUPS, CONSOLE = f"{TOOLS}.consumer.group.ShareGroupCommand", f"{TOOLS}.consumer.ConsoleShareConsumer"
SETTINGS = {f"group.share.{bound}{name}": value for bound in ("", "min.")
            for name, value in (("session.timeout.ms", 4000), ("heartbeat.interval.ms", 200))}
SETTINGS["group.share.assignment.interval.ms"] = 0
DELIVERY_LIMIT = 5


class Worker:
    """A share consumer of clients/, whose output goes to a file."""

    def __init__(self, command, output):
        self.output = output
        with open(output, "wb") as file:
            self.process = subprocess.Popen(command, stdout=file)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def events(self, kind):
        lines = (line.split("\t") for line in self.output.read_text().split("\n")[:-1])
        return [fields for first, *fields in lines if first == kind]

    def values(self, *kinds):
        return [fields[0] for kind in kinds for fields in self.events(kind)]


class ShareGroups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        kafka.require()
        served.program("javac")
        cls.server = cls.enterClassContext(served.Server(SETTINGS))
        cls.java = cls.enterClassContext(
            served.Driver(*kafka.command(served.DRIVERS / "Driver.java"), cls.server.address))

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.address = self.server.address

    def run_tool(self, main, *arguments):
        source, target = self.folder / "stdin", self.folder / "stdout"
        source.write_text("")
        code = self.java("tool", main, source, target, *arguments)
        self.assertEqual(code, ["0"], target.read_text())
        return target.read_text()

    def tool(self, main, *arguments):
        return self.run_tool(main, "--bootstrap-server", self.address, *arguments)

    def start_at_earliest(self, group):
        self.tool("kafka.admin.ConfigCommand", "--alter", "--group", group,
                  "--add-config", "share.auto.offset.reset=earliest")

    def offsets(self, group):
        """{partition: (start offset, lag)}"""
        text = self.tool(GROUPS, "--describe", "--group", group)
        rows = re.findall(rf"^{group} +\S+ +(\d+) +(\d+) +(\d+)", text, re.MULTILINE)
        return {int(partition): (int(start), int(lag)) for partition, start, lag in rows}

    def consume(self, name, count):
        return self.tool(CONSOLE, "--topic", name, "--group", name, "--max-messages", count, "--timeout-ms", 60000,
                         "--command-property", "share.acquire.mode=record_limit",
                         "--command-property", f"max.poll.records={count}").split()

    def test_tools_and_a_killed_server(self):
        self.server.weir("topic", "create", "mail")
        self.server.weir("produce", "mail", stdin="a\nb\nc\n")
        self.start_at_earliest("mail")
        self.assertEqual(self.consume("mail", 3), ["a", "b", "c"])
        self.server.weir("produce", "mail", stdin="d\ne\n")
        self.server.kill()
        self.server.start()
        self.assertEqual(self.offsets("mail"), {0: (3, 2)})
        self.assertEqual(self.consume("mail", 2), ["d", "e"])

        group = ("--group", "mail", "--topic", "mail")
        self.tool(GROUPS, "--reset-offsets", *group, "--to-earliest", "--execute")
        self.assertEqual(self.offsets("mail"), {0: (0, 5)})
        self.assertIn("mail", self.tool(GROUPS, "--list").split())
        self.tool(GROUPS, "--delete-offsets", *group)
        self.assertEqual(self.offsets("mail"), {})
        self.tool(GROUPS, "--delete", "--group", "mail")
        self.assertNotIn("mail", self.tool(GROUPS, "--list").split())

        segments = ",".join(map(str, self.server.data.glob("log/__share_group_state-*/*.log")))
        dump = self.run_tool(f"{TOOLS}.DumpLogSegments", "--files", segments, "--share-group-state-decoder")
        self.assertRegex(dump, r'key: \{"type":"0","data":\{"groupId":"mail".* payload: .*"startOffset":-1')
        self.assertRegex(dump, r'key: \{"type":"1","data":\{"groupId":"mail".* payload: .*"startOffset":5')
        self.assertNotIn("rror", dump)

    def start_workers(self, mode):
        commands = {"java": kafka.command(served.DRIVERS / "ShareWorker.java"),
                    "confluent": [served.installed("python") / "bin/python", "-B",
                                  served.DRIVERS / "confluent_share.py"],
                    "franz": [served.installed("go") / "franz", "share"]}
        workers = []
        for name, command in commands.items():
            workers.append(Worker([*command, self.address, "jobs", "jobs", mode], self.folder / f"{name}-{mode}"))
            self.addCleanup(workers[-1].kill)
        return workers

    def test_three_clients_while_consumers_and_a_node_are_killed(self):
        cluster = self.enterContext(Nodes(self.folder, served.WEIR, settings=SETTINGS))
        self.address = cluster.bootstrap
        cluster.weir("topic", "create", "jobs", "--partitions", "4", "--replication-factor", "3")
        self.start_at_earliest("jobs")
        produced = []

        def produce(kind="good", count=8):
            values = [f"{kind}-{len(produced) + i}" for i in range(count)]
            cluster.weir("produce", "jobs", "--parse-key", stdin="".join(f"{value}\t{value}\n" for value in values))
            produced.extend(values)
            return values

        def produce_until_each(workers, kind):
            known = set(produced)
            cluster.wait_until(lambda: all(set(one.values(kind)) - known for one in workers) or not produce())

        hung = self.start_workers("hang")
        produce_until_each(hung, "delivered")
        workers = self.start_workers("work")
        for one in hung:
            one.kill()
        produce("bad", 2)
        produce_until_each(workers, "confirmed")
        produce(count=2000)
        cluster.kill(1)
        produce_until_each(workers, "confirmed")
        cluster.start(1)
        last_bad = produce("bad", 2)
        cluster.wait_until(lambda: [lag for _, lag in self.offsets("jobs").values()] == [0] * 4)

        def values(*kinds):
            return [value for one in workers for value in one.values(*kinds) if value.startswith("good")]

        good = {value for value in produced if value.startswith("good")}
        cluster.wait_until(lambda: len(values("delivered")) == len(values("confirmed", "unconfirmed")))
        self.assertEqual(good - set(values("delivered")), set(), "records were lost")
        self.assertEqual([value for value, count in collections.Counter(values("confirmed")).items() if count > 1], [])
        counts = collections.defaultdict(list)
        for one in workers:
            self.assertIsNone(one.process.poll(), one.output.name)
            for value, count in one.events("delivered"):
                counts[value].append(int(count))
        self.assertEqual({max(counts[value]) for value in last_bad}, {DELIVERY_LIMIT})
        self.assertEqual(max(map(max, counts.values())), DELIVERY_LIMIT)

    @unittest.skipUnless(served.FULL, "it starts a Kafka broker")
    def test_kafka_continues_on_a_copy_with_both_kinds_of_group(self):
        with served.Server(SETTINGS) as server:
            self.address = server.address
            server.weir("topic", "create", "tasks")
            server.weir("produce", "tasks", stdin="a\nb\nc\n")
            self.start_at_earliest("tasks")
            self.assertEqual(self.consume("tasks", 3), ["a", "b", "c"])
            self.tool(f"{TOOLS}.consumer.ConsoleConsumer", "--topic", "tasks", "--group", "audit", "--from-beginning",
                      "--max-messages", 2, "--command-property", "group.protocol=consumer")
            server.weir("produce", "tasks", stdin="d\ne\n")
            server.process.child.terminate()
            server.process.child.wait(served.TIMEOUT)
            shutil.copytree(server.data / "log", self.folder / "log")
        with kafka.Broker(self.folder, self.folder / "log") as broker:
            broker.wait_for_leaders()
            self.address = f"127.0.0.1:{broker.port}"
            self.assertRegex(self.tool(f"{TOOLS}.GroupsCommand", "--list"), r"(?s)audit +Consumer")
            self.assertEqual(broker.committed(), {("audit", "tasks", 0): 2})
            self.assertEqual(self.consume("tasks", 2), ["d", "e"])
            self.assertEqual(self.offsets("tasks")[0][1], 0)  # the lag; the start offset can trail
            self.assertEqual(broker.complaints("ERROR", "FATAL"), [])
