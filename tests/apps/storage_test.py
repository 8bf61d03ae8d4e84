"""Lost, damaged, linked and locked files, as each reader and `weir log recover` see them."""

import fcntl
import json
import shutil
import struct
from pathlib import Path

from support import Case


def lines(offsets):
    return b"".join(b"v%02d\n" % offset for offset in offsets)


def rewrite(change):
    return lambda path: path.write_bytes(change(path.read_bytes()))


def first_batch_size(data):
    return 12 + struct.unpack_from(">i", data, 8)[0]


def add(batch, position, layout, delta):
    """Adds to a field of the first or second batch of a segment."""

    def change(old):
        data = bytearray(old)
        at = batch * first_batch_size(data) + position
        struct.pack_into(layout, data, at, struct.unpack_from(layout, data, at)[0] + delta)
        return data

    return rewrite(change)


# Name, damage to a segment of ten offsets, and the offsets within it that become unreadable.
DAMAGES = [
    ("removed", Path.unlink, (0, 10)),
    ("emptied", rewrite(lambda data: b""), (0, 10)),
    ("zeroed", rewrite(lambda data: bytes(len(data))), (0, 10)),
    ("truncated between batches", rewrite(lambda data: data[: first_batch_size(data)]), (5, 10)),
    ("truncated inside a batch", rewrite(lambda data: data[:-7]), (5, 10)),
    ("record byte", add(0, 68, "B", 1), (0, 5)),
    ("length", add(0, 8, ">i", 3), (0, 5)),
    ("magic", add(0, 16, "B", -1), (0, 5)),
    ("last offset delta", add(0, 23, ">i", 2), (0, 5)),
    ("first base offset lower", add(0, 0, ">q", -1), (0, 5)),
    ("first base offset higher", add(0, 0, ">q", 1), (0, 5)),
    ("second base offset lower", add(1, 0, ">q", -1), (5, 10)),
    ("second base offset higher", add(1, 0, ">q", 1), (5, 10)),
]


class StorageCase(Case):
    def setUp(self):
        super().setUp()
        self.log = Path(self.data, "log")
        self.partition = self.log / "t-0"
        self.backup = Path(self.folder, "backup")

    def create(self, topic, *settings, code=0):
        options = [part for setting in settings for part in ("--config", setting)]
        self.weir("topic", "create", topic, *options, code=code)

    def fill(self, *settings):
        """Topic t gets three segments of two batches of five records, and a backup."""
        self.create("t", "segment.bytes=300", "index.interval.bytes=1", *settings)
        for first in range(0, 30, 5):
            self.produce(range(first, first + 5))
        shutil.copytree(self.data, self.backup)

    def produce(self, offsets):
        records = b"".join(b"k\t" + lines([offset]) for offset in offsets)
        self.weir("produce", "t", "--parse-key", "--config", "linger.ms=10000", stdin=records)

    def reset(self):
        shutil.rmtree(self.data)
        shutil.copytree(self.backup, self.data)

    def segment(self, base, suffix="log"):
        return self.partition / f"{base:020}.{suffix}"

    def restore(self, path):
        shutil.copy(self.backup / path.relative_to(self.data), path)

    def replay(self, *arguments, code=0):
        return self.weir("replay", "--from-dir", str(self.log), "--topic", "t", *arguments, code=code)


class ReaderVerdicts(StorageCase):
    def assert_all_readers_miss(self, first, end):
        findings = map(json.loads, self.weir("log", "verify", self.data, "-o", "json", code=6).splitlines())
        self.assertIn(first, [one.get("firstOffset") for one in findings if one.get("severity") == "damage"])
        self.assertEqual(self.replay(code=6), lines([*range(first), *range(end, 30)]))
        self.assertIn(f"offsets {first} to {end - 1} are lost", self.stderr)
        self.assertEqual(self.weir("consume", "t", code=6), lines(range(first)))
        self.assertEqual(self.weir("consume", "t", "--partition", "0", "--offset", str(end)), lines(range(end, 30)))
        self.assertEqual(self.weir("consume", "t", "--group", "g", code=6), lines(range(first)))
        self.word_count("--input", "t", code=6)
        self.weir("log", "recover", code=6)

    def check_damages(self, base):
        self.fill()
        for name, damage, (first, end) in DAMAGES:
            with self.subTest(name):
                self.reset()
                damage(self.segment(base))
                self.assert_all_readers_miss(base + first, base + end)
                self.restore(self.segment(base))
                self.weir("log", "recover")
                self.assertEqual(self.weir("consume", "t", "--group", "new"), lines(range(30)))

    def test_first_segment(self):
        self.check_damages(0)

    def test_middle_segment(self):
        self.check_damages(10)

    def test_newest_segment(self):
        self.check_damages(20)

    def test_lost_folder(self):
        self.fill()
        shutil.rmtree(self.partition)
        self.assert_all_readers_miss(0, 30)

    def test_compaction_does_not_hide_a_lost_segment(self):
        self.fill("cleanup.policy=compact")
        self.weir("topic", "compact", "t")
        self.weir("log", "verify")
        self.assertEqual(self.replay(), lines(range(19, 30)))
        self.segment(10).unlink()
        for command in (("topic", "compact", "t"), ("consume", "t"), ("log", "verify")):
            self.weir(*command, code=6)
        self.replay(code=6)


