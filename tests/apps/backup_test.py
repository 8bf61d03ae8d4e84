"""weir backup and weir restore under running applications, on a directory and on three nodes."""
import contextlib
import hashlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest
from unittest import mock

import minio
from chat_sessions_test import expected_answers
from nodes import Nodes
from support import BIN, TIMEOUT, Case, expected_table, log_bytes, table, wait_until

WEIR = os.path.join(BIN, "weir")
CHAT = ("--quiet", "-o", "json", "--guarantee", "exactly_once_v2", "--sessions", "50", "--fail-rate", "0.1",
        "--nonsense-rate", "0", "--attempts", "100", "--back-off-ms", "1", "--partitions", "4")


class BackupCase(Case):
    def setUp(self):
        super().setUp()
        self.url = "file://" + os.path.join(self.folder, "backups")
        self.location = ["--data", self.data]

    def use_bucket_if_installed(self):
        """Without MinIO, the backups go to a folder."""
        with contextlib.suppress(unittest.SkipTest):
            store = minio.start(self)
            self.enterContext(mock.patch.dict(os.environ, store.env))
            self.url = store.url("backups")

    def command(self, program, *arguments):
        return [os.path.join(BIN, program), *self.location, *arguments]

    def rows(self, *arguments, **keywords):
        return [json.loads(line) for line in self.weir("-o", "json", *arguments, **keywords).splitlines()]

    def back_up(self, *arguments):
        return self.rows("backup", "--to", self.url, *arguments)[0]

    def start(self, program, *arguments):
        process = self.enterContext(subprocess.Popen(self.command(program, *arguments), stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def delete_log(self):
        """The checkpoints in state/ stay, and are newer than the backup."""
        for part in ("log", "wal"):
            shutil.rmtree(os.path.join(self.data, part))

    def committed(self, topic):
        """{session: [(number, text)]}"""
        found = {}
        for record in self.rows("consume", topic, "--isolation-level", "read_committed"):
            number, text = record["value"].split("\t", 1)
            found.setdefault(record["key"], []).append((int(number), text))
        return found

    def back_up_running_chat(self, folder):
        """Returns the running program. `folder` has a replica of its answers."""
        chat = self.start("chat_sessions", *CHAT, "--messages", "600000", "--rate", "1000")

        def await_answers():
            before = log_bytes(folder, "chat.answers")
            wait_until(lambda: chat.poll() is not None or log_bytes(folder, "chat.answers") > before + 10_000)
            self.assertIsNone(chat.poll())

        for _ in range(2):
            await_answers()
            backup = self.back_up("--keep", "1")
        await_answers()
        self.assertEqual((backup["id"], backup["removedBackups"]), (2, 1))
        return chat

    def check_resumed_chat(self):
        """Each restored message and 500 new ones are answered once, as if one thread had handled them all."""
        restored = sum(map(len, self.committed("chat").values()))
        self.assertGreater(restored, 0)
        self.run_program("chat_sessions", *CHAT, "--messages", str(restored + 500))
        sent = self.committed("chat")
        expected = {session: expected_answers([text for _, text in said], set()) for session, said in sent.items()}
        self.assertEqual(self.committed("chat.answers"), expected)


class Directory(BackupCase):
    def test_sessions_resume_exactly(self):
        self.use_bucket_if_installed()
        chat = self.back_up_running_chat(self.data)
        chat.send_signal(signal.SIGINT)
        chat.wait(TIMEOUT)
        topics = self.rows("topic", "list")
        self.delete_log()
        self.weir("restore", "--from", self.url)
        self.weir("log", "verify")
        self.assertEqual(self.rows("topic", "list"), topics)
        self.check_resumed_chat()

    def test_checkpoints_from_after_the_backup_are_not_used(self):
        def count(application, *arguments, stdin=b""):
            return table(self.word_count(*arguments, "--application-id", application, "--output", application,
                                         stdin=stdin))

        count("old", "-", stdin=b"kept words\n")
        self.back_up()
        count("old", "-", stdin=b"lost words\n")
        count("new")  # the backup has neither its offsets nor its changelog
        self.delete_log()
        self.weir("restore", "--from", self.url)
        self.weir("produce", "lines", stdin=b"later words\n" * 20)
        for application in ("old", "new"):
            self.assertEqual(count(application), expected_table(b"kept words\n" + b"later words\n" * 20))

    def test_timer_list_verify_and_mistakes(self):
        self.location = ["--data", os.path.relpath(self.data)]
        self.assert_fails(3, "not a Weir data directory", arguments=("backup", "--to", self.url))
        self.assert_fails(3, "has no complete backup", arguments=("restore", "--from", self.url))
        self.assert_fails(2, "--to is required", arguments=("backup",))
        self.assert_fails(2, "did you mean --to /mnt/backups?", arguments=("backup", "/mnt/backups"))
        self.assert_fails(2, "--every", arguments=("backup", "--to", self.url, "--every", "5"))
        self.weir("topic", "create", "orders")
        self.weir("produce", "orders", stdin=b"teapot\n")
        self.assert_fails(2, "does not name an object store", arguments=("backup", "--to", "s3:/history"))
        timer = self.start("weir", "-o", "json", "backup", "--to", self.url, "--every", "1s", "--keep", "1")
        first, second = (json.loads(timer.stdout.readline()) for _ in range(2))
        timer.terminate()
        self.assertEqual(timer.wait(TIMEOUT), 0)
        self.assertEqual(first["addedBytes"], first["bytes"])
        self.assertLess(second["addedBytes"], second["bytes"])  # the record of the first backup is new
        self.assertRegex(self.weir("backup", "list", "--from", self.url).decode(), r"^ID +TIME.*\n\d+ +20\d\d-")
        self.assertIn(b"intact", self.weir("backup", "verify", "--from", self.url))
        self.assert_fails(2, "already holds 'log'", arguments=("restore", "--from", self.url))

        shutil.rmtree(self.data)
        self.weir("topic", "create", "other")
        self.assert_fails(2, "backups of another log", arguments=("backup", "--to", self.url))

        shutil.rmtree(self.data)
        objects = pathlib.Path(self.folder, "backups/backups/data").glob("0*")
        damaged = next(path for path in objects if b"teapot" in path.read_bytes())
        self.assertEqual(damaged.name[11:], hashlib.sha256(damaged.read_bytes()).hexdigest())
        damaged.write_bytes(damaged.read_bytes().replace(b"teapot", b"teacup"))
        self.assertEqual(self.rows("backup", "verify", "--from", self.url, code=6)[0]["damagedObjects"], 1)
        self.assert_fails(6, damaged.name, "orders-0", arguments=("restore", "--from", self.url))
        self.assert_fails(2, "has not finished", arguments=("topic", "create", "orders"))

    def test_a_location_inside_the_data_directory_is_refused(self):
        self.weir("topic", "create", "orders")
        before = os.listdir(self.data)
        link = pathlib.Path(self.folder, "link")
        link.symlink_to(os.path.join(self.data, "wal"))
        for place in (self.data, os.path.relpath(self.data) + "/new/backups", f"file://{link}/backups"):
            self.assert_fails(2, "is inside the data directory", arguments=("backup", "--to", place))
        self.assertCountEqual(os.listdir(self.data), before)
        self.weir("backup", "--to", self.data + "-backups")

    def test_a_timer_ends_when_the_location_refuses_the_log(self):
        self.weir("topic", "create", "orders")
        copy = os.path.join(self.folder, "copy")
        shutil.copytree(self.data, copy)
        self.weir("produce", "orders", stdin=b"teapot\n")
        for _ in range(3):  # more than the timer takes, so that one in progress cannot complete here
            self.back_up()
        link, swapped = pathlib.Path(self.folder, "link"), pathlib.Path(self.folder, "swapped")
        link.symlink_to(self.enterContext(tempfile.TemporaryDirectory()))
        swapped.symlink_to("backups")
        self.location = ["--data", copy]
        timer = self.start("weir", "backup", "--to", link, "--every", "2s")
        timer.stdout.readline()
        swapped.replace(link)
        self.assertEqual(timer.wait(TIMEOUT), 2)
        self.assertRegex(timer.stderr.read(), b"orders-0 ends at offset 0, and in the backup at 1.*new prefix")


class Cluster(BackupCase):
    def test_three_lost_nodes_become_three_nodes_again(self):
        self.use_bucket_if_installed()
        nodes = Nodes(self.folder, WEIR)
        self.location = ["--bootstrap-server", nodes.bootstrap, "--state-dir", os.path.join(self.folder, "state")]
        with nodes:
            chat = self.back_up_running_chat(nodes.data(1))
            chat.send_signal(signal.SIGINT)
            chat.wait(TIMEOUT)
        for node in nodes.ids:
            shutil.rmtree(nodes.data(node))
        subprocess.run([WEIR, "restore", "-q", "--from", self.url, "--data", nodes.data(1)], timeout=TIMEOUT,
                       check=True)
        with nodes:
            self.assertRegex(nodes.weir("cluster", "status"), "have only one replica.*--replication-factor 3")
            nodes.weir("cluster", "rebalance", "--replication-factor", "3", "--execute")
            self.assertNotIn("only one replica", nodes.weir("cluster", "status", "--wait"))
            self.check_resumed_chat()
            self.assert_fails(2, "backups of another log", arguments=("backup", "--to", self.url))
            nodes.stop(1)
            self.url = self.url.replace("/backups", "/new-backups")
            self.assertEqual(self.back_up()["id"], 1)

    def test_a_deleted_topic_is_accepted_and_records_lost_in_an_election_are_not(self):
        with Nodes(self.folder, WEIR) as nodes:
            self.location = ["--bootstrap-server", nodes.bootstrap]
            self.weir("topic", "create", "gone")
            self.weir("topic", "create", "t", "--replication-factor", "2", "--config", "min.insync.replicas=1")
            nodes.weir("cluster", "reassign", "t", "--partition", "0", "--replicas", "1,2")
            nodes.weir("cluster", "status", "--wait")
            self.back_up()
            manifest = pathlib.Path(self.folder, "backups/backups/manifests/0000000001.json")
            self.assertIn("lastMetadataBatch", json.loads(manifest.read_bytes()))
            self.weir("topic", "delete", "gone")
            nodes.stop(2)
            nodes.weir("produce", "t", stdin="only on node 1\n")
            self.assertEqual(self.back_up("--keep", "1")["topics"], 1)

            nodes.stop(1)
            nodes.start(2)
            elect = ("cluster", "elect", "--topic", "t", "--partition", "0", "--unclean")
            nodes.wait_until(lambda: nodes.run(*elect).returncode == 0)
            self.assert_fails(2, "t-0 ends at offset 0, and in the backup at 1",
                              arguments=("backup", "--to", self.url))
            self.url += "-new"
            self.assertEqual(self.back_up()["id"], 1)


class Server(BackupCase):
    @contextlib.contextmanager
    def serve(self, *settings):
        """Yields the address."""
        config = pathlib.Path(self.folder, "server.properties")
        config.write_text("\n".join(settings))
        server = self.start("weir", "-o", "json", "serve", "--listen", "127.0.0.1:0", "--config", config)
        yield json.loads(server.stdout.readline())["listening"].rpartition("/")[2]
        server.terminate()
        self.assertEqual(server.wait(TIMEOUT), 0)

    def test_a_backup_needs_cluster_action(self):
        with self.serve("authorizer.class.name=StandardAuthorizer") as address:
            self.back_up()  # the directory's socket is exempt
            self.location = ["--bootstrap-server", address]
            self.assert_fails(1, "needs ClusterAction", arguments=("backup", "--to", self.url))

    def test_a_backup_in_s3_outlives_the_tiered_records(self):
        store = minio.start(self)
        self.enterContext(mock.patch.dict(os.environ, store.env))
        self.url = store.url("backups")
        lines = b"".join(b"%05d %s\n" % (number, b"x" * 500) for number in range(1000))
        with self.serve(f"weir.remote.url={store.url('tiered')}", "remote.log.manager.task.interval.ms=100",
                        "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0"):
            self.weir("topic", "create", "lines", "--config", "remote.storage.enable=true", "--config",
                      "segment.bytes=65536", "--config", "local.retention.bytes=1")
            self.weir("produce", "lines", stdin=lines)
            wait_until(lambda: log_bytes(self.data, "lines") < len(lines) // 2)
            self.assertGreater(self.back_up()["bytes"], len(lines))
        self.assertLess(self.back_up()["addedBytes"], 10_000)  # of the stopped directory
        shutil.rmtree(self.data)
        for key in store.keys("tiered"):
            store.delete(key)
        self.weir("backup", "verify", "--from", self.url)
        self.weir("restore", "--from", self.url, "--remote-url", store.url("again"))
        self.assertLess(log_bytes(self.data, "lines"), len(lines) // 2)
        self.assertEqual(self.weir("consume", "lines"), lines)
