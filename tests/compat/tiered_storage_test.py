"""A history of twenty times the local retention is read exactly while leaders are killed and MinIO is restarted."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import kafka
import served

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
import minio
from nodes import Nodes

PARTITIONS = 4
LOCAL_BYTES = 16384 * (8 if served.FULL else 1)
LINES = 25 * PARTITIONS * LOCAL_BYTES // 100


class TieredStorage(unittest.TestCase):
    def setUp(self):
        kafka.require()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.store = minio.start(self)
        self.enterContext(mock.patch.dict(os.environ, self.store.env))
        self.nodes = self.enterContext(Nodes(self.folder, served.WEIR, settings={
            "weir.remote.url": self.store.url("shop"), "remote.log.manager.task.interval.ms": 100}))
        self.lines = [f"w{line % 101} line{line} {'x' * 85}" for line in range(LINES)]

    def leader(self):
        return self.nodes.rows("topic", "describe", "lines")[0]["partitions"][0]["leader"]

    def is_tiered(self, node):
        try:
            sizes = [path.stat().st_size for path in self.nodes.data(node).glob("log/lines-*/*.log")]
        except FileNotFoundError:
            return False
        return sum(sizes) < 3 * PARTITIONS * LOCAL_BYTES

    def produce(self, lines):
        self.nodes.weir("produce", "lines", "--config", "batch.size=4000", stdin="".join(f"{line}\n" for line in lines))

    def start(self, name, command):
        with open(self.folder / name, "wb") as output, open(self.folder / f"{name}.err", "wb") as errors:
            process = self.enterContext(subprocess.Popen(command, stdout=output, stderr=errors))
        self.addCleanup(process.kill)
        return process

    def result(self, name, process):
        self.assertEqual(process.wait(kafka.TIMEOUT), 0, (self.folder / f"{name}.err").read_text() + self.nodes.logs())
        return (self.folder / name).read_text().splitlines()

    def test_word_count_and_a_java_consumer_read_from_offset_0(self):
        settings = {"remote.storage.enable": "true", "retention.ms": -1, "local.retention.bytes": LOCAL_BYTES,
                    "segment.bytes": LOCAL_BYTES}
        self.nodes.weir("topic", "create", "lines", "--partitions", str(PARTITIONS), "--replication-factor", "3",
                        *(f"--config={name}={value}" for name, value in settings.items()))
        self.produce(self.lines[:LINES // 2])
        killed = self.leader()
        self.nodes.kill(killed)
        self.store.kill()
        self.produce(self.lines[LINES // 2:])
        self.store.start()
        self.nodes.start(killed)
        self.nodes.wait_until(lambda: all(map(self.is_tiered, self.nodes.ids)))
        self.nodes.await_healthy()

        # Both readers start during an outage, and would fail if they were reset.
        self.store.kill()
        counter = self.start("counts", [os.path.join(os.environ["WEIR_BIN_DIR"], "word_count"), "--until-end",
                                        "--bootstrap-server", self.nodes.bootstrap,
                                        "--state-dir", self.folder / "state"])
        consumer = self.start("consumed", kafka.command(
            "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", self.nodes.bootstrap, "--topic",
            "lines", "--from-beginning", "--isolation-level", "read_committed", "--max-messages", str(LINES),
            "--command-property", "max.partition.fetch.bytes=4000", "--formatter-property", "print.partition=true",
            "--formatter-property", "print.offset=true"))
        self.nodes.wait_until(lambda: "cannot read tiered records" in self.nodes.logs())
        self.store.start()
        self.nodes.wait_until(lambda: (self.folder / "consumed").stat().st_size > 0)
        killed = self.leader()
        self.nodes.kill(killed)
        self.nodes.start(killed)

        offsets, values = {}, []
        for row in self.result("consumed", consumer):
            partition, offset, value = row.split("\t")
            offsets.setdefault(partition, []).append(int(offset.removeprefix("Offset:")))
            values.append(value)
        self.assertTrue(sorted(values) == sorted(self.lines), "the Java consumer read other lines")
        self.assertTrue(all(read == list(range(len(read))) for read in offsets.values()), "an offset is missing")
        expected = {"x" * 85: LINES} | {f"line{line}": 1 for line in range(LINES)}
        expected |= {f"w{word}": len(range(word, LINES, 101)) for word in range(101)}
        counts = {word: int(count) for count, word in (row.split("\t") for row in self.result("counts", counter))}
        self.assertTrue(counts == expected, "word_count has other counts")
