"""Programs that call run_main(): their options, and their runs on files."""
import datetime
import json
import os
import pathlib
import random
import signal
import subprocess
from unittest import mock

from support import SEED, TIMEOUT, Case, log_bytes, wait_until

START = datetime.datetime(2026, 3, 2, 8, tzinfo=datetime.UTC)


def iso(time):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ")


def readings(count):
    rng = random.Random(SEED)
    return [{"room": f"room {rng.randrange(7)}", "celsius": rng.randrange(-80, 160) / 4,
             "at": iso(START + datetime.timedelta(seconds=20 * i))} for i in range(count)]


def maxima(rows):
    highest = {}
    for row in rows:
        hour = (row["room"], row["at"][:13] + ":00:00Z")
        highest[hour] = max(highest.get(hour, row["celsius"]), row["celsius"])
    return highest


def json_lines(rows):
    return "".join(json.dumps(row) + "\n" for row in rows).encode()


class FileCase(Case):
    def setUp(self):
        super().setUp()
        self.temporary = pathlib.Path(self.folder, "tmp")
        self.temporary.mkdir()
        self.enterContext(mock.patch.dict(os.environ, TMPDIR=str(self.temporary)))

    def file(self, name, content):
        path = pathlib.Path(self.folder, name)
        path.write_bytes(content)
        return str(path)


class OnFiles(FileCase):
    def tearDown(self):
        self.assertEqual(list(self.temporary.iterdir()), [])
        self.assertFalse(os.path.exists(self.data))

    def hottest(self, *arguments):
        lines = self.run_program("temperatures", *arguments).decode().splitlines()
        return {(room, hour): float(value) for room, hour, value in (line.split("\t") for line in lines)}

    def test_text_from_stdin(self):
        self.assertEqual(self.run_program("count_words", "--read", "lines=-", stdin=b"to be or\nnot to be"),
                         b"be\t2\nnot\t1\nor\t1\nto\t2\n")

    def test_json_lines_and_csv_give_the_same_windows(self):
        rows = readings(2000)
        csv = "note;at;celsius;room\r\n" + "".join(f'"a;b";{r["at"]};{r["celsius"]};{r["room"]}\r\n' for r in rows)
        self.assertEqual(self.hottest("--read", self.file("a.jsonl", json_lines(rows))), maxima(rows))
        self.assertEqual(self.hottest("--read", self.file("a.csv", csv.encode("utf-8-sig"))), maxima(rows))
        self.assertEqual(self.hottest("--read", self.file("b.csv", csv.encode("utf-16")), "--key", "room",
                                      "--threads", "2"), maxima(rows))

    def test_timers_fire_at_the_end_and_print_as_json(self):
        events = b"door,is_open,at\ndock,true,2026-03-02T08:00:00Z\nlab,TRUE,2026-03-02T08:01:00Z\n" \
                 b"lab,FALSE,2026-03-02T08:02:00Z\n"
        output = self.run_program("doors", "--read", self.file("e.csv", events), "-o", "json")
        self.assertEqual(json.loads(output), {"topic": "alerts", "key": "dock", "value": "left open",
                                              "timestamp": int(START.timestamp() + 300) * 1000})

    def test_dropped_records_are_summarized(self):
        rows = readings(400)
        self.hottest("--read", self.file("a.jsonl", json_lines([*rows, rows[0]])), "--as-written",
                     "--allow-loss", "late")
        self.assertIn("dropped 1 record with reason late", self.stderr)

    def test_errors_name_the_file_and_line(self):
        good = json_lines(readings(2))
        for name, content, parts in [
                ("a.jsonl", good + b'{"room":"lab"}\n', ("a.jsonl:3", "member")),
                ("b.jsonl", good + b"\n{\n", ("b.jsonl:4",)),
                ("a.csv", b"room,at\n", ("a.csv:1", "celsius")),
                ("b.csv", b"room,celsius,at\nlab,warm,2026-03-02\n", ("b.csv:2", "column celsius")),
                ("d.csv", "room,celsius,at\nKüche,1,0\n".encode("cp1252"), ("d.csv:2", "not UTF-8")),
                ("c.csv", b"room,celsius,at\nlab,1\n", ("c.csv:2", "2 fields"))]:
            with self.subTest(name):
                self.assert_fails(1, *parts, program="temperatures", arguments=("--read", self.file(name, content)))

    def test_wrong_options(self):
        self.assert_fails(2, "--read", program="temperatures", arguments=("--key", "room"))
        self.assert_fails(2, "no.such", program="count_words", arguments=("--read", "-", "--config", "no.such=1"))

    def test_a_signal_removes_the_log(self):
        with subprocess.Popen(self.command("count_words", "--read", "-"), stdin=subprocess.PIPE,
                              stderr=subprocess.PIPE) as program:
            wait_until(lambda: any(self.temporary.iterdir()))
            program.send_signal(signal.SIGINT)
            self.assertEqual(program.wait(TIMEOUT), -signal.SIGINT)
            self.assertIn(b"interrupted", program.stderr.read())


