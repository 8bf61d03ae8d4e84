"""Redrives of the dead letters of an export to files."""
import json
import pathlib
import re
import shutil

from export_case import ExportCase

LETTERS = ("--on-error", "dead-letter")
TEXT = ("--value-format", "string")


class FilesRedrive(ExportCase):
    def setUp(self):
        super().setUp()
        self.out = pathlib.Path(self.folder, "out")
        self.commit = self.out / ".weir-export/t/commit.json"
        self.create("--partitions", "2", "--config", "retention.ms=-1")

    def export(self, *arguments, to=None, code=0):
        return self.weir("export", "t", "--to-dir", str(to or self.out), *arguments, code=code)

    def lines(self, folder=None):
        return sorted(line for path in (folder or self.out).rglob("*.jsonl") for line in path.read_text().splitlines())

    def test_only_the_export_that_failed_gets_the_original_record(self):
        other = pathlib.Path(self.folder, "other")
        self.weir("produce", "t", "--partition", "1", "--header", "h=1", stdin=b"x\ny\n")
        self.export(*TEXT, to=other)
        self.export(*LETTERS)
        self.assertEqual(json.loads(self.commit.read_text())["version"], 1)
        self.assertNotIn("redriven", self.commit.read_text())
        self.assertEqual(self.redrive(), 2)
        self.assertNotIn("warning", self.stderr)
        self.export(code=1)
        self.assertIn("topic t, partition 1, offset 0", self.stderr)
        self.assertIn(b"2 dead-lettered", self.export(*LETTERS))
        self.assertEqual(self.redrive("--max-redrives", "1"), 0)
        self.assertEqual(self.redrive(), 2)
        self.assertIn(b"exported 2 ", self.export(*TEXT))
        self.assertIn(b"exported 0 ", self.export(*TEXT))
        self.assertIn(b"exported 0 ", self.export(*TEXT, to=other))
        self.assertEqual(self.lines(), self.lines(other))
        self.assertEqual(self.weir("consume", "t"), b"x\ny\n")

        shutil.rmtree(self.out)
        self.weir("topic", "delete-records", "t", "--partition", "1", "--before", "1")
        self.assertIn(b"exported 1 ", self.export(*TEXT))
        self.assertIn(b"exported 0 ", self.export(*TEXT))

    def test_kills_leave_each_redriven_record_once(self):
        values = [f"x{n}" for n in range(600)]
        self.send([(value, value) for value in values])
        self.export(*LETTERS)
        self.redrive()
        for _ in range(5):
            goal = min(len(self.lines()) + 1, len(values))
            process = self.start("t", "--to-dir", str(self.out), "--follow", "--roll-bytes", "200", *TEXT)
            self.wait_while_running(process, lambda goal=goal: len(self.lines()) >= goal)
            process.kill()
            process.wait()
        self.export(*TEXT)
        self.assertCountEqual([json.loads(line)["value"] for line in self.lines()], values)

    def test_dead_letters_of_a_lost_commit_add_no_second_line(self):
        self.export()
        for count, restarts in ((1, True), (2, False)):
            before = self.commit.read_text()
            self.send([("k", "x")])
            self.export(*LETTERS)
            self.commit.write_text(before)
            if restarts:
                self.export(*LETTERS)
            self.assertEqual([self.redrive(), self.redrive()], [1, 0])
            self.export(*TEXT)
            self.assertEqual(len(self.lines()), count)

    def test_a_recreated_redrive_topic_is_noticed(self):
        self.send([("k", "x")])
        self.export(*LETTERS)
        self.redrive()
        topic = re.search(r"\S+-redrive", self.stderr)[0]
        self.export(*LETTERS)
        self.weir("topic", "delete", topic, "--yes")
        self.export()
        self.redrive()
        self.export(*TEXT, code=1)
        self.assertIn("--accept-new-topic", self.stderr)
        self.assertIn(b"exported 1 ", self.export(*TEXT, "--accept-new-topic"))

    def test_the_record_of_a_destination_without_redrives_is_held_back(self):
        self.create(topic="t.export.dlq")
        headers = [f"--header=__streams.errors.{one}" for one in ("stacktrace=x", "topic=t", "partition=0", "offset=0")]
        self.weir("produce", "t.export.dlq", *headers, "--header=__weir.dlq.group=weir.export.t.1",
                  "--header=__weir.dlq.redrivable=false", stdin=b"x\n")
        self.assertEqual(self.redrive(), 0)
        self.assertIn("--to-source", self.stderr)
        self.assertEqual(self.redrive("--to-source"), 1)
