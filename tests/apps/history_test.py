"""Positions and schema ids after a log has lost its end and uses the offsets again."""
import json
import os
import pathlib
import shutil
import subprocess
import unittest

from nodes import Nodes
from support import BIN, TIMEOUT, Case

WEIR = os.path.join(BIN, "weir")
TOPICS = {"t": (), "quiet": (), "inbound": (), "work.dlq": (), "_schemas": ("--config", "cleanup.policy=compact")}


def numbers(first, last):
    return "".join(f"{number}\n" for number in range(first, last + 1)).encode()


class HistoryCase(Case):
    """A test calls write_shared() and write_lost(), makes the log lose the latter, and calls check()."""

    nodes = None

    def command(self, program, *arguments):
        if self.nodes is None:
            return super().command(program, *arguments)
        return [WEIR, "--bootstrap-server", ",".join(map(self.nodes.address, self.nodes.processes)), *arguments]

    def path(self, name):
        return os.path.join(self.folder, name)

    def offline(self, *arguments):
        return subprocess.run([WEIR, *arguments], capture_output=True, timeout=TIMEOUT, check=True).stdout

    def export(self, folder, *arguments, topic="t", code=0):
        """Returns all values in the folder."""
        self.weir("export", topic, "--to-dir", self.path(folder), *arguments, code=code)
        files = sorted(pathlib.Path(self.path(folder)).glob("dt=*/*.jsonl"), key=lambda file: file.name)
        return [json.loads(line)["value"] for file in files for line in file.read_text().splitlines()]

    def mirror(self, topic, *arguments, code=0):
        self.weir("mirror", topic, "--to-data", self.path("copy"), *arguments, code=code)

    def register(self, name):
        schema = pathlib.Path(self.path(f"{name}.avsc"))
        schema.write_text(json.dumps({"type": "record", "name": "R", "fields": [{"name": name, "type": "long"}]}))
        self.weir("topic", "create", name, "--replication-factor", "1")
        self.weir("schema", "register", f"{name}-value", str(schema))
        return json.loads(self.weir("schema", "get", f"{name}-value", "-o", "json"))["id"]

    def dead_letter(self, value):
        self.weir("produce", "work.dlq", "--header", "__session.dlq.topic=work", "--header",
                  "__session.dlq.partition=0", stdin=value)

    def redrive(self):
        done = json.loads(self.weir("dlq", "redrive", "work.dlq", "--execute", "-o", "json"))
        return done["redriven"], done["already"]

    def write_shared(self):
        self.weir("produce", "t", stdin=numbers(1, 100))
        self.weir("produce", "quiet", stdin=numbers(1, 2))
        self.assertEqual(self.register("first"), 1)
        self.export("early")
        self.dead_letter(b"one\n")
        self.assertEqual(self.redrive(), (1, 0))
        self.mirror("quiet")

    def write_lost(self):
        self.weir("produce", "t", stdin=numbers(101, 120))
        self.assertEqual(self.register("refund"), 2)
        self.export("late")
        self.mirror("t")
        self.dead_letter(b"lost\n")
        self.assertEqual(self.redrive(), (1, 1))

    def check(self, epochs):
        """`epochs` is the leader-epoch-checkpoint of t-0."""
        self.weir("produce", "t", stdin=numbers(201, 300))
        shared, lost, new = list(range(1, 101)), list(range(101, 121)), list(range(201, 301))
        self.assertEqual(self.export("early"), shared + new)
        self.assertEqual(self.export("late", code=1), shared + lost)
        self.assertIn("the records of partition 0 before offset 120 differ", self.stderr)
        shutil.copytree(self.path("late"), self.path("again"))
        self.assertEqual(self.export("again", "--accept-new-topic"), shared + lost + shared + new)
        self.mirror("t", code=2)
        self.assertIn("recreated or truncated", self.stderr)

        # Without its last record, a position can only be accepted.
        self.weir("topic", "delete-records", "quiet", "--partition", "0", "--before", "2")
        self.weir("produce", "quiet", stdin=numbers(3, 3))
        self.mirror("quiet", code=2)
        self.assertIn("not available for comparison", self.stderr)
        self.mirror("quiet", "--accept-loss")
        self.mirror("quiet")
        self.assertEqual(self.offline("--data", self.path("copy"), "consume", "quiet"), numbers(1, 3))

        self.assertGreater(self.register("charge"), 100_000)
        self.weir("schema", "get", "--id", "2", code=3)
        self.dead_letter(b"new\n")
        self.assertEqual(self.redrive(), (1, 1))

        # The manual's way to continue where the histories part.
        for node in list(self.nodes.processes) if self.nodes else ():
            self.nodes.stop(node)
        parted = int(epochs.read_text().split()[-1])
        self.assertEqual(parted, 100)
        commit = pathlib.Path(self.path("late"), ".weir-export/t/commit.json")
        commit.write_text(json.dumps({**json.loads(commit.read_text()), "offsets": [parted]}))
        if self.nodes:
            self.start_all()
        self.assertEqual(self.export("late"), shared + lost + new)

    def create_topics(self, *arguments):
        self.weir("topic", "create", "work")
        for topic, own in TOPICS.items():
            self.weir("topic", "create", topic, *own, *arguments)

    def start_all(self):
        for node in self.nodes.ids:
            if node not in self.nodes.processes:
                self.nodes.start(node)
        self.nodes.await_healthy()