class Repairs(StorageCase):
    def test_derived_files_are_rebuilt_byte_for_byte(self):
        self.fill()
        paths = [self.segment(base, suffix) for base in (0, 20) for suffix in ("index", "timeindex")]
        for path in [*paths, self.partition / "leader-epoch-checkpoint", self.partition / "partition.metadata"]:
            for damage in (Path.unlink, rewrite(lambda data: b"\1" * len(data))):
                with self.subTest(path.name):
                    original = path.read_bytes()
                    damage(path)
                    self.assertIn(f"{path.name}: rebuilt", self.weir("log", "recover").decode())
                    self.assertNotIn("correct the path", self.stderr)
                    self.assertEqual(path.read_bytes(), original)
        self.assertIn(b"nothing to recover", self.weir("log", "recover"))

    def test_a_segment_can_be_restored_after_further_writes(self):
        self.fill()
        for name, damage, _ in DAMAGES[:5]:
            with self.subTest(name):
                self.reset()
                damage(self.segment(20))
                self.produce([30])
                self.restore(self.segment(20))
                self.weir("log", "recover")
                self.assertEqual(self.weir("consume", "t"), lines(range(31)))

    def test_an_accepted_loss_is_skipped_by_every_reader(self):
        self.fill()
        for bases in ([0], [10], [20], [0, 10, 20]):
            with self.subTest(bases):
                self.reset()
                for base in bases:
                    self.segment(base).unlink()
                self.assertIn(b"marked as lost", self.weir("log", "recover", "--accept-loss"))
                self.produce([30])
                left = lines(offset for offset in range(31) if offset // 10 * 10 not in bases)
                self.assertEqual(self.weir("consume", "t"), left)
                self.assertEqual(self.replay(), left)
                self.weir("log", "verify")


class Copies(StorageCase):
    def test_an_incomplete_backup_is_not_complete(self):
        self.fill()
        self.segment(20).unlink()
        self.data += "-new"
        totals = json.loads(self.replay("--to", "t", "-o", "json", code=6))
        self.assertEqual((totals["records"], totals["lostOffsets"], totals["complete"]), (20, 10, False))

    def test_settings_are_copied_or_named(self):
        settings = ["cleanup.policy=compact", "max.message.bytes=5000000", "message.timestamp.type=LogAppendTime"]
        self.create("t", "retention.ms=3600000", *settings)
        record = b"k\t" + b"v" * 2_000_000 + b"\n"
        self.weir("produce", "t", "--parse-key", "--config", "max.request.size=5000000", stdin=record)
        original = json.loads(self.weir("consume", "t", "-o", "json"))
        self.data += "-new"
        self.replay("--to", "t")
        self.assertIn("retention.ms=3600000 was not copied", self.stderr)
        self.assertIn("1 record of 1 partition ", self.stderr)
        self.assertEqual(json.loads(self.weir("consume", "t", "-o", "json")), original)
        for setting in settings:
            self.assertIn(setting, self.weir("topic", "describe", "t").decode())


class Folders(StorageCase):
    def test_a_topic_with_a_long_name_is_deleted(self):
        for name in ("x" * 224, "x" * 249):
            self.create(name)
            self.weir("produce", name, stdin=b"a\n")
            shutil.copytree(self.log / f"{name}-0", self.backup)
            self.weir("topic", "delete", name)
            self.assertEqual(list(self.log.glob("x*")), [])
            self.backup.rename(self.log / f"{name}-0")  # as release 0.1 left it
            self.weir("log", "recover")
            self.assertEqual(list(self.log.glob("x*")), [])

    def test_a_linked_partition_is_served_and_its_target_survives_deletion(self):
        self.fill()
        target = self.partition.rename(Path(self.folder, "disk2"))
        self.partition.symlink_to(target)
        (target / "notes.txt").write_text("keep")
        self.produce([30])
        self.assertNotIn("WARN", self.stderr)
        self.weir("log", "verify")
        self.assertEqual(self.replay(), lines(range(31)))
        away = target.rename(Path(self.folder, "unmounted"))
        self.assert_fails(1, "symbolic link", arguments=("produce", "t"), stdin=b"a\n")
        away.rename(target)
        self.assertEqual(self.weir("consume", "t"), lines(range(31)))
        before = sorted(target.iterdir())
        self.weir("topic", "delete", "t")
        self.assertIn(str(target), self.stderr)
        self.assertEqual(sorted(target.iterdir()), before)
        self.assertEqual(list(self.log.glob("t-0*")), [])

    def test_a_foreign_folder_is_not_taken_for_a_deleted_partition(self):
        self.create("t")
        (self.log / "notes.to-delete").mkdir()
        self.create("u")
        self.assertTrue((self.log / "notes.to-delete").exists())

    def test_the_lock_that_kafka_takes_keeps_writers_out(self):
        self.create("t")
        with (self.log / ".lock").open("r+") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            for command in (("produce", "t"), ("log", "recover")):
                self.assert_fails(1, "LOCKED", "Kafka", arguments=command, stdin=b"a\n")
        self.assertEqual(self.weir("consume", "t"), b"")


class KafkaSettings(StorageCase):
    def test_safety_settings_without_effect_are_warned_of(self):
        self.create("t", "min.insync.replicas=2", "flush.messages=1", "flush.ms=5")
        self.assertIn("min.insync.replicas=2 has no effect", self.stderr)
        self.assertNotIn("flush.messages=1 has", self.stderr)
        self.weir("topic", "alter", "t", "--config", "weir.durability=memory")
        self.assertIn("flush.messages=1 has no effect", self.stderr)
        self.assertIn("flush.ms=5 has no effect", self.stderr)

    def test_values_that_kafka_accepts(self):
        self.create("t", "cleanup.policy=", "preallocate=TRUE", "remote.storage.enable=false", "local.retention.ms=-2")
        self.create("u", "remote.storage.enable=TRUE", code=2)
        self.create("v", "weir.ordered=TRUE")
        self.assert_fails(2, "weir.ordered", arguments=("topic", "alter", "v", "--partitions", "2"))
