"""The console's overview, cluster, topics and groups, and the commands that share their queries."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time

import group_types_test as group_types
import tiering_test
from console_support import Console, ConsoleCase
from kafka import KafkaProducer
from nodes import Nodes
from raw_client import RawClient, batch
from support import BIN, FULL, TIMEOUT, log_bytes, wait_until

WEIR = os.path.join(BIN, "weir")
HOUR_MS = 3_600_000


def now_ms():
    return int(time.time() * 1000)


def pick(row, *names):
    return tuple(row[name] for name in names)


def findings(console, *kinds):
    return [one for one in console.get("overview")["findings"] if one["kind"] in kinds]


def texts(console, *kinds):
    return [one["text"] for one in findings(console, *kinds)]


class ReportCase(ConsoleCase):
    def serve(self, *arguments):
        server = self.start("weir", "serve", "--listen", "127.0.0.1:0", "--console", "0", "--console-allow-writes",
                            *arguments)
        self.address = server.find(r"listening on (\S+)\n")
        return server

    def consoles(self, server):
        """In the server's process, attached to its directory, and on its listener."""
        return {"inside": server, "attached": self.start("weir", "console", "--listen", "0"),
                "remote": self.start("weir", "console", "--listen", "0", "--bootstrap-server", self.address)}

    def client(self):
        return self.enterContext(contextlib.closing(RawClient(self.address)))