class Restore(HistoryCase):
    def test_positions_notice_a_restore(self):
        self.create_topics()
        self.write_shared()
        self.weir("backup", "--to", self.path("backups"))
        self.write_lost()
        self.data = self.path("restored")
        self.weir("restore", "--from", self.path("backups"))
        self.check(pathlib.Path(self.data, "log/t-0/leader-epoch-checkpoint"))


class Recover(HistoryCase):
    def test_positions_notice_a_recovery_from_an_old_copy(self):
        self.nodes = self.enterContext(Nodes(self.folder, WEIR, voters=1))
        self.create_topics()
        self.write_shared()
        self.nodes.stop(1)
        shutil.copytree(self.nodes.data(1), self.path("old"), ignore=shutil.ignore_patterns("socket"))
        self.start_all()
        self.write_lost()
        self.nodes.stop(1)
        shutil.rmtree(self.nodes.data(1))
        os.rename(self.path("old"), self.nodes.data(1))
        self.offline("--data", self.nodes.data(1), "cluster", "recover", "--execute")
        self.start_all()
        self.check(self.nodes.data(1) / "log/t-0/leader-epoch-checkpoint")


class UncleanElection(HistoryCase):
    def test_positions_notice_an_unclean_election(self):
        """The marks of the dead letters survive, because their topic has three replicas."""
        self.nodes = self.enterContext(Nodes(self.folder, WEIR))
        self.create_topics("--replication-factor", "2", "--config", "min.insync.replicas=1")
        for topic in TOPICS:
            self.weir("cluster", "reassign", topic, "--partition", "0", "--replicas", "1,2")
        self.weir("cluster", "status", "--wait")
        self.write_shared()
        outside = ("--data", self.path("outside"))
        inbound = ("mirror", "inbound", "--from-data", outside[1])
        self.offline(*outside, "topic", "create", "inbound")

        def copy_inbound(first, last):
            pathlib.Path(self.path("lines")).write_bytes(numbers(first, last))
            self.offline(*outside, "produce", "inbound", self.path("lines"))
            self.weir(*inbound)

        copy_inbound(1, 3)
        self.nodes.stop(2)
        copy_inbound(4, 4)
        self.write_lost()
        followed = ("--data", self.path("followed"), "consume", "t")
        follower = self.enterContext(subprocess.Popen(
            [WEIR, "--bootstrap-server", self.nodes.bootstrap, "mirror", "t", "--to-data", followed[1], "--follow"],
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
        self.addCleanup(follower.kill)
        self.nodes.wait_until(
            lambda: subprocess.run([WEIR, *followed], capture_output=True, check=False).stdout == numbers(1, 120))
        self.nodes.kill(1)
        self.nodes.start(2)
        for topic in TOPICS:
            elect = ("cluster", "elect", "--unclean", "--topic", topic, "--partition", "0")
            self.nodes.wait_until(lambda elect=elect, topic=topic: self.nodes.run(*elect).returncode == 0
                                  and "weir.restored.ms" in self.nodes.run("topic", "describe", topic).stdout)
        self.start_all()
        self.assertIn(b"truncated", follower.communicate(timeout=TIMEOUT)[1])
        self.assertNotEqual(follower.returncode, 0)
        self.assertEqual(self.offline(*followed), numbers(1, 120))

        # Other records hide that the target of this mirror has become shorter.
        self.weir("produce", "inbound", stdin=numbers(11, 20))
        self.assert_fails(2, "inbound has had an unclean election", "--accept-loss", arguments=inbound)
        self.weir(*inbound, "--accept-loss")
        self.weir(*inbound)
        self.check(self.nodes.data(2) / "log/t-0/leader-epoch-checkpoint")


if __name__ == "__main__":
    unittest.main()
