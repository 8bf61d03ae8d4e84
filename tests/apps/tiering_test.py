"""Tiered storage of a standalone directory, as its users see it."""
import glob
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import urllib.error
import urllib.request
from unittest import mock

import minio
import support

TIERED = ["--config", "remote.storage.enable=true", "--config", "segment.bytes=8192",
          "--config", "local.retention.bytes=8192", "--config", "retention.ms=-1"]


def objects_in(archive):
    """Unlike Path.glob, this allows a running server to delete a folder during the search."""
    return sorted(glob.glob("topics/*/*/*", root_dir=archive, include_hidden=True))


class TieredCase(support.Case):
    def setUp(self):
        super().setUp()
        self.text = b"".join(b"word%d and word%d\n" % (line % 97, line) for line in range(6000))
        self.output = pathlib.Path(self.folder, "server.out")

    def serve(self, url):
        config = pathlib.Path(self.folder, "server.properties")
        config.write_text(f"weir.remote.url={url}\nremote.log.manager.task.interval.ms=50\n"
                          "weir.remote.delete.delay.ms=0\n")
        command = self.command("weir", "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--config", config)
        with open(self.output, "wb") as output:
            server = self.enterContext(subprocess.Popen(command, stdout=output, stderr=output))
        self.addCleanup(server.kill)
        pattern = r"/health on (http://\S+)"
        support.wait_until(lambda: server.poll() is not None or re.search(pattern, self.output.read_text()))
        self.assertIsNone(server.poll(), self.output.read_text())
        self.http = re.search(pattern, self.output.read_text()).group(1)
        return server

    def page(self, path):
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.http + path) as response:
                return response.read().decode()
        except urllib.error.HTTPError as error:
            return f"{error.code} {error.read().decode()}"

    def fill(self):
        self.weir("topic", "create", "lines", *TIERED)
        self.weir("produce", "lines", "--config", "batch.size=2000", stdin=self.text)

    def await_tiered(self):
        support.wait_until(lambda: support.log_bytes(self.data, "lines") < len(self.text) / 4)


class SecondDisk(TieredCase):
    def test_other_programs_read_the_history_without_the_setting(self):
        self.assert_fails(2, "weir.remote.url", arguments=["topic", "create", "lines", *TIERED])
        archive = pathlib.Path(self.folder, "archive")
        archive.mkdir()
        server = self.serve(f"file://{archive}")
        self.fill()
        self.await_tiered()
        self.assertEqual(self.weir("consume", "lines"), self.text)
        server.kill()
        server.wait()

        self.assertEqual(support.table(self.word_count()), support.expected_table(self.text))
        self.assertEqual(self.weir("consume", "lines"), self.text)
        self.assertIn(b"not checked", self.weir("log", "verify", self.data))

        self.weir("topic", "delete", "lines")
        self.serve(f"file://{archive}")
        support.wait_until(lambda: not objects_in(archive))

    def test_an_older_copy_gets_the_added_partitions_and_reports_the_added_topics(self):
        archive, old = pathlib.Path(self.folder, "archive"), self.data + "-old"
        server = self.serve(f"file://{archive}")
        self.weir("topic", "create", "lines", *TIERED)
        server.terminate()
        server.wait()
        shutil.copytree(self.data, old)
        server = self.serve(f"file://{archive}")
        self.weir("topic", "alter", "lines", "--partitions", "3")
        self.weir("topic", "create", "later", *TIERED)
        self.weir("produce", "lines", "--partition", "1", "--config", "batch.size=2000", stdin=self.text)
        self.await_tiered()
        support.wait_until(lambda: len(list(archive.glob("topics/*/*/manifest.json"))) == 4)
        server.kill()
        server.wait()
        replay = ("replay", "--from-dir", f"file://{archive}", "--topic", "lines")
        tiered = self.weir(*replay)
        self.assertTrue(tiered and self.text.startswith(tiered))

        self.data = old
        self.weir("log", "take-over")
        self.assertIn("topic=later-", self.stderr)
        self.weir("produce", "lines", "--partition", "1", stdin=b"new\n")
        self.assertEqual(self.weir("consume", "lines"), tiered + b"new\n")
        shutil.rmtree(next(archive.glob("topics/lines-*/1")))
        self.assert_fails(6, "1/manifest.json is missing", arguments=replay)

    def test_a_file_copy_leaves_the_objects_alone_until_it_takes_over(self):
        archive = pathlib.Path(self.folder, "archive")
        archive.mkdir()

        def stop(server):
            server.terminate()
            self.assertEqual(server.wait(support.TIMEOUT), 0)

        server = self.serve(f"file://{archive}")
        self.fill()
        self.await_tiered()
        stop(server)
        original = self.data + "-renamed"
        os.rename(self.data, original)
        shutil.copytree(original, self.data)
        before = objects_in(archive)

        server = self.serve(f"file://{archive}")
        support.wait_until(lambda: "belongs to another copy" in self.page("/health"))
        self.assertEqual(self.weir("consume", "lines"), self.text)
        self.weir("topic", "delete", "lines")
        stop(server)
        server = self.serve(f"file://{archive}")
        support.wait_until(lambda: "belongs to another copy" in self.page("/health"))
        stop(server)
        self.assertEqual(objects_in(archive), before)

        copy, self.data = self.data, original
        server = self.serve(f"file://{archive}")
        support.wait_until(lambda: "weir_tiered_segments{" in self.page("/metrics"))
        self.assertEqual(self.page("/health"), "ok\n")
        self.assertEqual(self.weir("consume", "lines"), self.text)
        stop(server)

        self.data = copy
        self.serve(f"file://{archive}")
        self.assertIn(b"now owns", self.weir("log", "take-over"))
        support.wait_until(lambda: not objects_in(archive))

    def test_the_local_part_does_not_pass_for_the_whole_log(self):
        archive = pathlib.Path(self.folder, "archive")
        archive.mkdir()
        server = self.serve(f"file://{archive}")
        self.fill()
        self.await_tiered()
        server.kill()
        server.wait()
        pathlib.Path(self.data, "wal", "remote-offsets").unlink()
        unknown = "the log start of lines-0 is unknown"
        self.assert_fails(2, unknown, arguments=["consume", "lines"])
        backups = str(pathlib.Path(self.folder, "backups"))
        self.assert_fails(4, unknown, arguments=["backup", "--to", backups, "--timeout", "3"])
        self.serve(f"file://{archive}")
        self.assertEqual(self.weir("consume", "lines"), self.text)

    def test_the_local_part_of_a_restored_log_does_not_pass_for_the_whole_log(self):
        first, second, third = (pathlib.Path(self.folder, name) for name in ("first", "second", "third"))
        for archive in first, second, third:
            archive.mkdir()
        backups = str(pathlib.Path(self.folder, "backups"))
        self.serve(f"file://{first}")
        self.fill()
        self.weir("backup", "--to", backups)
        for archive, restores_into_it in (second, True), (third, False):
            with self.subTest(restores_into_it=restores_into_it):
                self.data = f"{archive}-data"
                self.weir("restore", "--from", backups, *["--remote-url", f"file://{archive}"] * restores_into_it)
                if not restores_into_it:
                    server = self.serve(f"file://{archive}")
                    self.await_tiered()
                    server.terminate()
                    server.wait()
                shutil.rmtree(pathlib.Path(self.data, "wal"))
                self.assert_fails(2, "the log start of lines-0 is unknown", arguments=["consume", "lines"])