class OneServer(ReportCase):
    def fill(self):
        """Partition 0 holds offsets 2 to 9, of which 5 to 9 are one hour old. Partition 1 holds three records."""
        self.written = now_ms() - HOUR_MS
        self.weir("topic", "create", "orders", "--partitions", "3", "--config", "retention.ms=-1")
        self.weir("topic", "create", "idle", "--partitions", "1")
        for partition, count, stamp in ((0, 5, self.written - HOUR_MS), (0, 5, self.written), (1, 3, now_ms())):
            self.weir("produce", "orders", "--partition", str(partition), "--timestamp", str(stamp),
                      stdin=(b"x" * 3000 + b"\n") * count)
        self.weir("topic", "delete-records", "orders", "--partition", "0", "--before", "2")
        reset = ("group", "reset", "--topic", "orders", "--execute")
        self.weir(*reset, "billing", "--to-earliest")
        self.weir(*reset, "billing", "--partition", "0", "--to-offset", "6")
        self.weir(*reset, "jobs", "--share", "--partition", "1", "--to-offset", "1")

    def check_topics(self, console):
        listed = console.get("topics")
        self.assertEqual([pick(one, "topic", "partitions", "records", "endOffsets", "sizeBytes", "unknownPartitions")
                          for one in listed["topics"]],
                         [("idle", 1, "0", "0", "0", 0),
                          ("orders", 3, "11", "13", str(log_bytes(self.data, "orders")), 0)])
        self.assertEqual(pick(listed, "total", "warnings"), (2, []))
        self.assertEqual([one["topic"] for one in console.get("topics?offset=1&limit=1")["topics"]], ["orders"])
        self.assertEqual(console.get("topics?search=dl")["total"], 1)
        self.assertEqual(console.get("topics?search=consumer_offsets&internal=true")["total"], 1)
        topic = console.get("topics/orders?limit=2")
        self.assertEqual([pick(one, "state", "logStartOffset", "localLogStartOffset", "highWatermark")
                          for one in topic["partitions"]], [("online", "2", None, "10"), ("online", "0", None, "3")])
        self.assertEqual(pick(topic, "total", "records", "tiered"), (3, "11", False))
        self.assertEqual([one for one in topic["settings"] if not one["isDefault"]],
                         [{"name": "retention.ms", "value": "-1", "isDefault": False}])
        self.assertEqual([pick(one, "group", "lag") for one in topic["groups"]], [("billing", "7"), ("jobs", "2")])
        self.assertEqual(console.get("topics/idle")["groups"], [])
        self.assertEqual(console.request("topics/missing").status, 404)

    def check_groups(self, console):
        self.assertEqual([pick(one, "group", "type", "members", "topics", "lag", "currentOffsets", "endOffsets")
                          for one in console.get("groups")["groups"]],
                         [("billing", "classic", 0, ["orders"], "7", "6", "13"),
                          ("jobs", "share", 0, ["orders"], "2", "1", "3")])
        before = now_ms()
        wait_until(lambda: console.get("groups/billing")["lagMs"] is not None)
        group = console.get("groups/billing")
        self.assertTrue(before - self.written <= int(group["lagMs"]) <= now_ms() - self.written, group)
        self.assertEqual([pick(one, "partition", "currentOffset", "logEndOffset", "lag") for one in group["offsets"]],
                         [(0, "6", "10", "4"), (1, "0", "3", "3"), (2, "0", "0", "0")])
        self.assertEqual(group["offsets"][2]["lagMs"], "0")
        self.assertEqual(console.request("groups/missing").status, 404)

    def check(self, console):
        self.check_topics(console)
        self.check_groups(console)
        cluster = console.get("cluster")
        node, = cluster["nodes"]
        self.assertEqual(pick(cluster, "healthy", "offline", "affectedPartitions"), (True, 0, []))
        self.assertEqual((node["state"], node["disks"][0]["totalBytes"]),
                         ("active", str(shutil.disk_usage(self.data).total)))
        overview = console.get("overview")
        incidental = ("diskLow", "uncountedDeadLetters")  # they depend on the machine's disk and speed
        self.assertEqual(pick(overview, "nodes", "topics", "partitions", "groups"), (1, 2, 4, 2))
        self.assertEqual([one["text"] for one in overview["findings"] if one["kind"] not in incidental],
                         ["Group billing has no members and 7 unread records.",
                          "Group jobs has no members and 2 unread records."])

    def test_every_way_to_reach_a_directory_shows_the_same_numbers(self):
        self.fill()
        at_rest = self.start("weir", "console", "--listen", "0")
        self.check(at_rest)
        at_rest.close()
        for name, console in self.consoles(self.serve()).items():
            with self.subTest(name):
                self.check(console)

    def test_a_reset_previews_and_refuses_mistakes(self):
        self.fill()
        console = self.serve()

        def reset(group="billing", **body):
            reply = console.request(f"groups/{group}/reset", body)
            if reply.status != 200:
                return reply.json["code"]
            return [pick(one, "currentOffset", "newOffset") for one in reply.json["offsets"]]

        self.assertEqual(reset(to="latest"), [("6", "10"), ("0", "3"), ("0", "0")])
        self.assertEqual(reset(to="time", time=str(self.written), partitions=[0]), [("6", "5")])
        self.assertEqual(reset(to="time", time="2001-01-01", partitions=[0]), [("6", "2")])
        self.assertEqual(console.get("groups/billing")["lag"], "7")
        self.assertEqual(reset(to="offset", offset="9", partitions=[0], execute=True), [("6", "9")])
        self.assertEqual(reset("jobs", to="latest", partitions=[1], execute=True), [("1", "3")])
        self.assertEqual([one["lag"] for one in console.get("groups")["groups"]], ["4", "0"])
        self.assertEqual(reset("biling", to="latest", topics=["orders"], execute=True), "NOT_FOUND")
        self.assertEqual(reset(to="offset", offset="9", execute=True), "OFFSET_OUT_OF_RANGE")
        for body in ({}, {"to": "offset"}, {"to": "latest", "offset": 1}, {"to": "time", "time": "soon"},
                     {"to": "latest", "partitions": [-1]}, {"to": "latest", "partitions": []},
                     {"to": "latest", "topics": "orders"}, {"to": "latest", "topic": "orders"}):
            self.assertEqual(reset(**body, execute=True), "INVALID_REQUEST", body)
        self.assertEqual([one["lag"] for one in console.get("groups")["groups"]], ["4", "0"])

    def test_markers_and_aborted_records_are_no_lag_but_an_open_transaction_is(self):
        self.weir("topic", "create", "t", "--partitions", "1")
        consoles = self.consoles(self.serve())
        client = self.client()

        def transaction(commit):
            producer = client.init_producer("x")
            self.assertEqual(client.add_partition("x", producer), 0)
            self.assertEqual(client.produce(batch(b"v", producer, 0, transactional=True), "x"), 0)
            if commit is not None:
                self.assertEqual(client.end_transaction("x", producer, commit), 0)

        def await_lag(end, lag):
            for console in consoles.values():
                wait_until(lambda one=console: pick(group := one.get("groups/g"), "endOffsets", "lag") == (end, lag)
                           and group["lagMs"] is not None)

        transaction(True)
        self.assertEqual(client.commit(1), 0)
        transaction(False)
        await_lag("4", "0")
        self.assertEqual(findings(consoles["remote"], "groupStopped"), [])
        transaction(None)
        await_lag("5", "4")

    def test_the_overview_names_a_lagging_group_and_a_hot_partition(self):
        self.weir("topic", "create", "t", "--partitions", "2")
        self.weir("produce", "t", "--partition", "0", "--timestamp", str(now_ms() - 3 * HOUR_MS), stdin=b"a\nb\n")
        self.weir("group", "reset", "g", "--topic", "t", "--to-earliest", "--execute")
        server = self.serve()
        consoles = self.consoles(server)
        group_types.heartbeat([self.address], group_types.CONSUMER_HEARTBEAT, "g", 0)
        for console in consoles.values():
            wait_until(lambda one=console: findings(one, "groupLagging"))
            self.assertEqual(texts(console, "groupLagging", "groupStopped", "hotPartition", "weakAcks"),
                             ["Group g is 3 hours behind on partition t-0, and has 2 unread records in all."])
            group = console.get("groups/g")
            self.assertEqual(pick(group, "type", "memberCount"), ("consumer", 1))
            self.assertEqual([one["memberId"] for one in group["offsets"]], ["m", "m"])
        group_types.heartbeat([self.address], group_types.CONSUMER_HEARTBEAT, "new", 0)
        self.assertEqual(pick(server.get("groups/new"), "lag", "lagMs", "unknownPartitions"), (None, None, 1))
        self.assertEqual(server.request("groups/g/reset", {"to": "latest"}).json["code"], "LOCKED")
        with contextlib.closing(KafkaProducer(bootstrap_servers=self.address, acks=1)) as producer:
            for _ in range(1000):
                producer.send("t", b"a", partition=1)
            producer.flush()
        for console in consoles.values():
            wait_until(lambda one=console: one.get("topics/t")["records"] == "1002")
            hot, = findings(console, "hotPartition", "weakAcks")
            self.assertEqual(hot["target"], {"view": "topic", "name": "t", "partition": 1})

    def test_a_tiered_topic_shows_its_local_start_and_an_outage(self):
        archive = pathlib.Path(self.folder, "archive")
        archive.mkdir()
        consoles = self.consoles(self.serve("--config", self.write(
            "server", f"weir.remote.url=file://{archive}\nremote.log.manager.task.interval.ms=50\n")))
        self.weir("topic", "create", "lines", "--partitions", "1", *tiering_test.TIERED)
        produce = ("produce", "lines", "--config", "batch.size=2000")
        self.weir(*produce, stdin=b"0123456789\n" * 3000)

        def first_local():
            return min(int(path.stem) for path in pathlib.Path(self.data, "log", "lines-0").glob("*.log"))

        def described():
            return json.loads(self.weir("-o", "json", "topic", "describe", "lines"))["partitions"][0]

        wait_until(lambda: described()["localLogStartOffset"] == first_local() > 0)
        self.assertRegex(self.weir("topic", "describe", "lines"), rb"LogStartOffset: 0\t.*\tLocalLogStartOffset: [1-9]")
        for console in consoles.values():
            wait_until(lambda one=console: pick(one.get("topics/lines")["partitions"][0], "logStartOffset",
                                                "localLogStartOffset") == ("0", str(first_local())))
        archive.rename(archive.with_name("away"))
        self.weir(*produce, stdin=b"0123456789\n" * 3000)
        for console in consoles.values():
            wait_until(lambda one=console: findings(one, "tieringOutage"))

    def test_many_partitions_are_paged(self):
        count = 10_000 if FULL else 300
        self.weir("topic", "create", "wide", "--partitions", str(count))
        self.weir("produce", "wide", "--partition", str(count - 1), stdin=b"a\n")
        self.weir("group", "reset", "g", "--topic", "wide", "--to-earliest", "--execute")
        for console in self.consoles(self.serve()).values():
            wait_until(lambda one=console: one.get("topics/wide")["unknownPartitions"] == 0)
            topic, group = console.get("topics/wide"), console.get("groups/g")
            self.assertEqual((topic["total"], len(topic["partitions"]), topic["records"]), (count, 100, "1"))
            self.assertEqual((group["total"], len(group["offsets"]), group["offsets"][0]["partition"]),
                             (count, 100, count - 1))


