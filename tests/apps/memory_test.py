"""Servers and programs under a small weir.memory.max.bytes."""
import collections
import contextlib
import json
import os
import pathlib
import random
import re
import resource
import socket
import struct
import subprocess
from unittest import mock

import metrics_test
import raw_client
from support import SEED, Case, expected_table, table, wait_until

MIB = 1 << 20
SMALL = ("--config", f"weir.memory.max.bytes={MIB}")  # 64 KiB of results fit in memory


def request(key: int, version: int, body: bytes) -> bytes:
    return raw_client.blob(struct.pack(">hhi", key, version, 1) + raw_client.string("slow") + body)


class SlowClients(metrics_test.MetricsCase):
    BUDGET = 128 * MIB
    SHARE = BUDGET // 4

    def setUp(self) -> None:
        super().setUp()
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        if limits[1] < 2048:
            self.skipTest("the limit on open files is below 2,048")
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        self.weir("topic", "create", "t")
        self.weir("produce", "t", stdin=(b"x" * 900_000 + b"\n") * 8)
        self.metrics = self.serve(f"weir.memory.max.bytes={self.BUDGET}")
        self.healthy = self.enterContext(contextlib.closing(raw_client.RawClient(self.kafka)))

    def slow_client(self, sent: bytes) -> None:
        client = self.enterContext(socket.socket())
        # Small segments keep the kernel's buffers small, so that responses stay in the server.
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536 if len(sent) < 1000 else 32_000)
        host, port = self.kafka.rsplit(":", 1)
        client.connect((host, int(port)))
        with contextlib.suppress(ConnectionError):
            client.sendall(sent)

    def used(self) -> float:
        return metrics_test.Scrape(self.metrics).values("weir_memory_used_bytes", use="connections")[0]

    def peak_resident(self) -> int:
        return 1024 * int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.server.pid}/status").read_text())[1])

    def test_a_thousand_of_them_stay_within_the_budget(self) -> None:
        fetch = request(1, 4, struct.pack(">iiiib", -1, 100, 1, 50 * MIB, 0) + raw_client.partition_0("t") +
                        struct.pack(">qi", 0, 50 * MIB))
        half_a_request = struct.pack(">i", MIB) + bytes(MIB // 2)
        used = []
        for number in range(1000):
            self.slow_client(fetch if number % 2 else half_a_request)
            if number % 100 == 99:
                self.assertEqual(self.healthy.produce(raw_client.batch(b"v")), 0)
                self.assertEqual(self.healthy.fetch(100), 0)
                used.append(self.used())
        seen = metrics_test.Scrape(self.metrics)
        self.assertEqual(seen.values("weir_memory_max_bytes"), [self.BUDGET])
        # Most of the 500 readers are closed. Most of the half requests wait in their sockets.
        self.assertGreater(seen.values("weir_server_connections_dropped_total")[0], 400)
        self.assertGreater(max(used), self.SHARE / 2)
        self.assertLessEqual(max(used), self.SHARE + 20 * MIB)  # the largest response does not count
        self.assertLessEqual(self.peak_resident(), self.BUDGET)

    def test_a_request_larger_than_the_share_is_answered(self) -> None:
        self.assertEqual(self.healthy.call(18, 0, bytes(2 * self.SHARE)).take("h"), 0)
        wait_until(lambda: self.used() == 0)


class FullStateDisk(Case):
    def test_a_pipeline_stops_and_continues_with_the_space_that_it_names(self) -> None:
        disk = self.small_disk(MIB)
        rng = random.Random(SEED)
        text = "\n".join("".join(rng.choices("abcdefgh", k=400)) for _ in range(6000)).encode()
        self.weir("topic", "create", "lines")
        self.weir("produce", "lines", stdin=text)
        options = ("--state-dir", str(disk), *SMALL, "--config", "task.timeout.ms=300")
        self.word_count(*options, code=1)
        needed = int(re.search(r"the disk is full; .* needs up to (\d+) free bytes", self.stderr)[1])
        self.small_disk(MIB + needed)
        self.assertEqual(table(self.word_count(*options)), expected_table(text))


class Results(Case):
    def setUp(self) -> None:
        super().setUp()
        self.rng = random.Random(SEED)
        self.text = " ".join(f"w{int(6000 * self.rng.random() ** 2)}" for _ in range(20_000)).encode()

    def test_word_count_sorts_more_rows_than_fit(self) -> None:
        expected = expected_table(self.text)
        self.assertEqual(table(self.word_count("-", "--partitions", "3", *SMALL, stdin=self.text)), expected)
        for top in (0, 7, 2000):
            self.assertEqual(table(self.word_count("--top", str(top), *SMALL)), expected[:top])
        with mock.patch.dict(os.environ, TMPDIR=os.path.join(self.folder, "missing")):
            self.assertEqual(self.word_count(*SMALL, code=1), b"")
            self.assertIn("set TMPDIR", self.stderr)

    def test_a_run_on_files_prints_the_last_row_of_each_key(self) -> None:
        lines = self.text.replace(b" w1", b"\nw1")
        output = self.run_program("count_words", "--read", "-", "-o", "json", *SMALL, "--config",
                                  "statestore.cache.max.bytes=0", stdin=lines)
        self.assertEqual([(row["key"], row["value"]) for row in map(json.loads, output.splitlines())],
                         sorted(collections.Counter(self.text.decode().split()).items()))


class FreedBuffers(Case):
    # The pool keeps one free buffer of each size up to 4 MiB for a backup's reads, and one or two for the producer.
    KEPT_MAX = 32 * MIB

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        command = self.command("weir", *arguments)
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def test_a_server_and_a_repeated_backup_return_them_to_the_system(self) -> None:
        self.weir("topic", "create", "t", "--partitions", "2")
        server = self.start("serve", "--listen", "0")
        server.stdout.readline()
        backup = self.start("backup", "--to", os.path.join(self.folder, "backups"), "--every", "1s", "--keep", "1")
        for records in (250, 60, 250, 120, 250, 180):
            self.weir("produce", "t", stdin=(b"x" * 99_999 + b"\n") * records)
            backup.stdout.readline()

        def anonymous_bytes(process: subprocess.Popen[str]) -> int:
            status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
            return 1024 * int(re.search(r"RssAnon:\s*(\d+)", status)[1])

        for process in (backup, server):
            wait_until(lambda process=process: anonymous_bytes(process) < self.KEPT_MAX)
