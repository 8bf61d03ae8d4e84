"""`weir mirror` between data directories. tests/compat/programs_test.py runs it against Kafka."""
import json
import os

from mirror_cases import MirrorCase, sample
from support import wait_until


class Directories(MirrorCase):
    def setUp(self):
        super().setUp()
        self.source, self.target = ("--data", self.data), ("--data", os.path.join(self.folder, "copy"))


class Copies(Directories):
    def test_keeps_partitions_and_settings_and_resumes(self):
        self.create(self.source, 3, "--config", "cleanup.policy=compact", "--config", "retention.bytes=9000000")
        expected = self.put(sample(0, 50), "--partition", "2")
        self.assertEqual(self.mirror("--compression", "zstd"), 50)
        expected += self.put(sample(50, 5), "--partition", "2")
        self.assertEqual((self.mirror(), self.mirror(), self.stderr), (5, 0, ""))
        self.assertEqual([record | {"offset": 0} for record in self.copied()],
                         [record | {"topic": "orders", "partition": 2, "offset": 0} for record in expected])
        config = json.loads(self.weir(*self.target, "topic", "describe", "orders", "-o", "json"))["config"]
        self.assertEqual((config["cleanup.policy"], config["retention.ms"]), ("compact", "-1"))
        self.assertEqual(config["retention.bytes"], "-1")

    def test_merges_by_timestamp_across_several_polls(self):
        self.create(self.source, 3)
        expected = self.put(sample(0, 1000, padding=5000))
        self.mirror("--partitions", "1")
        self.assertEqual([record["timestamp"] for record in self.check_copy(expected, 1)],
                         [record["timestamp"] for record in expected])

    def test_keys_stay_in_their_partitions_when_the_target_grows(self):
        self.create(self.source, 3)
        expected = self.put(sample(0, 100))
        self.mirror("--partitions", "2", "--from-time", str(expected[40]["timestamp"]))
        self.weir(*self.target, "topic", "alter", "orders", "--partitions", "3")
        expected += self.put(sample(100, 100))
        self.mirror()
        self.check_copy(expected[40:], 2)

    def test_copies_records_without_keys_within_one_log(self):
        self.create(self.source, 4)
        self.weir(*self.source, "produce", "orders", "--partition", "3", stdin=b"a\nb\n")
        self.weir(*self.source, "mirror", "orders", "--to-topic", "two", "--partitions", "2")
        self.assertEqual(self.weir(*self.source, "consume", "two", "--partition", "1"), b"a\nb\n")

    def test_follows_new_topics_and_partitions(self):
        self.create(self.source, 1)
        self.create(self.target, 1)
        process = self.start(*self.arguments("--follow", "--topic", "shop.*"))
        self.put(sample(0, 3))
        wait_until(lambda: len(self.copied()) == 3)
        for name in ("shop.a-changelog", "other", "shop.b"):
            self.weir(*self.source, "topic", "create", name)
        self.weir(*self.source, "topic", "alter", "orders", "--partitions", "2")
        self.put(sample(3, 1), "--partition", "1")
        wait_until(lambda: b"shop.b" in self.weir(*self.target, "topic", "list") and len(self.copied()) == 4)
        self.stop(process)
        self.assertEqual(sorted(record["partition"] for record in self.copied()), [0, 0, 0, 1])
        self.assertEqual({name for name in self.weir(*self.target, "topic", "list").split() if name[:1] != b"_"},
                         {b"orders", b"orders.mirrored", b"shop.b", b"shop.b.mirrored"})


class Failures(Directories):
    def test_detects_recreated_topics(self):
        self.check_recreated_topics()

    def test_stops_at_a_rejected_record_and_resumes_there(self):
        self.create(self.source, 1)
        expected = self.put(sample(0, 4) + sample(4, 1, padding=5000) + sample(5, 3))
        self.assert_fails(1, "orders-0 offset 4", "another --compression",
                          arguments=self.arguments("--config", "max.message.bytes=1000", "--compression", "none"))
        self.weir(*self.target, "topic", "alter", "orders", "--delete-config", "max.message.bytes")
        self.assertEqual(self.mirror(), 4)
        self.check_copy(expected, 1)

    def test_skips_deleted_records_only_on_request(self):
        self.create(self.source, 1)
        expected = self.put(sample(0, 2))
        self.mirror()
        expected += self.put(sample(2, 8))[3:]
        self.weir(*self.source, "topic", "delete-records", "orders", "--partition", "0", "--before", "5")
        self.assert_fails(1, "2 to 4", "--accept-loss", arguments=self.arguments())
        self.mirror("--accept-loss")
        self.check_copy(expected, 1)

    def test_a_lost_or_damaged_position_does_not_duplicate_records(self):
        self.create(self.source, 1)
        self.put(sample(0, 2))
        self.mirror()
        self.weir(*self.target, "produce", "orders.mirrored", "--parse-key", stdin=b"orders/default\t[1]\n")
        self.assert_fails(6, "orders.mirrored", arguments=self.arguments())
        self.weir(*self.target, "topic", "delete", "orders.mirrored")
        self.assert_fails(2, "--append", arguments=self.arguments())
        self.assertEqual((self.mirror("--append"), self.mirror("--append"), len(self.copied())), (2, 0, 4))

    def test_a_target_that_has_become_shorter_is_refused(self):
        self.create(self.source, 1)
        self.put(sample(0, 2))
        self.mirror()
        saved = json.loads(self.weir(*self.target, "consume", "orders.mirrored").splitlines()[-1])
        self.assertGreaterEqual(saved["targetEnds"][0], 2)
        self.weir(*self.target, "produce", "orders.mirrored", "--parse-key",
                  stdin=f"orders/default\t{json.dumps(saved | {'targetEnds': [9]})}".encode())
        for _ in range(2):
            self.assert_fails(2, "orders-0", "had reached 9", "--accept-loss", arguments=self.arguments())
        self.mirror("--accept-loss")
        self.assertIn("may lack records", self.stderr)
        self.assertEqual((self.mirror(), self.stderr), (0, ""))

    def test_a_missing_source_creates_nothing(self):
        self.create(self.source, 1)
        for name in ("order", "x*"):
            self.assert_fails(3, name, arguments=self.arguments("--topic", name))
        self.assertFalse(os.path.exists(self.target[1]))
