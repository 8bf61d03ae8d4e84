"""A transaction index that is deleted or shortened exposes no aborted record."""
import contextlib
import json
import shutil
import struct
import subprocess
from pathlib import Path

from raw_client import batch, crc32c
from storage_test import StorageCase, add, rewrite
from support import DATA, TIMEOUT
from timer_rigs import WEIR, Node, Server

# From Kafka's txn-segments-0.dump.txt.
COMMITTED = [1, 2, 3, 7, 9, 10, 11, 15, 18, 19, 20, 24]
ENTRY_BYTES = 34
DAMAGES = {
    "deleted": Path.unlink,
    "emptied": rewrite(lambda data: b""),
    "without its last entry": rewrite(lambda data: data[:-ENTRY_BYTES]),
    "cut inside an entry": rewrite(lambda data: data[:-5]),
}
READ_COMMITTED = ("consume", "t", "--isolation-level", "read_committed", "-o", "json")


def field(output, name):
    return [json.loads(line)[name] for line in output.splitlines()]


class StoppedDirectory(StorageCase):
    def setUp(self):
        super().setUp()
        self.create("t", "retention.ms=-1", f"segment.ms={2**60}")
        self.partition.mkdir(exist_ok=True)
        for path in Path(DATA, "log/dump/txn-segments-0").glob("0*"):
            shutil.copy(path, self.partition)
        self.kafka_indexes = self.indexes()
        self.weir("log", "recover")
        self.produce([26])
        shutil.copytree(self.data, self.backup)

    def indexes(self):
        return {path: path.read_bytes() for path in self.partition.glob("*.txnindex")}

    def assert_hidden_and_rebuilt(self):
        for output in (self.weir(*READ_COMMITTED), self.replay("-o", "json")):
            self.assertEqual(field(output, "offset"), [*COMMITTED, 26])
        self.produce([27])
        self.assertIn("transaction index", self.stderr)
        self.assertEqual(self.indexes(), self.kafka_indexes)

    def test_readers_do_without_the_index_and_a_writer_rebuilds_it(self):
        for name, damage in DAMAGES.items():
            with self.subTest(name):
                self.reset()
                for path in self.kafka_indexes:
                    damage(path)
                self.assert_hidden_and_rebuilt()

    def test_without_a_manifest_as_in_older_releases_and_without_snapshots(self):
        for pattern in ("*.txnindex", "*.snapshot", "transaction-indexes"):
            paths = list(Path(self.data).rglob(pattern))
            self.assertTrue(paths, pattern)
            for path in paths:
                path.unlink()
        self.assert_hidden_and_rebuilt()

    def manifest(self):
        """{base offset: (segment size, entry count, CRC)}"""
        topic_id = (self.partition / "partition.metadata").read_text().split()[-1]
        data = Path(self.data, f"wal/checksums/{topic_id}-0/transaction-indexes").read_bytes()
        self.assertEqual(struct.unpack_from(">8sII", data), (b"WEIRTXI1", crc32c(data[12:]), len(data[16:]) // 24))
        return {entry[0]: entry[1:] for entry in struct.iter_unpack(">qQII", data[16:])}

    def test_a_segment_that_matches_the_manifest_is_not_scanned(self):
        index = self.kafka_indexes[self.segment(11, "txnindex")]
        recorded = (self.segment(11).stat().st_size, len(index) // ENTRY_BYTES, crc32c(index))
        add(1, 16, "B", 7)(self.segment(11))  # a scan would stop at this magic byte and drop the entry
        self.produce([27])
        self.assertEqual(self.manifest()[11], recorded)
        self.segment(11, "txnindex").unlink()
        self.produce([28])
        self.assertNotIn(11, self.manifest())
        self.assertEqual(self.weir(*READ_COMMITTED, code=6), b"")
        self.assertIn("the outcome of the transaction at offset 0 is unknown", self.stderr)

    def test_replay_skips_a_transaction_whose_marker_may_be_lost(self):
        self.segment(11).unlink()
        self.segment(11, "txnindex").unlink()
        self.assertEqual(field(self.replay("-o", "json", code=6), "offset"), [1, 2, 3, 7, 18, 19, 20, 24, 26])
        self.assertIn("began at offset 0 may be lost", self.stderr)
        self.assertIn(0, field(self.replay("--uncommitted", "-o", "json", code=6), "offset"))


class RunningServer(StorageCase):
    def start(self, rig_class, *settings):
        """Writes a committed and an aborted value of one key. Sealed and active segments have an abort."""
        rig = rig_class(self.enterContext(contextlib.ExitStack()), {})
        rig.start()
        rig.weir("topic", "create", "t", "--config", "segment.bytes=200", *settings)
        self.client = rig.client()
        self.producer, self.sequence = self.client.init_producer("tx"), 0
        self.transact(b"committed", True)
        for _ in range(7):
            self.transact(b"aborted", False)
        rig.wait_until(lambda: len(list(rig.data.glob("log/t-0/*.txnindex"))) == 7)
        return rig

    def transact(self, value, commit):
        self.assertEqual(self.client.add_partition("tx", self.producer), 0)
        self.assertEqual(self.client.produce(batch(value, self.producer, self.sequence, True), "tx"), 0)
        self.assertEqual(self.client.end_transaction("tx", self.producer, commit), 0)
        self.sequence += 1

    def delete_indexes(self, rig):
        for path in list(rig.data.glob("log/t-0/*.txnindex")):
            path.unlink()

    def test_a_node_rebuilds_the_indexes_after_a_stop_and_after_a_crash(self):
        rig = self.start(Node)
        for end in (rig.nodes.stop, rig.nodes.kill):
            end(1)
            self.delete_indexes(rig)
            rig.nodes.start(1)
            rig.nodes.await_healthy()
            self.assertEqual(field(rig.weir(*READ_COMMITTED), "value"), ["committed"])
            self.assertEqual(len(list(rig.data.glob("log/t-0/*.txnindex"))), 7)

    def test_indexes_that_are_deleted_under_a_server_reach_neither_readers_nor_compaction(self):
        rig = self.start(Server, "--config", "cleanup.policy=compact")
        self.delete_indexes(rig)
        self.transact(b"aborted", False)
        remote = subprocess.check_output([WEIR, "--bootstrap-server", rig.address, *READ_COMMITTED], timeout=TIMEOUT)
        for output in (remote, rig.weir(*READ_COMMITTED)):
            self.assertEqual(field(output, "value"), ["committed"])
        self.assertIn("was deleted or changed while in use", rig.output())
        rig.processes[0].terminate()
        self.assertEqual(rig.processes[0].wait(), 0)
        rig.weir("topic", "compact", "t")
        self.assertEqual(rig.stored("t").count(b"aborted"), 1)  # in the active segment
        self.assertEqual(field(rig.weir(*READ_COMMITTED), "value"), ["committed"])
