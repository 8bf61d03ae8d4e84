"""The console's API for charts, on a log and on the results of --read and --replay."""
import datetime
import json
import os
import struct
import urllib.parse

from console_support import Console, ConsoleCase
from support import BIN, wait_until

START = 1_772_323_200_000  # 2026-03-01 00:00:00 UTC
HOUR = 3_600_000


def reading(room, celsius, hour):
    time = datetime.datetime.fromtimestamp((START + hour * HOUR) // 1000 + 600, datetime.UTC)
    return {"room": room, "celsius": celsius, "at": time.strftime("%Y-%m-%dT%H:%M:%SZ")}


def json_lines(items):
    return "".join(json.dumps(item) + "\n" for item in items)


def lines(chart, side=0):
    """By key, the hours since START and the values."""
    return {line["key"]: [((int(time) - START) / HOUR, value) for time, value in line["points"]]
            for line in chart["topics"][side]["lines"]}


class ChartCase(ConsoleCase):
    def chart(self, topic, **query):
        path = f"topics/{topic}/chart?{urllib.parse.urlencode(query, quote_via=urllib.parse.quote)}"
        wait_until(lambda: self.console.get(path)["complete"])
        return self.console.get(path)


class Topics(ChartCase):
    def setUp(self):
        super().setUp()
        self.console = self.start("weir", "serve", "--listen", "0", "--console", "0")
        self.create("t")

    def create(self, topic):
        self.weir("topic", "create", topic, "--partitions", "3", "--config", "retention.ms=-1")

    def produce(self, *rows, topic="t"):
        records = ({"key": key, "value": value, "timestamp": START + hour * HOUR} for key, value, hour in rows)
        self.weir("produce", topic, "--input-format", "json", stdin=json_lines(records).encode())

    def test_members_keys_and_times_select_what_is_drawn(self):
        self.produce(("a", '{"id":"7","bid":{"price":1.5},"size":3}', 0), ("b", '{"bid":{"price":"2.25"}}', 1),
                     ("a", '{"bid":{"price":-4},"size":5}', 2), (None, '{"bid":{"price":9}}', 3), ("a", None, 4),
                     ("a", "NaN", 5), ("a", '{"bid":{"price":1e999}}', 6), ("a", "[" * 30000 + "]" * 30000, 7))
        chart = self.chart("t")
        self.assertEqual((chart["member"], chart["members"]), ("bid.price", ["id", "bid.price", "size"]))
        self.assertEqual(lines(chart), {"a": [(0, 1.5), (2, -4)], "b": [(1, 2.25)], None: [(3, 9)]})
        self.assertEqual((chart["topics"][0]["records"], chart["topics"][0]["skipped"]), ("8", "3"))
        self.assertEqual(lines(self.chart("t", member="size")), {"a": [(0, 3), (2, 5)]})
        self.assertEqual(lines(self.chart("t", keys='[null,"b"]')), {"b": [(1, 2.25)], None: [(3, 9)]})
        self.assertEqual(lines(self.chart("t", fromTime=START + HOUR, toTime=START + 3 * HOUR)),
                         {"a": [(2, -4)], "b": [(1, 2.25)]})
        for keys in ("a", "[1]", json.dumps(list("abcdefghi")).replace(" ", "")):
            self.assert_refused(self.console.request(f"topics/t/chart?keys={urllib.parse.quote(keys)}"), 400,
                                "INVALID_REQUEST")
        self.assert_refused(self.console.request("topics/t/chart?compare=none"), 404, "UNKNOWN_TOPIC_OR_PARTITION")

    def test_the_last_result_of_a_window_counts(self):
        def session(start, end):  # Kafka Streams' layout
            return {"hex": (b"a@b" + struct.pack(">qq", START + end * HOUR, START + start * HOUR)).hex()}

        self.produce((session(0, 0), "90", 0), (session(5, 5), "1", 5), (session(0, 1), "2", 1),
                     (session(0, 0), None, 1), (session(5, 5), "3", 5))
        self.assertEqual(lines(self.chart("t", keyFormat="session_windowed<string>")), {"a@b": [(0, 2), (5, 3)]})

    def test_a_chart_follows_its_topic_and_starts_over_with_a_new_one(self):
        self.assertEqual(lines(self.chart("t")), {})
        self.produce(("a", "1", 0))
        self.assertEqual(lines(self.chart("t")), {"a": [(0, 1)]})
        self.produce(("a", "2", 1), *((f"k{number}", "3", 2 + number) for number in range(10)))
        chart = self.chart("t")
        self.assertEqual(lines(chart)["a"], [(0, 1), (1, 2)])
        self.assertEqual((chart["chosen"], len(chart["keys"])), (["a", *(f"k{number}" for number in range(7))], 11))
        self.weir("topic", "delete", "t", "--yes")
        self.create("t")
        self.produce(("z", "5", 9))
        chart = self.chart("t")
        self.assertEqual((lines(chart), chart["keys"]), ({"z": [(9, 5)]}, [{"key": "z", "records": "1"}]))


class Runs(ChartCase):
    ROWS = [reading("hall", 20, 0), reading("hall", 21.5, 0), reading("attic", 9, 0), reading("hall", 85, 1),
            reading("hall", 19, 1), reading("hall", 18, 2), reading("attic", 7, 2)]
    MAXIMA = {"hall": [(0, 21.5), (1, 85), (2, 18)], "attic": [(0, 9), (2, 7)]}

    def read(self, rows, *flags):
        command = [os.path.join(BIN, "temperatures"), "--read", self.write("readings.jsonl", json_lines(rows)), *flags]
        self.console = Console([*command, "--console", "0"])
        self.addCleanup(self.console.close)
        return command

    def test_a_file_prints_its_results_and_then_shows_them(self):
        command = self.read(self.ROWS, "--console-allow-writes")
        self.assertEqual(lines(self.chart("hourly-maxima")), self.MAXIMA)
        info = self.console.get("info")
        self.assertEqual((info["results"], info["writes"]), ([{"topic": "hourly-maxima", "stored": None}], False))
        first = self.console.get("topics/hourly-maxima/records?order=oldest&key=attic")["records"][0]
        self.assertEqual(first["key"]["window"],
                         {"key": "attic", "start": "2026-03-01T00:00:00Z", "end": "2026-03-01T01:00:00Z"})
        self.assertEqual(self.console.stop(), 0)
        printed = self.run_program("temperatures", *command[1:], "--config", "weir.console.listen=0").decode()
        self.assertEqual(len(printed.splitlines()), 5)
        self.assertIn(printed, self.console.output())

    def test_a_long_result_keeps_its_peaks(self):
        peaks = {1234: 85, 4321: -40}
        self.read(reading("hall", peaks.get(hour, hour % 7), hour) for hour in range(6000))
        chart = self.chart("hourly-maxima")
        points = lines(chart)["hall"]
        self.assertEqual(chart["topics"][0]["lines"][0]["values"], "6000")
        self.assertLessEqual(len(points), 1200)
        self.assertLessEqual(set(peaks.items()), set(points))
        near = self.chart("hourly-maxima", fromTime=START + 1233 * HOUR, toTime=START + 1236 * HOUR)
        self.assertEqual(lines(near), {"hall": [(1233, 1233 % 7), (1234, 85), (1235, 1235 % 7)]})

    def test_a_replay_shows_its_results_beside_the_stored_ones(self):
        self.run_program("temperatures", "--load", self.write("readings.jsonl", json_lines(self.ROWS)), "--finish")
        fixed = {**self.MAXIMA, "hall": [(0, 21.5), (1, 19), (2, 18)]}
        self.console = self.start("temperatures_fixed", "--replay", "--console", "0")
        self.run_program("temperatures", "--until-end")  # the directory is free
        self.assertEqual(lines(self.chart("hourly-maxima")), fixed)
        self.assertEqual(self.console.stop(), 0)

        self.console = self.start("temperatures_fixed", "--replay", "--compare", "--console", "0")
        chart = self.chart("hourly-maxima", compare=self.console.get("info")["results"][0]["stored"])
        self.assertEqual((lines(chart, 0), lines(chart, 1)), (fixed, self.MAXIMA))
        self.assertIn("4 equal, 1 changed", self.console.output())
        self.assertEqual(self.console.stop(), 1)

        self.console = self.start("weir", "console", "--listen", "0")
        self.assertEqual(lines(self.chart("hourly-maxima")), self.MAXIMA)

    def test_a_time_that_skips_nothing_after_a_load_gets_a_hint(self):
        self.run_program("temperatures", "--load", self.write("readings.jsonl", json_lines(self.ROWS)), "--finish")
        self.weir("consume", "readings", "--time", "2026-03-01T02:00:00Z")
        self.assertIn("the time of loading", self.stderr)
        self.assertEqual(len(self.weir("consume", "hourly-maxima", "--time", "2026-03-01T02:00:00Z").splitlines()), 2)
        self.assertNotIn("the time of loading", self.stderr)