class OnALog(FileCase):
    def results(self):
        output = self.weir("consume", "hourly-maxima", "--value-format", "double",
                           "--isolation-level", "read_committed")
        return sorted(map(float, output.split()))

    def test_until_end_leaves_windows_open_and_finish_closes_them(self):
        self.assert_fails(3, "readings", program="temperatures", arguments=("--until-end",))
        self.weir("topic", "create", "readings", "--partitions", "4")
        rows = readings(100)
        self.weir("produce", "readings", stdin=json_lines(rows))
        self.run_program("temperatures", "--until-end")
        self.assertEqual(self.results(), [])
        self.run_program("temperatures", "--finish", "--threads", "2")
        self.assertEqual(self.results(), sorted(maxima(rows).values()))

    def test_times_without_an_offset_are_warned_of_once(self):
        self.weir("topic", "create", "readings")
        for times, warnings in ((("2026-03-02", "2026-03-02T08:00Z", "2026-03-02T04:00:00.5-05:00"), 0),
                                (("2026-03-02 10:00", "2026-03-02T11:00:00"), 1)):
            self.weir("produce", "readings", stdin=json_lines({"room": "a", "celsius": 1, "at": at} for at in times))
            self.run_program("temperatures", "--until-end")
            self.assertEqual(self.stderr.count("no offset, so UTC is assumed"), warnings, self.stderr)

    def test_finish_fires_timers_that_are_in_the_future(self):
        self.weir("topic", "create", "events")
        self.weir("produce", "events", stdin=b'{"door":"dock","is_open":true,"at":"2200-01-01T00:00:00Z"}\n')
        self.run_program("doors", "--finish")
        self.assertEqual(self.weir("consume", "alerts"), b"left open\n")

    def test_a_killed_program_publishes_each_window_once(self):
        rows = readings(30_000)
        self.weir("topic", "create", "readings", "--partitions", "4")
        self.weir("produce", "readings", stdin=json_lines(rows))
        exactly_once = ("--config", "processing.guarantee=exactly_once_v2")
        with subprocess.Popen(self.command("temperatures", *exactly_once), stderr=subprocess.DEVNULL) as program:
            wait_until(lambda: log_bytes(self.data, "temperatures-hottest-changelog") > 0)
            program.kill()
        self.run_program("temperatures", "--finish", *exactly_once)
        self.assertEqual(self.results(), sorted(maxima(rows).values()))


class RepeatableOptions(FileCase):
    def test_a_file_can_follow_settings(self):
        for name in ("words.txt", "day=1.txt"):
            with self.subTest(name):
                self.assertEqual(self.word_count("--application-id", name[0], "--input", name[0], "--output",
                                                 name[0] + "-out", "--config", "poll.ms=50", "commit.interval.ms=50",
                                                 self.file(name, b"a a")), b"2\ta\n")

    def test_a_topic_can_follow_any_repeatable_option(self):
        self.weir("topic", "create", "--config", "retention.ms=-1", "segment.ms=60000", "t", "--partitions", "2")
        self.weir("produce", "--header", "a=b", "t", "--partition", "1", stdin=b"x\n")
        self.assertEqual(self.weir("consume", "--partition", "1", "t"), b"x\n")
        self.assertEqual(self.weir("consume", "--config", "fetch.max.bytes=100000", "t"), b"x\n")
        self.weir("topic", "alter", "--delete-config", "segment.ms", "t")
        self.assertNotIn(b"60000", self.weir("topic", "describe", "t"))
        self.weir("group", "reset", "--topic", "t", "--partition", "1", "g", "--to-earliest", "--execute")
