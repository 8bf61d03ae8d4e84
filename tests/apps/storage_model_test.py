"""Seeded sequences of accidents and remedies, compared with a model of the acknowledged records."""
import ctypes
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import unittest

from nodes import Nodes
from support import BIN, FULL, SEED, TIMEOUT, Case, wait_until

WEIR = os.path.join(BIN, "weir")
TIERED = ["--config", "remote.storage.enable=true", "--config", "segment.bytes=4096",
          "--config", "local.retention.bytes=4096", "--config", "retention.ms=-1"]
EXPORT = ("export", "t", "--value-format", "string", "--to-dir")
RECORD_BYTES_MAX = 200  # with its share of a batch header


def run(*arguments, stdin=""):
    return subprocess.run([WEIR, *arguments], input=stdin, text=True, capture_output=True, timeout=TIMEOUT, check=False)


def exchange(first, second):
    at_fdcwd, rename_exchange = -100, 2
    assert ctypes.CDLL(None).renameat2(at_fdcwd, bytes(first), at_fdcwd, bytes(second), rename_exchange) == 0


def exported_values(folder):
    files = sorted(folder.glob("dt=*/*.jsonl"), key=lambda file: file.name)
    return [json.loads(line)["value"] for file in files for line in file.read_text().splitlines()]


