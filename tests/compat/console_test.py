"""The API of `weir console --bootstrap-server` on Apache Kafka."""
import contextlib
import importlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest

import kafka
from cluster import Cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("WEIR_TEST_DATA", str(ROOT / "tests/data"))
sys.path.append(str(ROOT / "tests/apps"))
support = importlib.import_module("support")
console_support = importlib.import_module("console_support")
applications = importlib.import_module("console_applications_test")

MARCH_1 = 1_740_787_200_000  # 2025


def setUpModule():
    kafka.require()


def now_ms():
    return int(time.time() * 1000)


def values(page):
    return [record["value"]["text"] for record in page["records"]]


class ConsoleOnKafka(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-test-"))
        cls.enterClassContext(contextlib.chdir(cls.folder))
        cls.cluster = cls.enterClassContext(Cluster(cls.folder))
        cls.log = cls.cluster.folders[0] / "log"
        cls.console = console_support.Console(cls.command("weir", "console", "--listen", "0", "--allow-writes"))
        cls.addClassCleanup(cls.console.close)

    @classmethod
    def command(cls, program, *arguments):
        return [os.path.join(support.BIN, program), "--bootstrap-server", cls.cluster.bootstrap, *arguments]

    def weir(self, *arguments, stdin=""):
        done = subprocess.run(self.command("weir", *arguments), input=stdin, capture_output=True, text=True,
                              timeout=support.TIMEOUT, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def rows(self, *arguments):
        return [json.loads(line) for line in self.weir(*arguments, "-o", "json").splitlines()]

    def fill(self, topic, count, partitions=1):
        """Record i has the value v<i>, and is in partition i % partitions, i seconds after MARCH_1."""
        self.weir("topic", "create", topic, "--partitions", str(partitions))
        records = [{"key": f"k{i}", "value": f"v{i}", "timestamp": MARCH_1 + 1000 * i, "partition": i % partitions}
                   for i in range(count)]
        self.weir("produce", topic, "--input-format", "json", "--parse-partition",
                  stdin="".join(json.dumps(record) + "\n" for record in records))

    def post(self, path, **body):
        reply = self.console.request(path, body)
        self.assertEqual(reply.status, 200, reply.text)
        return reply.json

    def eventually(self, path, is_ready):
        return applications.eventually(self.console, path, is_ready)

    def assert_has(self, actual, **expected):
        self.assertEqual({name: actual[name] for name in expected}, expected, actual)

    def follow(self, topic, cursor, count):
        """The next `count` values, the kinds of all notices but outages, and the cursor behind them."""
        found, notices = [], []

        def has_all():
            nonlocal cursor
            page = self.console.get(f"topics/{topic}/records?cursor={cursor}&waitMs=1000")
            cursor = page["next"]
            found.extend(values(page))
            notices.extend(notice["kind"] for notice in page["notices"] if notice["kind"] != "unavailable")
            return len(found) >= count

        support.wait_until(has_all)
        return found, notices, cursor

    def test_cluster_and_topics(self):
        self.fill("sized", 5, partitions=2)
        self.assertEqual(self.console.get("info")["log"], {"kind": "cluster", "name": self.cluster.bootstrap})
        partitions = len(list(self.log.glob("*/partition.metadata"))) - len(list(self.log.glob("*-delete"))) - 1
        cluster = self.eventually("cluster", lambda one: one["partitions"] == partitions)
        self.assert_has(cluster, clusterId=re.search(r"cluster.id=(.+)", (self.log / "meta.properties").read_text())[1],
                        controller=0, healthy=True, problems=[], offline=0, underReplicated=0, warnings=[])
        [node] = cluster["nodes"]
        self.assert_has(node, id=0, address=self.cluster.bootstrap, role="voter", state="active", replicas=partitions,
                        leaders=partitions, problems=[])
        disk = os.statvfs(self.log)
        self.assertEqual([(one["path"], one["totalBytes"]) for one in node["disks"]],
                         [(str(self.log), str(disk.f_blocks * disk.f_frsize))])

        sizes = [(self.log / f"sized-{i}/{0:020}.log").stat().st_size for i in range(2)]
        topic_id = (self.log / "sized-0/partition.metadata").read_text().split()[-1]
        listed = self.eventually("topics?search=sized", lambda one: [
            row["sizeBytes"] for row in one["topics"]] == [str(sum(sizes))])
        self.assertEqual(listed["topics"], [{
            "topic": "sized", "id": topic_id, "internal": False, "partitions": 2, "replicationFactor": 1, "minIsr": 1,
            "offline": 0, "underMinIsr": 0, "underReplicated": 0, "records": "5", "endOffsets": "5",
            "sizeBytes": str(sum(sizes)), "unknownPartitions": 0}])
        topic = self.console.get("topics/sized")
        self.assert_has(topic, id=topic_id, tiered=False, groups=[], warnings=[])
        for partition, end, size in zip(topic["partitions"], "32", sizes, strict=True):
            self.assert_has(partition, state="online", leader=0, replicas=[0], isr=[0], logStartOffset="0",
                            highWatermark=end, sizeBytes=str(size), error=None)
        self.assertIn({"name": "cleanup.policy", "value": "delete", "isDefault": True}, topic["settings"])

        self.assertEqual(self.console.get("schemas"), {"subjects": [], "complete": True})
        for path in ("topics/absent", "topics/absent/records", "groups/absent", "dead-letters/absent",
                     "apps/absent/topology", "schemas/absent", "schemas/absent/versions/1"):
            self.assertEqual(self.console.request(path).status, 404, path)
        self.assertEqual([*self.log.glob("absent-*"), *self.log.glob("_schemas-*")], [])

    def test_lagging_group_overview_and_reset(self):
        self.fill("bills", 10, partitions=2)
        self.weir("group", "reset", "billing", "--topic", "bills", "--to-offset", "2", "--execute")
        before = now_ms()
        group = self.eventually("groups/billing", lambda one: one["lagMs"] and all(
            row["lagMs"] for row in one["offsets"]))
        summary = {"group": "billing", "type": "classic", "state": "Empty", "topics": ["bills"], "partitions": 2,
                   "lag": "6", "currentOffsets": "4", "endOffsets": "10", "unknownPartitions": 0, "error": None}
        self.assert_has(group, **summary, members=[], warnings=[])
        first, second = sorted(group["offsets"], key=lambda row: row["partition"])
        for row in (first, second):
            self.assert_has(row, currentOffset="2", logEndOffset="5", lag="3", memberId=None, error=None)
        # The oldest unread records are v4 and v5.
        self.assertEqual((group["lagMs"], int(first["lagMs"]) - int(second["lagMs"])), (first["lagMs"], 1000))
        self.assertIn(int(group["lagMs"]) + MARCH_1 + 4000, range(before, now_ms() + 2))
        for listing in ("groups?search=billing", "topics/bills"):
            [listed] = self.console.get(listing)["groups"]
            self.assert_has(listed, **summary, members=0)

        overview = self.eventually("overview", lambda one: "groupStopped" in [
            found["kind"] for found in one["findings"] if found["target"]["name"] == "billing"])
        topics = [row for row in self.rows("topic", "list") if not row["topic"].startswith("__")]
        self.assert_has(overview, nodes=1, topics=len(topics), partitions=sum(row["partitions"] for row in topics),
                        groups=len(self.rows("group", "list")))
        texts = {found["kind"]: found["text"] for found in overview["findings"]
                 if found["kind"] not in ("pendingDeadLetters", "diskLow")}
        self.assertEqual(sorted(texts), ["groupStopped", "notChecked"], overview)
        self.assertEqual(texts["groupStopped"], "Group billing has no members and 6 unread records.")
        self.assertIn("The acks of producers and tiered storage were not checked", texts["notChecked"])
        status, = self.rows("status", "--fail-on", "critical")
        self.assertIn(texts["groupStopped"], [found["text"] for found in status["findings"]])

        reset = {"to": "time", "time": str(MARCH_1 + 7000)}
        moves = [{"topic": "bills", "partition": partition, "currentOffset": "2", "newOffset": offset}
                 for partition, offset in enumerate("43")]
        self.assert_has(self.post("groups/billing/reset", **reset), executed=False, offsets=moves)
        self.assert_has(self.post("groups/billing/reset", **reset, execute=True), executed=True, offsets=moves)
        self.assertEqual([row["currentOffset"] for row in self.rows("group", "describe", "billing")], [4, 3])
        self.assertEqual(self.console.get("groups/billing")["lag"], "3")

    def test_records_search_produce_and_tail(self):
        self.fill("events", 12, partitions=2)
        for query, expected in (("limit=3", [11, 10, 9]), ("contains=v1", [11, 10, 1]), ("key=k7", [7]),
                                ("order=oldest&partition=1&from=offset:4", [9, 11]),
                                (f"order=oldest&from=time:{MARCH_1 + 8500}", [9, 10, 11])):
            page = self.eventually(f"topics/events/records?{query}",
                                   lambda one: one["complete"] or len(one["records"]) == 3)
            self.assertEqual((values(page), page["notices"]), ([f"v{i}" for i in expected], []), query)
        record = self.console.get("topics/events/records/1/2")
        self.assertEqual((record["key"]["text"], record["value"]["text"], record["timestamp"]),
                         ("k5", "v5", str(MARCH_1 + 5000)))

        cursor = self.console.get("topics/events/records")["tail"]
        # Kafka's UtilsTest.testMurmur2 has the hash 479470107 for this key.
        self.assertEqual(self.post("topics/events/records", key="abc", value="new"),
                         {"topic": "events", "partition": 1, "offset": "6"})
        self.assertEqual(self.follow("events", cursor, 1)[:2], (["new"], []))
        self.assertEqual([row["value"] for row in self.rows("consume", "events") if row["key"] == "abc"], ["new"])

    def test_tail_notices_a_recreated_topic_that_begins_with_the_same_records(self):
        self.fill("again", 2)
        cursor = self.console.get("topics/again/records?order=oldest")["next"]
        self.weir("topic", "delete", "again", "--yes")
        self.fill("again", 3)
        self.assertEqual(self.follow("again", cursor, 1)[:2], (["v0", "v1", "v2"], ["recreated"]))

    def test_dead_letters(self):
        for topic in ("jobs", "jobs.dlq"):
            self.weir("topic", "create", topic)
        for source in ("deleted", "jobs"):
            facts = {"topic": source, "partition": "0", "offset": "7", "reason": "permanent", "session": source}
            self.post("topics/jobs.dlq/records", key=source, value=f"from {source}",
                      headers=[{"name": "__session.dlq." + name, "value": value} for name, value in facts.items()])
        self.eventually("dead-letters", lambda one: [
            (row["topic"], row["pending"], row["complete"]) for row in one["topics"]] == [("jobs.dlq", "2", True)])
        result = self.post("dead-letters/jobs.dlq/redrive", execute=True)
        self.assert_has(result, redriven="1", held="1", complete=True, targets=[{"topic": "jobs", "records": "1"}])
        self.assertEqual([letter["why"] for letter in result["heldLetters"]], ["deleted-0 does not exist"])
        self.assertEqual([row["value"] for row in self.rows("consume", "jobs")], ["from jobs"])
        page = self.console.get("dead-letters/jobs.dlq")
        self.assert_has(page, total="2", pending="1", redriven="1", complete=True)
        self.assertEqual([(letter["source"], letter["state"]) for letter in page["letters"]],
                         [("deleted-0/7", "pending"), ("jobs-0/7", "redriven")])

    def test_running_and_stopped_word_count(self):
        pathlib.Path("text").write_text(applications.TEXT)
        address = f"127.0.0.1:{kafka.free_ports(1)[0]}"
        program = subprocess.Popen(
            self.command("word_count", "text", "--quiet", "--partitions", "2", "--state-dir", "elsewhere", "--http",
                         address, "--config", f"application.server={address}"),
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        self.addCleanup(program.wait)
        self.addCleanup(program.kill)
        topology = self.eventually("apps/word-count/topology", lambda one: one["coverage"]["live"]
                                   and one["state"] == "RUNNING" and one["stores"][0]["entries"] == "7")
        self.assertEqual([(node["recordsIn"], node["recordsOut"]) for node in topology["nodes"][:2]],
                         [("2", "2"), ("2", "9")])
        self.assertEqual(applications.counted_words(self.console)["source"], "live")
        [app] = self.eventually("apps", lambda one: [
            row["lag"] for row in one["applications"]] == ["0"])["applications"]
        self.assert_has(app, application="word-count", kind="pipeline", state="RUNNING", live=True, partial=False,
                        instances=1, tasks=4, inputTopics=["lines"], stores=["counts"])
        [store] = self.console.get("apps/word-count/stores")["stores"]
        self.assertEqual([(owner["address"], owner["partitions"]) for owner in store["owners"]],
                         [(address, [0, 1])])
        self.assertEqual(sorted(task["task"] for task in self.console.get("apps/word-count/time")["tasks"]),
                         ["0_0", "0_1", "1_0", "1_1"])
        self.assertEqual(self.console.get("apps/word-count/sessions")["groups"], [])
        group = self.console.get("groups/word-count")
        self.assertEqual((group["state"], [member["partitionCount"] for member in group["members"]]), ("Stable", [4]))

        program.terminate()
        self.assertEqual(program.wait(support.TIMEOUT), 0)
        self.weir("produce", "lines", stdin="one\nmore\nline\n")
        [app] = self.eventually("apps", lambda one: [
            (row["state"], row["lag"]) for row in one["applications"]] == [("NOT_RUNNING", "3")])["applications"]
        self.assert_has(app, application="word-count", live=False, instances=0, tasks=4, stores=["counts"])
        self.assertEqual(applications.counted_words(self.console)["source"], "changelog")
        self.assertEqual(self.console.request("groups/word-count/reset", {"to": "earliest"}).status, 400)
