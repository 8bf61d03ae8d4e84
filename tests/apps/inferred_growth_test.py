"""Growth by tools that do not ask for order: the hash is inferred, and never makes a request fail."""
import contextlib
import json
import struct
import time

from raw_client import RawClient, string
from serve_test import ServeCase

INVALID_PARTITIONS, INVALID_REPLICA_ASSIGNMENT = 37, 39


class Inferred(ServeCase):
    def setUp(self) -> None:
        super().setUp()
        self.address = self.serve("--listen", "0")

    def fill(self, topic: str, keys: int = 10, partitions: int = 2) -> None:
        self.client(self.address, "topic", "create", topic, "--partitions", str(partitions))
        lines = "".join(f"k{n}=v\n" for n in range(keys))
        self.client(self.address, "produce", topic, "--key-separator", "=", stdin=lines.encode())

    def create_partitions(self, topic: str, count: int, timeout_ms: int = 30_000, brokers: tuple[int, ...] = ()) -> int:
        assignment = struct.pack(">i", len(brokers) or -1) + b"".join(struct.pack(">ii", 1, node) for node in brokers)
        body = struct.pack(">i", 1) + string(topic) + struct.pack(">i", count) + assignment
        with contextlib.closing(RawClient(self.address)) as client:
            reply = client.call(37, 0, body + struct.pack(">i?", timeout_ms, False))
        return struct.unpack_from(">h", reply.data, 8 + len(string(topic)))[0]

    def state(self, topic: str) -> tuple[int, str | None, list[tuple[int, int]]]:
        found = json.loads(self.client(self.address, "topic", "describe", topic, "-o", "json"))
        steps = [(step["from"], step["to"]) for step in found.get("growths", [])]
        return len(found["partitions"]), found["config"].get("weir.key.hash"), steps

    def warnings(self) -> str:
        self.server.terminate()
        return "".join(line for line in self.server.communicate()[1].splitlines(keepends=True) if "WARN" in line)

    def test_create_partitions_infers_the_hash_only_from_enough_keys(self) -> None:
        for topic, keys, count in [("few-keys", 9, 4), ("no-multiple", 10, 5), ("app-store-changelog", 10, 4)]:
            self.fill(topic, keys)
            self.assertEqual(self.create_partitions(topic, count), 0)
            self.assertEqual(self.state(topic), (count, None, []))

    def test_create_partitions_gives_notice_waits_its_turn_and_gives_up_order_for_other_counts(self) -> None:
        self.fill("t")
        self.assertEqual(self.create_partitions("t", 4, brokers=(77, 77)), INVALID_REPLICA_ASSIGNMENT)
        self.assertEqual(self.state("t"), (2, None, []))
        start = time.monotonic()
        self.assertEqual(self.create_partitions("t", 4), 0)
        self.assertGreaterEqual(time.monotonic() - start, 1.5)  # a slow machine only adds to it
        self.assertEqual(self.create_partitions("t", 8), 0)
        self.assertEqual(self.state("t"), (8, "murmur2", [(2, 4), (4, 8)]))
        self.assertEqual(self.create_partitions("t", 10), 0)
        self.assertEqual(self.state("t"), (10, None, [(2, 4), (4, 8)]))
        self.assertRegex(self.warnings(), r"^[^\n]*before=8 after=10: keys can move[^\n]*\n$")

    def test_an_impatient_request_succeeds_and_opens_the_new_partitions(self) -> None:
        self.fill("t")
        self.assertEqual(self.create_partitions("t", 4), 0)
        self.assertEqual(self.create_partitions("t", 6, timeout_ms=400), 0)
        self.assertEqual(self.state("t")[:2], (6, None))
        for partition in (2, 5):
            self.client(self.address, "produce", "t", "--partition", str(partition), stdin=b"v\n")
        self.assertEqual(len(self.client(self.address, "consume", "t").splitlines()), 12)

    def test_alter_gives_up_an_inferred_hash_but_not_one_of_topic_grow(self) -> None:
        for topic, force in [("plain", ()), ("forced", ("--force",))]:
            self.fill(topic)
            self.client(self.address, "topic", "alter", topic, "--partitions", "4")
            self.assertEqual(self.state(topic), (4, "murmur2", [(2, 4)]))
            self.client(self.address, "topic", "alter", topic, "--partitions", "6", *force)
            self.assertEqual(self.state(topic), (6, None, [(2, 4)]))
        self.fill("t")
        self.client(self.address, "topic", "alter", "t", "--partitions", "4")
        self.client(self.address, "topic", "grow", "t", "--partitions", "8")
        self.assertEqual(self.create_partitions("t", 10), INVALID_PARTITIONS)

    def test_a_topic_with_too_many_partitions_for_cuts_grows_without_them(self) -> None:
        self.fill("t", partitions=1700)
        self.assertEqual(self.create_partitions("t", 3400), 0)
        self.assertEqual(self.state("t"), (3400, None, []))
        self.assertIn("before=1700 after=3400: keys can move", self.warnings())