class ModelCase(Case):
    """`records` has the value of each offset. The log start is within `starts`, which only retention widens."""

    def setUp(self):
        super().setUp()
        self.rng = random.Random(SEED)
        self.names = self.written = 0
        self.records, self.starts = [], range(1)
        self.copies = []  # the options that address each
        self.backups, self.backed_up, self.has_diverged = self.new_path("backups"), None, False
        self.out, self.exported, self.export_history = self.new_path("export"), [], None
        self.use_new_bucket()

    def new_path(self, name):
        self.names += 1
        return pathlib.Path(self.folder, f"{name}-{self.names}")

    def use_new_bucket(self):
        self.bucket = self.new_path("bucket")
        self.bucket.mkdir()
        self.settings = {"weir.remote.url": f"file://{self.bucket}", "remote.log.manager.task.interval.ms": 100,
                         "weir.remote.delete.delay.ms": 0}

    def succeed(self, *arguments, stdin=""):
        done = run(*arguments, stdin=stdin)
        self.assertEqual(done.returncode, 0, f"{arguments}\n{done.stderr}")
        return done.stdout

    def run_steps(self, *own_steps):
        steps = [self.delete_records, self.expire, self.back_up, self.back_up, self.abuse_a_copy,
                 self.lose_objects, self.lose_files, self.interrupt_the_bucket, *own_steps] * (5 if FULL else 1)
        self.rng.shuffle(steps)
        self.write_and_tier()
        self.back_up()
        for number, step in enumerate(steps):
            if self.rng.random() < 0.7:
                self.write()
            print(f"WEIR_TEST_SEED={SEED}, step {number}: {step.__name__}", flush=True)
            step()
            self.assert_exact(self.succeed(*self.log(), "consume", "t").split())
            self.export()
        self.write_and_tier()
        self.assert_exact(self.succeed(*self.log(), "consume", "t").split())

    # --- The checks

    def assert_exact(self, values, model=None):
        records, starts = model or (self.records, self.starts)
        self.assertIn(len(records) - len(values), starts)
        self.assertEqual(values, records[len(records) - len(values):])

    def assert_restores(self, backups, model):
        restored = self.new_path("restored")
        self.succeed("backup", "verify", "--from", backups)
        self.succeed("--data", restored, "restore", "--from", backups)
        self.assert_exact(self.succeed("--data", restored, "consume", "t").split(), model)
        shutil.rmtree(restored)

    def assert_exact_or_stopped(self, log):
        out, backups = self.new_path("export"), self.new_path("backups")
        for command, check in (
                (("consume", "t"), lambda done: self.assert_exact(done.stdout.split())),
                ((*EXPORT, out, "--max-outage", "1s"),
                 lambda _: self.assert_exact(exported_values(out))),
                (("backup", "--to", backups, "--timeout", "1"), lambda _: self.assert_restores(backups, None))):
            done = run(*log, *command)
            if done.returncode == 0:
                check(done)
            else:
                self.assertIn(done.returncode, range(1, 7), done.stderr)
                self.assertRegex(done.stderr, r"weir: \S")

    def export(self):
        done = run(*self.log(), *EXPORT, self.out)
        values, history = exported_values(self.out), self.export_history
        continues = history is None or history == self.records[:len(history)]
        if done.returncode != 0:
            self.assertTrue(history is not None and (not continues or len(history) <= self.starts[-1]), done.stderr)
            self.assertIn("export to a new destination", done.stderr)
            self.assertEqual(values, self.exported)
            self.out, self.exported, self.export_history = self.new_path("export"), [], None
            return
        self.assertTrue(continues)
        if history is None:
            self.assert_exact(values)
        else:
            self.assertEqual(values, self.exported + self.records[len(history):])
        self.exported, self.export_history = values, list(self.records)

    # --- The steps

    def new_values(self, count):
        self.written += count
        return [f"v{number:099}" for number in range(self.written - count, self.written)]

    def write(self, count=None):
        values = self.new_values(count or self.rng.randint(1, 150))
        self.succeed(*self.log(), "produce", "t", "--config", "batch.size=1000", stdin="\n".join(values))
        self.records += values

    def tiered_end(self):
        manifests = [json.loads(path.read_text()) for path in self.bucket.glob("topics/t-*/0/manifest.json")]
        return max((segment["nextOffset"] for one in manifests for segment in one["segments"]), default=0)

    def write_and_tier(self):
        self.write(200)
        wait_until(lambda: self.tiered_end() > len(self.records) - 100)

    def delete_records(self):
        start = self.rng.randint(self.starts[-1], (self.starts[-1] + len(self.records)) // 2)
        self.succeed(*self.log(), "topic", "delete-records", "t", "--partition", "0", "--before", str(start))
        self.starts = range(start, start + 1)

    def expire(self):
        self.write_and_tier()
        self.write_and_tier()
        oldest = min(self.bucket.glob("topics/t-*/0/*.log"))
        self.succeed(*self.log(), "topic", "alter", "t", "--config", f"retention.bytes={100 * RECORD_BYTES_MAX}")
        wait_until(lambda: not oldest.exists())
        self.succeed(*self.log(), "topic", "alter", "t", "--config", "retention.bytes=-1")
        self.starts = range(self.starts[0], max(self.starts[-1], len(self.records) - 100) + 1)

    def back_up(self):
        """Each copy is older than the backup, and tries to push it out."""
        self.write()
        done = run(*self.log(), "backup", "--to", self.backups, "--keep", "1")
        if done.returncode != 0:
            self.assertTrue(self.has_diverged, done.stderr)
            self.assert_restores(self.backups, self.backed_up)
            self.backups = self.new_path("backups")
            self.succeed(*self.log(), "backup", "--to", self.backups)
        self.backed_up, self.has_diverged = (list(self.records), self.starts), False
        for copy in self.copies:
            done = run(*copy, "backup", "--to", self.backups, "--keep", "1", "--timeout", "1")
            self.assertNotEqual(done.returncode, 0)
        self.assert_restores(self.backups, self.backed_up)

    def abuse_a_copy(self):
        copy = self.start_copy()
        self.copies.append(copy)
        self.write_and_tier()
        if self.rng.random() < 0.5:
            self.succeed(*copy, "topic", "alter", "t", "--config", "retention.ms=1")
        else:
            self.succeed(*copy, "topic", "delete", "t")
        self.write_and_tier()

    def lose_objects(self):
        """They come back, as from a versioned bucket."""
        self.write_and_tier()
        paths = sorted(path for path in self.bucket.glob("topics/*/*/*") if path.suffix in (".log", ".meta", ".json"))
        lost = {}
        for path in self.rng.sample(paths, self.rng.randint(1, 2)):
            lost[path] = self.new_path("lost")
            path.rename(lost[path])
        self.assert_exact_or_stopped(self.log())
        replay = run("replay", "--from-dir", f"file://{self.bucket}", "--topic", "t")
        if replay.returncode == 0:
            first = self.records.index(replay.stdout.split()[0])
            self.assertLessEqual(first, self.starts[-1])
            self.assertEqual(replay.stdout.split(), self.records[first:first + len(replay.stdout.split())])
        for path, aside in lost.items():
            aside.replace(path)
        # A download that has failed in the background is reported to the next reader.
        self.assertTrue(any(run(*self.log(), "consume", "t").returncode == 0 for _ in range(4)))

    def remove_some_files(self, data):
        paths = sorted(path for pattern in ("log/*", "log/t-0/*", "wal/*") for path in data.glob(pattern)
                       if path.is_file())
        important = [path for path in paths if path.suffix == ".log" or "offset" in path.name]
        for path in {self.rng.choice(important), self.rng.choice(paths)}:
            print("removing", path.relative_to(data))
            path.unlink()

    def interrupt_the_bucket(self):
        """A file takes the place of its folder."""
        away = self.new_path("away")
        away.touch()
        exchange(self.bucket, away)
        self.write()
        backups = self.new_path("backups")
        if run(*self.log(), "backup", "--to", backups, "--timeout", "1").returncode == 0:
            self.assert_restores(backups, None)
        self.restart()
        self.write()
        exchange(self.bucket, away)
        self.write_and_tier()

    def cut_history(self, end_min):
        """The log may have lost the records from `end_min` on."""
        last = self.succeed(*self.log(), "consume", "t", "--last", "1", "-o", "json")
        end = json.loads(last)["offset"] + 1
        self.assertGreaterEqual(end, end_min)
        self.records, self.has_diverged = self.records[:end], True


class Directory(ModelCase):
    def log(self):
        return ("--data", self.data)

    def serve(self, data):
        config, output = self.new_path("properties"), self.new_path("output")
        config.write_text("".join(f"{name}={value}\n" for name, value in self.settings.items()))
        with open(output, "wb") as file:
            server = self.enterContext(subprocess.Popen(
                [WEIR, "--data", data, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--config", config],
                stdout=file, stderr=file))
        self.addCleanup(server.kill)
        wait_until(lambda: server.poll() is not None or "/health on" in output.read_text())
        self.assertIsNone(server.poll(), output.read_text())
        return server

    def stop(self):
        self.server.send_signal(self.rng.choice([signal.SIGTERM, signal.SIGKILL]))
        self.server.wait(TIMEOUT)

    def restart(self):
        self.stop()
        self.server = self.serve(self.data)

    def snapshot(self):
        self.stop()
        copy = shutil.copytree(self.data, self.new_path("copy"), ignore=shutil.ignore_patterns("socket"))
        self.server = self.serve(self.data)
        return copy

    def start_copy(self):
        copy = self.snapshot()
        self.serve(copy)
        self.succeed("--data", copy, "produce", "t", "--config", "batch.size=1000",
                     stdin="\n".join(self.new_values(100)))
        return ("--data", copy)

    def lose_files(self):
        intact = self.snapshot()
        for _ in range(10 if FULL else 3):
            damaged = shutil.copytree(intact, self.new_path("damaged"))
            self.remove_some_files(damaged)
            self.assert_exact_or_stopped(("--data", damaged))
            run("log", "recover", damaged)
            self.assert_exact_or_stopped(("--data", damaged))
            shutil.rmtree(damaged)

    def restore(self):
        self.stop()
        self.use_new_bucket()
        self.data = self.new_path("data")
        self.succeed(*self.log(), "restore", "--from", self.backups, "--remote-url", f"file://{self.bucket}")
        self.server = self.serve(self.data)
        self.records, self.starts, self.has_diverged = list(self.backed_up[0]), self.backed_up[1], True
        self.write(300)

    def take_over_with_an_old_copy(self):
        copy = self.snapshot()
        self.write_and_tier()
        self.stop()
        self.data = copy
        self.assertIn("is an older copy", run(*self.log(), "produce", "t", stdin="x").stderr)
        self.succeed("log", "take-over", copy)
        self.server = self.serve(copy)
        self.cut_history(self.tiered_end())
        self.write_and_tier()

    def test_every_reader_is_exact_or_stops(self):
        self.server = self.serve(self.data)
        self.succeed(*self.log(), "topic", "create", "t", *TIERED)
        self.run_steps(self.restore, self.take_over_with_an_old_copy)


class Cluster(ModelCase):
    """Nodes 1 and 2 have the topic."""

    def log(self):
        return ("--bootstrap-server", ",".join(map(self.nodes.address, self.nodes.processes)))

    def await_healthy(self):
        self.succeed(*self.log(), "cluster", "status", "--wait", "--timeout", str(TIMEOUT - 10))

    def restart(self):
        node = self.rng.choice([1, 2])
        self.nodes.stop(node)
        self.nodes.start(node)
        self.await_healthy()

    def start_copy(self):
        folder = self.new_path("clone")
        folder.mkdir()
        clone = Nodes(folder, WEIR, voters=1, settings=self.settings)
        self.addCleanup(clone.__exit__)
        self.nodes.stop(1)
        shutil.copytree(self.nodes.data(1), clone.data(1), ignore=shutil.ignore_patterns("socket"))
        self.nodes.start(1)
        self.succeed("--data", clone.data(1), "cluster", "recover", "--execute")
        clone.start(1)
        clone.wait_until(lambda: clone.run("consume", "t", "--last", "1").returncode == 0)
        self.await_healthy()
        return ("--bootstrap-server", clone.bootstrap)

    def lose_files(self):
        """A node that refuses to start gets an empty directory."""
        node = self.rng.choice([1, 2])
        self.nodes.stop(node)
        self.remove_some_files(self.nodes.data(node))
        self.nodes.start(node)
        process = self.nodes.processes[node]
        wait_until(lambda: process.poll() is not None
                   or self.nodes.run("cluster", "status", "--wait", "--timeout", "0").returncode == 0)
        if process.poll() is not None:
            shutil.rmtree(self.nodes.data(node))
            self.nodes.start(node)
        self.await_healthy()

    def elect_unclean(self):
        self.nodes.stop(2)
        shared = len(self.records)
        self.rng.choice([self.write, self.write_and_tier])()
        self.export()
        self.nodes.kill(1)
        self.nodes.start(2)
        elect = ("cluster", "elect", "--unclean", "--topic", "t", "--partition", "0")
        self.nodes.wait_until(lambda: self.nodes.run(*elect).returncode == 0
                              and '"leader":2' in self.nodes.run("topic", "describe", "t", "-o", "json").stdout)
        self.nodes.start(1)
        self.await_healthy()
        self.cut_history(max(shared, self.tiered_end()))
        self.write(300)

    def test_every_reader_is_exact_or_stops(self):
        self.nodes = self.enterContext(Nodes(self.folder, WEIR, settings=self.settings))
        self.succeed(*self.log(), "topic", "create", "t", *TIERED, "--replication-factor", "2",
                     "--config", "min.insync.replicas=1")
        self.succeed(*self.log(), "cluster", "reassign", "t", "--partition", "0", "--replicas", "1,2")
        self.await_healthy()
        self.run_steps(self.elect_unclean)


if __name__ == "__main__":
    unittest.main()
