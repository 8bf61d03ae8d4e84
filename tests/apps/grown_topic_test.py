"""The commands that read a whole topic give each key's records in order after the topic has grown."""
import json
import os
import pathlib
import shutil
from typing import Any

from mirror_cases import by_key, java_partition
from mirror_test import Directories
from serve_test import ServeCase
from support import TIMEOUT, expected_table, table, wait_until

Record = dict[str, Any]


class GrownCase(Directories):
    def setUp(self) -> None:
        super().setUp()
        self.expected: list[Record] = []

    def send(self, count: int, padding: int = 0) -> None:
        """Timestamps fall, so that a merge by time alone reverses a key. Padding spreads them over polls."""
        first = len(self.expected)
        self.expected += self.put([{"key": f"k{n % 41}", "value": f"v{n}" + "." * padding, "headers": [],
                                    "timestamp": 1_000_000_000_000 - n} for n in range(first, first + count)])

    def grow(self, log: tuple[str, str], partitions: int) -> None:
        self.weir(*log, "topic", "grow", self.topic, "--partitions", str(partitions), "--key-hash", "murmur2")

    def grow_without_cuts(self, partitions: int) -> None:
        self.weir(*self.source, "topic", "alter", self.topic, "--partitions", str(partitions),
                  "--config", "weir.key.hash=none")

    def rows(self, *arguments: str) -> list[Record]:
        return [json.loads(line) for line in self.weir(*arguments, "-o", "json").splitlines()]

    def check_order(self, records: list[Record]) -> None:
        self.assertEqual(len(records), len(self.expected))
        self.assertTrue(by_key(records) == by_key(self.expected))

    def described(self, log: tuple[str, str]) -> Record:
        return self.rows(*log, "topic", "describe", self.topic)[0]


class Mirrors(GrownCase):
    def test_the_copy_grows_in_order_between_runs_and_while_following(self) -> None:
        self.create(self.source, 2)
        self.send(100)
        self.mirror()
        self.send(300, padding=10_000)
        self.grow(self.source, 4)
        self.send(100)
        process = self.start(*self.arguments("--follow"))
        wait_until(lambda: len(self.described(self.target)["partitions"]) == 4)
        process.kill()
        process.wait()
        process = self.start(*self.arguments("--follow"))
        wait_until(lambda: len(self.copied()) == len(self.expected))
        self.grow(self.source, 8)
        self.send(100)
        wait_until(lambda: len(self.copied()) == len(self.expected))
        self.stop(process)
        self.assertEqual(self.mirror("--partition-by", "partition"), 0)
        copied = self.copied()
        self.check_order(copied)
        self.assertRegex(self.described(self.target)["config"]["weir.growth"], r"^2>4:[\d/]+;4>8:[\d/]+$")
        last = {record["key"]: record["partition"] for record in copied}
        self.assertEqual(last, {key: java_partition(key, 8) for key in last})

    def test_follows_a_target_that_grows_in_order(self) -> None:
        self.create(self.source, 3)
        self.create(self.target, 2)
        process = self.start(*self.arguments("--follow"))
        self.send(100)
        wait_until(lambda: len(self.copied()) == 100)
        self.grow(self.target, 4)
        self.send(100)
        wait_until(lambda: process.poll() is not None or len(self.copied()) == 200)
        self.stop(process)
        self.check_order(self.copied())
        self.assert_fails(2, "--key-delimiter cannot apply",
                          arguments=self.arguments("--append", "--mirror-id", "other", "--key-delimiter", ":"))

    def test_orders_a_growth_by_other_tools_from_a_position_of_0_3(self) -> None:
        self.create(self.source, 2)
        self.send(10)
        self.mirror("--partitions", "3", "--partition-by", "partition")
        saved = json.loads(self.weir(*self.target, "consume", "orders.mirrored").splitlines()[-1])
        added = ("keyHash", "growsWithSource", "families", "grownFrom")
        old = {name: value for name, value in saved.items() if name not in added}
        self.assertEqual(old["version"], 2)
        self.weir(*self.target, "produce", "orders.mirrored", "--parse-key",
                  stdin=f"orders/default\t{json.dumps(old)}\n".encode())
        self.send(100)
        self.grow_without_cuts(4)
        self.send(100)
        self.mirror()
        self.check_copy(self.expected, 2)

    def test_reports_records_that_an_added_partition_has_lost(self) -> None:
        self.create(self.source, 1)
        self.send(10)
        self.mirror()
        self.weir(*self.source, "topic", "alter", "orders", "--partitions", "2")
        self.send(41)
        self.weir(*self.source, "topic", "delete-records", "orders", "--partition", "1", "--before", "5")
        self.assert_fails(1, "offsets 0 to 4 of orders-1", "--accept-loss", arguments=self.arguments())
        self.assertEqual(self.mirror("--accept-loss"), 36)