class GroupCommands(ReportCase):
    def test_they_explain_new_groups_missing_offsets_and_types(self):
        self.weir("topic", "create", "t", "--partitions", "1")
        reset = ("group", "reset", "--topic", "t", "--to-earliest")
        self.weir(*reset, "billing", "--execute")
        self.assertIn("group billing did not exist and was created\n", self.stderr)
        self.weir(*reset, "billing", "--execute")
        self.assertEqual(self.stderr, "")
        self.weir(*reset, "biling")
        self.assertIn("group biling does not exist and would be created; did you mean billing?", self.stderr)
        self.serve()
        group_types.heartbeat([self.address], group_types.CONSUMER_HEARTBEAT, "new", 0)

        def remote(*arguments):
            return subprocess.run([WEIR, "--bootstrap-server", self.address, "group", *arguments], text=True,
                                  capture_output=True, timeout=TIMEOUT, check=True)

        described = remote("describe", "new")
        self.assertEqual(described.stdout, "")
        self.assertIn("group new has no committed offsets yet; it is Stable with 1 member", described.stderr)
        self.assertEqual(remote("list").stdout, "billing\nnew\n")
        self.assertEqual([line.split() for line in remote("list", "--long").stdout.splitlines()],
                         [["GROUP", "TYPE", "STATE", "MEMBERS"], ["billing", "classic", "Empty", "0"],
                          ["new", "consumer", "Stable", "1"]])