class Bucket(TieredCase):
    def setUp(self):
        super().setUp()
        self.store = minio.start(self)
        self.enterContext(mock.patch.dict(os.environ, self.store.env))

    def await_problem(self, *parts):
        support.wait_until(lambda: self.page("/health").startswith("503"))
        health = self.page("/health")
        self.assertEqual(health.count("\n"), 1, health)
        for part in parts:
            self.assertIn(part, health)
        self.assertIn("weir_tiered_bucket_up 0", self.page("/metrics"))
        self.assertEqual(self.output.read_text().count("tiered storage is interrupted"), 1)

    def test_each_misconfiguration_gives_one_error_and_no_secret(self):
        self.store.put("taken/cluster.json", json.dumps({"version": 1, "clusterId": "someone-else"}).encode())
        missing = self.store.url("p").replace("s3://weir/", "s3://absent/")
        for url, secret, hint in ((self.store.url("p"), "a-wrong-secret", "SignatureDoesNotMatch"),
                                  (missing, minio.SECRET_KEY, "absent"),
                                  (self.store.url("taken"), minio.SECRET_KEY, "someone-else")):
            with self.subTest(hint), mock.patch.dict(os.environ, AWS_SECRET_ACCESS_KEY=secret):
                server = self.serve(url)
                self.await_problem(hint)
                self.assertNotIn(secret, self.output.read_text() + self.page("/health"))
                server.kill()
                server.wait()

    def test_a_hung_bucket_delays_neither_appends_nor_the_shutdown(self):
        server = self.serve(self.store.url("p"))
        self.fill()
        self.await_tiered()
        self.store.pause()
        self.weir("produce", "lines", "--config", "batch.size=2000", stdin=self.text)
        self.assertEqual(self.weir("consume", "lines", "--last", "6000"), self.text)
        server.send_signal(signal.SIGTERM)
        self.assertEqual(server.wait(support.TIMEOUT), 0)
        self.assertGreater(support.log_bytes(self.data, "lines"), len(self.text))
        self.store.resume()
        self.assertEqual(self.weir("consume", "lines"), 2 * self.text)
        stored = [self.store.get(key) for key in self.store.keys("p/") if key.endswith(".json")]
        stored.append(pathlib.Path(self.data, "wal", "remote-offsets").read_bytes())
        self.assertNotIn(minio.SECRET_KEY.encode(), b"".join(stored))
