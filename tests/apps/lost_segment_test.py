"""A lost segment revives neither aborted records nor deleted keys."""

import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

from storage_test import StorageCase, add, lines
from support import DATA

# The committed and non-transactional offsets of each segment, from Kafka's txn-segments-0.dump.txt.
VISIBLE = {0: [1, 2, 3], 5: [7, 9, 10], 11: [11, 15], 18: [18, 19, 20], 24: [24]}


class LostSegments(StorageCase):
    def assert_committed(self, offsets):
        options = ("--isolation-level", "read_committed", "-o", "json")
        for output in (self.weir("consume", "t", *options), self.replay("-o", "json")):
            self.assertEqual([json.loads(line)["offset"] for line in output.splitlines()], offsets)

    def fill_with_transactions(self):
        self.create("t", "retention.ms=-1", f"segment.ms={2**60}")
        self.partition.mkdir(exist_ok=True)
        for path in Path(DATA, "log/dump/txn-segments-0").glob("0*"):
            shutil.copy(path, self.partition)
        self.weir("log", "recover")
        self.produce([26])
        shutil.copytree(self.data, self.backup)

    def test_a_consumer_stops_at_a_transaction_whose_marker_may_be_lost(self):
        self.fill_with_transactions()
        # The lost segment, the first offset to read, the records before the error, and the undecided transaction.
        for lost, start, offsets, undecided in ((11, 0, [], 0), (11, 1, [1, 2, 3, 7], 9), (5, 0, [1, 2, 3], None),
                                                (24, 0, [1, 2, 3, 7, 9, 10, 11, 15, 18, 19, 20], 22)):
            with self.subTest(lost=lost, start=start):
                self.reset()
                self.segment(lost).unlink()
                for _ in ("without a writer", "after a writer has opened the partition"):
                    output = self.weir("consume", "t", "--partition", "0", "--offset", str(start), "-o", "json",
                                       "--isolation-level", "read_committed", code=6)
                    self.assertEqual([json.loads(line)["offset"] for line in output.splitlines()], offsets)
                    self.assertIn(f"offsets {lost} to ", self.stderr)
                    self.assertEqual(f"transaction at offset {undecided} is" in self.stderr, undecided is not None)
                    self.produce([27])

    def test_records_stay_aborted_when_their_marker_is_lost(self):
        self.fill_with_transactions()
        segments = VISIBLE | {24: [24, 26]}
        for lost in ([11], [5, 11], [24]):
            with self.subTest(lost):
                self.reset()
                for base in lost:
                    self.segment(base).unlink()
                left = [offset for base in segments if base not in lost for offset in segments[base]]
                self.weir("log", "recover", "--accept-loss")
                self.assert_committed(left)
                self.assertIn(b"nothing to recover", self.weir("log", "recover"))
                self.segment(lost[0], "txnindex").unlink()
                self.weir("log", "recover")
                self.assert_committed(left)

    def test_a_lost_last_segment_is_reported_without_the_recovery_points(self):
        self.fill()
        (self.log / "recovery-point-offset-checkpoint").unlink()
        max(self.partition.glob("*.log")).unlink()
        self.weir("backup", "--to", str(Path(self.folder, "backups")), code=6)
        self.assertIn("were durable and are gone", self.stderr)

    def test_a_last_segment_that_is_lost_with_a_file_of_wal_is_reported(self):
        self.create("t")
        with subprocess.Popen(self.command("weir", "serve", "--listen", "0"), stdout=subprocess.PIPE) as server:
            self.assertIn(b"listening", server.stdout.readline())
            self.weir("produce", "t", stdin=b"a\nb\n")
            server.kill()
        max(self.partition.glob("*.log")).unlink()
        watermarks = Path(self.data, "wal/watermarks")
        aside = watermarks.rename(Path(self.folder, "aside"))
        self.weir("consume", "t", code=6)
        self.assertIn("offsets 0 to 1 of t-0 are missing", self.stderr)
        self.assertIn("run `weir log seal`", self.stderr)
        for path in Path(self.data).glob("wal/*.wal"):
            path.unlink()
        self.weir("consume", "t")
        self.assertIn("its last records may be missing", self.stderr)
        aside.rename(watermarks)
        self.weir("produce", "t", stdin=b"c\n")
        self.assertIn("offsets 0 to 1 were durable and are gone; the log continues at 2", self.stderr)

    def test_watermarks_beyond_the_write_ahead_log_are_a_warning(self):
        """As in a copy of a running directory."""
        self.create("t")
        with subprocess.Popen(self.command("weir", "serve", "--listen", "0"), stdout=subprocess.PIPE) as server:
            self.assertIn(b"listening", server.stdout.readline())
            self.weir("produce", "t", stdin=b"a\n")
            server.send_signal(signal.SIGSTOP)
            os.waitpid(server.pid, os.WUNTRACED)
            shutil.copytree(self.data, self.backup, ignore=shutil.ignore_patterns("socket"))
            server.send_signal(signal.SIGCONT)
            self.weir("produce", "t", stdin=b"b\nc\n")
            server.kill()
        shutil.copy(Path(self.data, "wal/watermarks"), Path(self.backup, "wal"))
        self.reset()
        self.weir("produce", "t", stdin=b"d\n")
        self.assertIn("partition=t-0 offsets=1-2", self.stderr)

    def test_records_after_damage_survive_a_second_crash_without_a_write_ahead_log(self):
        self.fill()
        shutil.rmtree(Path(self.data, "wal"))
        for name in (".kafka_cleanshutdown", "recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
            (self.log / name).unlink()
        add(0, 68, "B", 1)(self.segment(10))
        with subprocess.Popen(self.command("weir", "serve", "--listen", "0"), stdout=subprocess.PIPE) as server:
            self.assertIn(b"listening", server.stdout.readline())
            server.kill()
        self.produce([30])
        self.assertEqual(self.weir("consume", "t", "--partition", "0", "--offset", "20"), lines(range(20, 31)))

    def test_tombstones_are_kept_while_the_first_segment_is_lost(self):
        self.create("t", "cleanup.policy=compact", "delete.retention.ms=0", "segment.bytes=100")
        for record in (b"a=1", b"a=-", b"b=2", b"c=3"):
            self.weir("produce", "t", "--key-separator", "=", "--null-marker", "-", stdin=record)
        self.segment(0).rename(self.backup)
        for _ in range(2):
            self.assert_fails(6, "offsets 0 to 0", "`weir log recover --accept-loss`",
                              arguments=("topic", "compact", "t"))
        self.backup.rename(self.segment(0))
        records = map(json.loads, self.weir("consume", "t", "-o", "json").splitlines())
        self.assertEqual({one["key"]: one["value"] for one in records}, {"a": None, "b": "2", "c": "3"})
