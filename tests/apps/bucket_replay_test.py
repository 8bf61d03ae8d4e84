"""Replay of topics that `weir serve` has tiered, after the server has stopped."""
import json
import os
import pathlib
import shutil
from unittest import mock

import minio
from serve_test import ServeCase
from support import TIMEOUT, expected_table, table, wait_until

USAGE, NOT_FOUND, DAMAGE = 2, 3, 6
# Two partitions of more than one segment.
LINES = [[f"p{partition} w{number % 7} {'x' * 900}\n".encode() for number in range(1500)] for partition in range(2)]


class TieredCase(ServeCase):
    def tier(self, url, list_keys):
        """Leaves the first segment of two partitions only in the bucket, and a manifest of the empty one."""
        config = self.file("server", weir_remote_url=url, remote_log_manager_task_interval_ms=50,
                           log_retention_check_interval_ms=50)
        address = self.serve("--listen", "0", "--config", config)
        self.client(address, "topic", "create", "lines", "--partitions", "3", "--config", "remote.storage.enable=true",
                    "--config", "segment.bytes=1048576", "--config", "local.retention.bytes=1")
        for partition, lines in enumerate(LINES):
            self.client(address, "produce", "lines", "--partition", str(partition), stdin=b"".join(lines))
        log = pathlib.Path(self.data, "log")
        wait_until(lambda: not any((log / f"lines-{partition}" / f"{0:020}.log").exists() for partition in range(2)))
        wait_until(lambda: sum(str(key).endswith("manifest.json") for key in list_keys()) == 3)
        self.server.terminate()
        self.server.communicate(timeout=TIMEOUT)

    def tiered_lines(self, manifests):
        ends = {manifest["partition"]: max([0] + [segment["nextOffset"] for segment in manifest["segments"]])
                for manifest in map(json.loads, manifests)}
        return [LINES[partition][:ends[partition]] for partition in range(2)]


class FromDirectoryStore(TieredCase):
    def test_reads_the_bucket_alone_or_with_the_log_directory(self):
        bucket = pathlib.Path(self.folder, "bucket")
        url = f"file://{bucket}"
        self.assert_fails(NOT_FOUND, "holds no tiered topic", arguments=["replay", "--from-dir", url])
        self.assertFalse(bucket.exists())
        self.tier(url, lambda: bucket.glob("topics/*/*/manifest.json"))
        tiered = self.tiered_lines(path.read_bytes() for path in bucket.glob("topics/*/*/manifest.json"))
        self.assertEqual(self.weir("replay", "--from-dir", url, "--partition", "1"), b"".join(tiered[1]))
        self.assertIn(f"lines-1: the bucket holds offsets 0 to {len(tiered[1]) - 1}", self.stderr)

        log = os.path.join(self.data, "log")
        self.assertEqual(self.weir("replay", "--from-dir", log, "--partition", "0"), b"".join(LINES[0]))
        copy = shutil.copytree(log, os.path.join(self.folder, "copy", "log"))
        self.weir("--quiet", "replay", "--from-dir", copy, code=DAMAGE)
        self.assertRegex(self.stderr, r"lines-1: offsets 0 to \d+ are lost: the topic is tiered")

        shutil.rmtree(self.data)
        totals = json.loads(self.weir("replay", "--from-dir", str(bucket), "--to", "copy", "-o", "json"))
        self.assertEqual(totals["endOffsets"], {"0": len(tiered[0]), "1": len(tiered[1]), "2": 0})
        self.assertEqual(totals["records"], len(tiered[0]) + len(tiered[1]))

        manifest = next(bucket.glob("topics/*/1/manifest.json"))
        away = manifest.rename(os.path.join(self.folder, "manifest"))
        self.assertEqual(self.weir("replay", "--from-dir", url, code=DAMAGE), b"".join(tiered[0]))
        self.assertIn(f"lines-1: offsets 0 to {len(tiered[1]) - 1} are lost: file://{manifest} is missing", self.stderr)
        away.rename(manifest)

        first = min(bucket.glob("topics/*/0/*.log"))
        first.write_bytes(first.read_bytes().replace(b"p0 w3", b"p0 w4", 1))
        printed = self.weir("replay", "--from-dir", url, code=DAMAGE)
        self.assertIn(first.name, self.stderr)
        self.assertEqual(printed.count(b"p1 "), len(tiered[1]))
        self.word_count("--from-dir", url, "--input", "lines", code=DAMAGE)


class FromS3(TieredCase):
    def test_counts_words_with_no_node(self):
        store = minio.start(self)
        self.enterContext(mock.patch.dict(os.environ, store.env))
        self.tier(store.url("shop"), store.keys)
        shutil.rmtree(self.data)
        keys = store.keys()
        tiered = self.tiered_lines(store.get(key) for key in keys if key.endswith("manifest.json"))
        for _ in range(2):  # the second run resumes at the end
            counts = self.word_count("--from-dir", store.url("shop"), "--input", "lines")
            self.assertEqual(table(counts), expected_table(b"".join(tiered[0] + tiered[1])))
        self.assertEqual(store.keys(), keys)

        self.assert_fails(USAGE, "create the bucket",
                          arguments=["replay", "--from-dir", f"s3://missing?endpoint={store.endpoint}"])
        with mock.patch.dict(os.environ, AWS_SECRET_ACCESS_KEY="hunter2"):
            self.assert_fails(1, "check the secret access key", arguments=["replay", "--from-dir", store.url("shop")])
            self.assertNotIn("hunter2", self.stderr)