class OtherTools(GrownCase):
    def test_new_readers_warn_once_of_keys_that_have_moved(self) -> None:
        self.create(self.source, 2)
        self.send(82)
        self.grow_without_cuts(4)
        self.send(82)
        for arguments in [(*self.source, "consume", "orders"), self.arguments(),
                          ("replay", "--from-dir", os.path.join(self.data, "log"), "--topic", "orders"),
                          (*self.source, "export", "orders", "--to-dir", os.path.join(self.folder, "files"),
                           "--value-format", "string")]:
            self.weir(*arguments)
            self.assertEqual(self.stderr.count("may be read out of order"), 1, arguments)

    def test_a_dead_letter_topic_does_not_grow_in_order(self) -> None:
        self.weir(*self.source, "topic", "create", "orders.dlq")
        self.assert_fails(2, "dead-letter topic",
                          arguments=(*self.source, "topic", "grow", "orders.dlq", "--partitions", "2"))


class Tiered(GrownCase, ServeCase):
    def test_a_topic_that_grew_twice_keeps_its_order_in_every_copy(self) -> None:
        bucket = pathlib.Path(self.folder, "bucket")
        config = self.file("server", weir_remote_url=f"file://{bucket}", remote_log_manager_task_interval_ms=50,
                           log_retention_check_interval_ms=50)
        self.serve(*self.source, "--listen", "0", "--config", config)
        self.create(self.source, 1, "--config", "remote.storage.enable=true", "--config", "segment.bytes=1048576",
                    "--config", "local.retention.bytes=1")
        self.send(250, padding=10_000)
        self.grow(self.source, 2)
        self.send(300, padding=10_000)
        self.grow(self.source, 4)
        self.send(82)
        # Larger than what is left of any segment, so that everything before it is uploaded.
        for partition in range(4):
            self.weir(*self.source, "produce", "orders", "--partition", str(partition), stdin=b"." * 1_048_000 + b"\n")
        ends = {row["partition"]: row["highWatermark"] - 1 for row in self.described(self.source)["partitions"]}

        def uploaded() -> dict[int, int]:
            manifests = [json.loads(path.read_bytes()) for path in bucket.glob("topics/*/*/manifest.json")]
            return {one["partition"]: max([0] + [part["nextOffset"] for part in one["segments"]]) for one in manifests}

        wait_until(lambda: uploaded() == ends)

        def keyed(records: list[Record]) -> list[Record]:
            return [record for record in records if record["key"] is not None]

        self.check_order(keyed(self.rows(*self.source, "consume", "orders")))
        self.mirror()
        self.check_order(keyed(self.copied()))
        self.assertEqual({(record["key"], record["partition"]) for record in keyed(self.copied())},
                         {(record["key"], java_partition(record["key"], 4)) for record in self.expected})
        self.mirror("--to-topic", "one", "--partitions", "1")
        self.check_order(keyed(self.rows(*self.target, "consume", "one")))

        backups, restored = f"file://{self.folder}/backups", ("--data", os.path.join(self.folder, "restored"))
        self.weir(*self.source, "backup", "--to", backups)
        self.server.terminate()
        self.server.communicate(timeout=TIMEOUT)
        self.check_order(keyed(self.rows("replay", "--from-dir", os.path.join(self.data, "log"), "--topic", "orders")))
        shutil.rmtree(self.data)

        self.check_order(self.rows("replay", "--from-dir", str(bucket)))
        self.weir(*self.target, "replay", "--from-dir", str(bucket), "--to", "replayed")
        self.check_order(self.rows(*self.target, "consume", "replayed"))
        counts = self.word_count(*self.source, "--from-dir", str(bucket), "--input", "orders")
        self.assertEqual(table(counts), expected_table(" ".join(record["value"] for record in self.expected).encode()))

        self.weir(*restored, "restore", "--from", backups)
        self.check_order(keyed(self.rows(*restored, "consume", "orders")))