class ThreeNodes(ReportCase):
    def test_the_last_node_names_the_others_when_the_controller_hangs(self):
        nodes = self.enterContext(Nodes(self.folder, WEIR))
        nodes.weir("topic", "create", "t", "--partitions", "3", "--replication-factor", "3")
        console = Console([WEIR, "console", "--listen", "0", "--bootstrap-server", nodes.bootstrap])
        self.addCleanup(console.close)
        nodes.wait_until(lambda: console.get("cluster")["healthy"])
        hung = console.get("cluster")["controller"]
        dead, last = (node for node in nodes.ids if node != hung)
        nodes.processes[hung].send_signal(signal.SIGSTOP)
        nodes.kill(dead)
        down = sorted((hung, dead))

        def is_explained():
            found = findings(console, "noController", "nodeDown")
            return ([one["text"] for one in found[1:]]
                    == [f"Node {node} at {nodes.address(node)} does not answer." for node in down]
                    and found[0]["advice"].endswith(f"Start or resume nodes {down[0]}, {down[1]}."))

        nodes.wait_until(is_explained)
        self.assertEqual({one["id"]: one["state"] for one in console.get("cluster")["nodes"]},
                         {hung: "unreachable", dead: "unreachable", last: "reachable"})
        self.assertEqual({one["state"] for one in console.get("topics/t")["partitions"] if one["leader"] in down},
                         {"unreadable"})
        self.assertNotIn("security.protocol", console.request("overview").text + console.request("apps").text)

    def test_a_hung_node_and_its_offline_partition_leave_the_rest_readable(self):
        settings = {"broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 300}
        nodes = self.enterContext(Nodes(self.folder, WEIR, settings=settings))
        nodes.weir("topic", "create", "single", "--partitions", "3", "--replication-factor", "1")
        for name, minimum in (("loose", 1), ("usual", 2), ("strict", 3)):
            nodes.weir("topic", "create", name, "--partitions", "1", "--replication-factor", "3", "--config",
                       f"min.insync.replicas={minimum}")
        for partition in range(3):
            nodes.weir("produce", "single", "--partition", str(partition), stdin="a\nb\n")
        nodes.weir("group", "reset", "g", "--topic", "single", "--to-earliest", "--execute")
        console = Console([WEIR, "console", "--listen", "0", "--bootstrap-server", nodes.bootstrap])
        self.addCleanup(console.close)
        nodes.wait_until(lambda: console.get("cluster")["healthy"] and console.get("groups/g")["lag"] == "6")
        self.assertEqual([one["target"]["name"] for one in findings(console, "minIsrOne")], ["loose"])
        with contextlib.closing(KafkaProducer(bootstrap_servers=nodes.bootstrap, acks=1)) as producer:
            producer.send("usual", b"a").get(TIMEOUT)
        self.assertEqual([one["target"]["name"] for one in findings(console, "weakAcks")], ["usual"])

        victim = 1 + console.get("cluster")["controller"] % 3
        lost, = (one["partition"] for one in console.get("topics/single")["partitions"] if one["leader"] == victim)
        nodes.processes[victim].send_signal(signal.SIGSTOP)
        topic = console.get("topics/single")
        self.assertEqual(pick(topic["partitions"][lost], "highWatermark", "sizeBytes"), (None, None))

        expected = [("nodeDown", f"node {victim}"), ("atMinIsr", "topic usual"), ("underReplicated", "topic loose"),
                    ("offlinePartitions", "topic single"), ("underMinIsr", "topic strict")]

        def with_symptoms():
            listed = findings(console, "nodeDown", "offlinePartitions", "underMinIsr")
            return [(one["kind"], one["object"]) for cause in listed for one in (cause, *cause["symptoms"])
                    if one["kind"] in dict(expected) and one["object"] != "topic __consumer_offsets"]

        nodes.wait_until(lambda: with_symptoms() == expected)
        offline, = findings(console, "offlinePartitions")
        self.assertEqual(pick(offline, "severity", "text", "advice"),
                         ("critical", f"Partition single-{lost} is offline, and cannot be read or written.",
                          f"Start node {victim}."))
        for path, names, values in (("topics/single", ("records", "offline", "unknownPartitions"), ("4", 1, 1)),
                                    ("groups/g", ("lag", "unknownPartitions"), ("4", 1))):
            nodes.wait_until(lambda p=path, n=names, v=values: tuple(map(console.request(p).json.get, n)) == v)
        self.assertEqual(pick(console.get("groups/g")["offsets"][0], "partition", "currentOffset", "lag", "error"),
                         (lost, "0", None, "it has no leader"))
        cluster = console.get("cluster")
        self.assertEqual(pick(cluster["nodes"][victim - 1], "state", "disks"), ("fenced", None))
        self.assertEqual(pick(cluster["affectedPartitions"][0], "topic", "partition", "state", "leader"),
                         ("single", lost, "offline", None))

        nodes.processes[victim].send_signal(signal.SIGCONT)
        nodes.wait_until(lambda: console.get("topics/single")["records"] == "6")
        for node in nodes.ids:
            nodes.kill(node)
        self.assertEqual(len(findings(console, "clusterUnreachable")), 1)
