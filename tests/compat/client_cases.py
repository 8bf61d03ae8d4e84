"""Tests that every client library passes against `weir serve`. A subclass names the driver (clients/README.md)."""
import unittest

import served
from served import ClientError


class ClientCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        command = cls.driver()
        cls.server = cls.enterClassContext(served.Server())
        cls.client = cls.enterClassContext(served.Driver(*command, cls.server.address))

    def setUp(self):
        self.name = self._testMethodName

    def read(self, topic, last):
        """The committed values up to `last`, read by a new group."""
        self.client("join", topic, f"{topic}-reader", topic)
        self.client.wait_until(lambda: last in self.client.records[topic])
        self.client("leave", topic)
        return self.client.records[topic]


class Basics:
    codecs = served.CODECS

    def test_codecs(self):
        for codec in self.codecs:
            with self.subTest(codec):
                # Some clients send a batch uncompressed unless compression makes it smaller.
                values = [f"{codec} {i} " + "é" * 200 for i in range(50)]
                self.client("create", codec, 1)
                self.client("produce", codec, 0, codec, *values)
                self.assertEqual(self.server.stored_codec(codec), codec)
                self.assertEqual(self.read(codec, values[-1]), values)

    def test_rebalance(self):
        client, topic, group = self.client, self.name, self.name
        assigned, records = client.assigned, client.records

        def round_trip(label):
            for partition in range(4):
                client("produce", topic, partition, "none", f"{label}{partition}")
            client.wait_until(lambda: {f"{label}{i}" for i in range(4)} <= {*records["first"], *records["second"]})

        client("create", topic, 4)
        client("join", "first", group, topic)
        round_trip("a")
        client("join", "second", group, topic)
        client.wait_until(lambda: len(assigned["first"]) == len(assigned["second"]) == 2)
        moved = assigned["second"]
        self.assertEqual(sorted(assigned["first"] + moved), [0, 1, 2, 3])
        self.assertEqual(client("members", group), ["2"])
        round_trip("b")
        client("leave", "first")
        client.wait_until(lambda: len(assigned["second"]) == 4)
        round_trip("c")
        client("leave", "second")

        # Each member resumed at the offsets that the other had committed.
        self.assertCountEqual(records["second"], [f"b{i}" for i in moved] + ["c0", "c1", "c2", "c3"])
        self.assertCountEqual(records["first"] + records["second"], [f"{a}{i}" for a in "abc" for i in range(4)])
        self.assertEqual(client("committed", group, topic), ["12"])
        self.assertIn(group, client("groups"))
        client("delete-group", group)
        self.assertNotIn(group, client("groups"))

    def test_topic_administration(self):
        client, topic = self.client, self.name
        client("create", topic, 2)
        with self.assertRaisesRegex(ClientError, "(?i)exists"):
            client("create", topic, 2)
        self.assertIn(topic, client("topics"))
        client("grow", topic, 5)
        self.assertEqual(client("partitions", topic), ["5"])
        client("set", topic, "retention.ms", 3600000)
        self.assertEqual(client("get", topic, "retention.ms"), ["3600000"])
        client("delete", topic)
        self.assertNotIn(topic, client("topics"))


class Transactions:
    def test_commit_and_abort(self):
        client, topic = self.client, self.name
        client("create", topic, 1)
        for end, values in (("commit", "ab"), ("abort", "cd"), ("commit", "ef")):
            client("begin", "writer", topic)
            client("send", "writer", topic, *values)
            client(end, "writer")
        self.assertEqual(self.read(topic, "f"), list("abef"))

    def test_offsets_in_a_transaction(self):
        client, source, target, group = self.client, "source", "target", self.name
        client("create", source, 1)
        client("create", target, 1)
        client("produce", source, 0, "none", *"abcde")
        for count, end, committed in ((2, "commit", "2"), (2, "abort", "2"), (3, "commit", "5")):
            client("copy", group, source, target, count, end)
            self.assertEqual(client("committed", group, source), [committed])
        self.assertEqual(self.read(target, "e"), list("abcde"))

    def test_fencing(self):
        client, topic = self.client, self.name
        client("create", topic, 1)
        for producer in ("old", "new"):
            client("begin", producer, topic)
            client("send", producer, topic, producer)
        with self.assertRaisesRegex(ClientError, "(?i)fenced|epoch"):
            client("commit", "old")
        client("commit", "new")
        self.assertEqual(self.read(topic, "new"), ["new"])
