"""The consumer protocol (KIP-848) with unmodified clients and with Kafka's tools."""
import collections
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest

import kafka
import served

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
from nodes import Nodes

TOOLS = "org.apache.kafka.tools"
GROUPS = f"{TOOLS}.consumer.group.ConsumerGroupCommand"
SETTINGS = {f"group.consumer.{bound}{name}": value for bound in ("", "min.")
            for name, value in (("session.timeout.ms", 8000), ("heartbeat.interval.ms", 200))}
OFFSETS_PARTITION = 28  # abs("readers".hashCode()) % 50
PARTITIONS = 6


class Group:
    """The members of the group "readers". They append their events to one file, which orders them."""

    def __init__(self, test, address, weir):
        self.test, self.address, self.weir = test, address, weir
        self.events = test.folder / "events"
        self.output = test.enterContext(open(self.events, "ab", buffering=0))  # noqa: SIM115
        self.members, self.produced = {}, []

    def join(self, name, mode="consumer", topic="orders"):
        client = name.split("-")[0]
        command = {"java": lambda: kafka.command(served.DRIVERS / "GroupWorker.java"),
                   "confluent": lambda: [served.installed("python") / "bin/python", "-B",
                                         served.DRIVERS / "confluent_group.py"],
                   "franz": lambda: [served.installed("go") / "franz", "group"]}[client]()
        process = subprocess.Popen([*command, self.address, "readers", topic, name, mode], stdin=subprocess.PIPE,
                                   stdout=self.output)
        self.members[name] = self.test.enterContext(process)
        self.test.addCleanup(process.kill)

    def leave(self, name):
        process = self.members.pop(name)
        process.stdin.close()
        self.test.assertEqual(process.wait(served.TIMEOUT), 0)

    def kill(self, name):
        process = self.members.pop(name)
        process.kill()
        process.wait()
        self.output.write(f"killed\t{name}\n".encode())

    def replay(self):
        """Checks that no partition had two owners. Returns the present owners and the values that were read."""
        owners, values = {}, collections.Counter()
        text = self.events.read_text()
        for kind, name, *fields in (line.split("\t") for line in text.split("\n")[:-1]):
            if kind == "killed":
                owners = {partition: owner for partition, owner in owners.items() if owner != name}
            elif kind == "assigned":
                self.test.assertEqual(owners.setdefault(fields[0], name), name, text[-3000:])
            elif kind == "record":
                self.test.assertEqual(owners.get(fields[0]), name, text[-3000:])
                values[fields[1]] += 1
            elif owners.get(fields[0]) == name:
                del owners[fields[0]]
        return owners, values

    def wait_until(self, condition):
        deadline = time.monotonic() + served.TIMEOUT
        while not condition():
            self.test.assertEqual([name for name, one in self.members.items() if one.poll() is not None], [])
            self.test.assertLess(time.monotonic(), deadline, self.replay()[0])
            time.sleep(0.05)

    def produce(self):
        values = [f"v{len(self.produced) + i}" for i in range(60)]
        self.weir("produce", "orders", "--parse-key", stdin="".join(f"{value}\t{value}\n" for value in values))
        self.produced += values

    def settle(self):
        """Produces records, and waits until the members have equal shares and have read all records."""
        self.produce()
        shares = dict.fromkeys(self.members, PARTITIONS // len(self.members))
        self.wait_until(lambda: collections.Counter(self.replay()[0].values()) == shares)
        self.wait_until(lambda: self.replay()[1].keys() == set(self.produced))


class ConsumerGroups(unittest.TestCase):
    def setUp(self):
        kafka.require()
        served.program("javac")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))

    def test_three_clients_through_joins_leaves_and_kills(self):
        cluster = self.enterContext(Nodes(self.folder, served.WEIR, settings=SETTINGS))
        cluster.weir("topic", "create", "orders", "--partitions", str(PARTITIONS), "--replication-factor", "3")
        group = Group(self, cluster.bootstrap, cluster.weir)
        group.join("confluent-1")
        group.join("franz-1")
        group.settle()
        group.join("java-1", "regex", "ord.*")
        group.settle()
        group.leave("franz-1")
        group.settle()
        self.assertEqual(set(group.replay()[1].values()), {1}, "an orderly handover repeated records")

        # The coordinator fails while it waits for the partitions of a killed member.
        group.kill("confluent-1")
        group.join("franz-2")
        group.join("confluent-2", "regex", "orders?")

        def coordinator():
            return cluster.rows("topic", "describe", "__consumer_offsets")[0]["partitions"][OFFSETS_PARTITION]["leader"]

        failed = coordinator()
        cluster.kill(failed)
        cluster.wait_until(lambda: coordinator() in cluster.processes)
        cluster.start(failed)  # an idle franz-go member keeps dialing its last coordinator
        group.settle()
        group.leave("java-1")
        group.settle()
        if served.FULL:
            group.join("java-2")
            group.settle()
            group.kill("java-2")
            group.kill("franz-2")
            group.settle()

    def test_migration_and_tools(self):
        server = self.enterContext(served.Server(SETTINGS))
        java = self.enterContext(served.Driver(*kafka.command(served.DRIVERS / "Driver.java"), server.address))

        def run(main, *arguments):
            source, target = self.folder / "stdin", self.folder / "stdout"
            source.write_text("")
            self.assertEqual(java("tool", main, source, target, *arguments), ["0"], target.read_text())
            return target.read_text()

        def tool(main, *arguments):
            return run(main, "--bootstrap-server", server.address, *arguments)

        def group_type():
            return re.search(r"readers +(\w+)", tool(f"{TOOLS}.GroupsCommand", "--list"))[1]

        def offsets():
            rows = re.findall(r"^readers +orders +\d+ +(\d+)", tool(GROUPS, "--describe", "--group", "readers"), re.M)
            return sum(map(int, rows))

        server.weir("topic", "create", "orders", "--partitions", str(PARTITIONS))
        group = Group(self, server.address, server.weir)
        group.join("confluent-old", "classic")
        group.settle()
        self.assertEqual(group_type(), "Classic")
        group.join("franz-new")
        group.settle()
        self.assertEqual(group_type(), "Consumer")
        members = tool(GROUPS, "--describe", "--group", "readers", "--members", "--verbose")
        self.assertRegex(members, r"confluent-old +3 .* false")
        self.assertRegex(members, r"franz-new +3 .* true")
        group.leave("franz-new")
        group.settle()
        self.assertEqual(group_type(), "Classic")

        group.join("confluent-new", "regex", "orders?")
        group.settle()
        group.leave("confluent-old")
        group.settle()
        server.kill()
        server.start()
        group.settle()
        self.assertRegex(tool(GROUPS, "--describe", "--group", "readers", "--state"), r"uniform +Stable +1")
        self.assertIn("confluent-new", server.weir("group", "describe", "readers", "--members"))
        group.wait_until(lambda: offsets() == len(group.produced))
        group.leave("confluent-new")

        tool(GROUPS, "--reset-offsets", "--group", "readers", "--topic", "orders", "--to-offset", 1, "--execute")
        self.assertEqual(offsets(), PARTITIONS)
        tool(GROUPS, "--delete", "--group", "readers")
        self.assertNotIn("readers", tool(GROUPS, "--list"))

        tool("kafka.admin.ConfigCommand", "--alter", "--group", "jobs",
             "--add-config", "share.auto.offset.reset=earliest")
        tool(f"{TOOLS}.consumer.group.ShareGroupCommand", "--reset-offsets", "--group", "jobs", "--topic", "orders",
             "--to-earliest", "--execute")
        segments = ",".join(map(str, server.data.glob("log/__consumer_offsets-*/*.log")))
        dump = run(f"{TOOLS}.DumpLogSegments", "--files", segments, "--offsets-decoder")
        decoded = set(map(int, re.findall(r'key: \{"type":"(\d+)".* payload: \{"version"', dump)))
        self.assertEqual(decoded, {1, 2, 3, 5, 6, 7, 8, 11, 15, 16})
        self.assertRegex(dump, r'"clientId":"confluent-old".*"supportedProtocols":\[\{"name":"cooperative-sticky"')
        self.assertNotIn("rror", dump)
