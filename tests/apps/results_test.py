"""Results outside C++: --read as CSV, and the tools that use an application's recorded types."""
import collections
import csv
import datetime
import io
import json
import os
import pathlib
import random
import zoneinfo

from console_support import ConsoleCase
from support import BIN, SEED, wait_until

ZONES = ("Europe/Berlin", "America/New_York", "Asia/Kathmandu")
SALES = [("a", 1, "2026-03-02T08:10:00Z"), ("a", 2, "2026-03-02T08:20:00Z"), ("b", 4, "2026-03-02T23:30:00Z")]
HOURS = [["0", "2026-03-02T08:00:00Z", "2026-03-02T09:00:00Z", "2"],
         ["0", "2026-03-02T23:00:00Z", "2026-03-03T00:00:00Z", "1"]]


def random_sales():
    """They span the changes to summer time in America and Europe."""
    rng = random.Random(SEED)
    start = datetime.datetime(2026, 3, 5, tzinfo=datetime.UTC)
    return [(rng.choice("abc"), rng.randrange(1000),
             (start + datetime.timedelta(seconds=rng.randrange(27 * 86400))).isoformat()) for _ in range(500)]


def daily_totals(sales, zone):
    totals = collections.Counter()
    for shop, cents, at in sales:
        local = datetime.datetime.fromisoformat(at).astimezone(zoneinfo.ZoneInfo(zone))
        start = local.replace(hour=0, minute=0, second=0, fold=0)
        totals[shop, start.isoformat(), (start + datetime.timedelta(days=1)).isoformat()] += cents
    return sorted([*window, str(cents), window[0]] for window, cents in totals.items())


def parse_csv(data):
    return list(csv.reader(io.StringIO(data.decode(), newline="")))


class ResultsCase(ConsoleCase):
    def command(self, program, *arguments):
        """The name of a job precedes the options."""
        if program == "results_program":
            return [os.path.join(BIN, program), arguments[0], "--data", self.data, *arguments[1:]]
        if "--bootstrap-server" in arguments:
            return [os.path.join(BIN, program), *arguments]
        return super().command(program, *arguments)

    def job(self, name, sales, *arguments, code=0):
        """The last argument is --read or --load."""
        lines = "".join(json.dumps({"shop": shop, "cents": cents, "at": at}) + "\n" for shop, cents, at in sales)
        return self.run_program("results_program", name, *arguments, self.write("sales.jsonl", lines), code=code)

    def load(self, name, sales):
        self.job(name, sales, "--finish", "--load")


class PrintedCsv(ResultsCase):
    def table(self, name, sales):
        return parse_csv(self.job(name, sales, "-o", "csv", "--read"))

    def test_days_are_in_their_zone(self):
        for zone in ZONES:
            header, *rows = self.table(zone, random_sales())
            self.assertEqual(header, ["key", "window_start", "window_end", "cents", "value.key"])
            self.assertEqual(sorted(rows), daily_totals(random_sales(), zone))

    def test_one_series_of_shifted_days_has_no_key_column(self):
        first, second, third = (f"2026-03-0{day}T17:00:00-05:00" for day in (1, 2, 3))
        self.assertEqual(self.table("trading-days", SALES),
                         [["window_start", "window_end", "value"], [first, second, "2"], [second, third, "1"]])
        self.assertEqual(self.job("trading-days", SALES, "--readable", "--read").decode(), f"{first}\t2\n{second}\t1\n")
        self.load("trading-days", SALES[:1])
        self.assertEqual(self.weir("consume", "out", "--from-beginning", "--print-key").decode(),
                         f"{first}\t{second}\t1\n")

    def test_a_window_on_rows_without_times_is_refused(self):
        for arguments in (["--read"], ["--finish", "--load"]):
            self.assertEqual(self.job("untimed", SALES, *arguments, code=2), b"")
            self.assertIn("store 'hours' uses event time, but the rows of topic in have none", self.stderr)
        windows = self.job("untimed", SALES, "--row-time", "clock", "--read").splitlines()
        self.assertEqual(sum(int(line.split()[-1]) for line in windows), len(SALES))

    def test_integer_keys_sessions_and_no_results(self):
        header = ["key", "window_start", "window_end", "value"]
        self.assertEqual(self.table("hours", SALES), [header, *HOURS])
        self.assertEqual(self.table("visits", SALES),
                         [header, ["a", SALES[0][2], SALES[1][2], "2"], ["b", SALES[2][2], SALES[2][2], "1"]])
        self.assertEqual(self.table("hours", []), [header])

    def test_a_window_that_a_function_chose_has_no_end(self):
        sales = [(shop, 1, "2026-03-02T08:10:00Z") for shop in "aab"]
        self.assertEqual(self.table("busiest", sales)[1:], [["a", "2026-03-02T00:00:00Z", "", "2"]])

    def test_text_stays_text(self):
        cells = {"=1+1": "'=1+1", "@x": "'@x", 'a,"b"\nc': 'a,"b"\nc', "Zürich": "Zürich"}
        rows = self.table("UTC", [(shop, -5, SALES[0][2]) for shop in cells])[1:]
        self.assertCountEqual([(row[0], row[3], row[4]) for row in rows], [(one, "-5", one) for one in cells.values()])
        self.job("UTC", [("a\0", 1, SALES[0][2])], "-o", "csv", "--read", code=1)
        self.assertIn('column "key": CSV cannot hold a NUL', self.stderr)

    def test_several_topics_share_one_header(self):
        self.assertEqual(self.table("copies", SALES[:1]),
                         [["topic", "key", "key_1", "key_2", "at", "cents", "shop", "value"],
                          ["copy", "", "", "", "1772439000", "1", "a", ""], ["out", "", "a", "1", "", "", "", "0.25"]])

    def test_it_requires_read(self):
        self.job("hours", SALES, "-o", "csv", "--load", code=2)
        self.assertIn("requires --read", self.stderr)


class Readable(ResultsCase):
    START = "2026-03-02T00:00:00+01:00"
    LAST = ('{"share":0.1,"at":"2026-03-02T09:20:00+01:00","exact":"2026-03-02T09:20:00.000000001+01:00",'
            '"days":["2026-03-02"],"cents":2}')

    def ranks(self, *options: str) -> str:
        return self.job("ranks", SALES[:2], *options, "--read").decode()

    def test_text_json_and_stores(self) -> None:
        self.assertEqual(self.ranks("--readable"), f"a\t{self.START}\t1\t{self.LAST}\n")
        self.assertEqual(self.ranks("--readable", "--print-store", "days"), f"a\t{self.START}\t{self.LAST}\n")
        self.assertEqual(self.ranks("--readable", "-o", "json"),
                         f'{{"topic":"out","key":["a","{self.START}"],"value":[1,{self.LAST}],'
                         '"timestamp":"2026-03-02T23:59:59.999+01:00"}\n')

    def test_csv(self) -> None:
        self.assertEqual(parse_csv(self.ranks("--readable", "-o", "csv").encode()),
                         [["key", "window_start", "window_end", "rank", "share", "at", "exact", "days", "cents"],
                          ["a", self.START, "2026-03-03T00:00:00+01:00", "1", "0.1", "2026-03-02T09:20:00+01:00",
                           "2026-03-02T09:20:00.000000001+01:00", '["2026-03-02"]', "2"]])

    def test_without_the_option_values_are_as_stored(self) -> None:
        self.assertEqual(self.ranks(), 'a\t2026-03-01T23:00:00Z\t1\t{"at":1772439600,"cents":2,"days":[20514],'
                                       '"exact":1772439600000000.001,"share":0.10000000149011612}\n')

    def test_consume(self) -> None:
        self.load("copies", SALES[:1])
        sale = '{"at":"2026-03-02T08:10:00Z","cents":1,"shop":"a"}'
        self.assertEqual(self.weir("consume", "copy", "--readable", "--print-timestamp").decode(),
                         f"CreateTime:2026-03-02T08:10:00Z\t{sale}\n")
        self.assertIn(f'"decodedValue":{sale},"decodedTimestamp":"2026-03-02T08:10:00Z"}}',
                      self.weir("consume", "copy", "--readable", "-o", "json").decode())


class RecordedTypes(ResultsCase):
    def consume(self, *arguments):
        return [line.split("\t") for line in self.weir("consume", "out", *arguments).decode().splitlines()]

    def export(self, *arguments, code=0):
        """The files by their path."""
        folder = pathlib.Path(self.folder, "export")
        self.weir("export", "out", "--to-dir", folder, *arguments, code=code)
        return {str(path.relative_to(folder)): path.read_bytes() for path in sorted(folder.glob("dt=*/**/out-*"))}

    def test_a_day_is_exported_to_its_folder(self):
        self.load("Europe/Berlin", random_sales())
        found = []
        for path, data in self.export("--format", "csv").items():
            header, *rows = parse_csv(data)
            self.assertEqual(header[4:], ["_window_start", "_window_end", "cents", "key"])
            self.assertEqual({f"dt={row[4][:10]}" for row in rows}, {path.split("/")[0]})
            found += [[row[0], *row[4:]] for row in rows]
        self.assertEqual(sorted(found), daily_totals(random_sales(), "Europe/Berlin"))

    def test_integer_keys_and_values(self):
        self.load("hours", SALES)
        self.assertEqual(self.consume("--print-key"), HOURS)
        first = json.loads(self.consume("-o", "json")[0][0])
        self.assertEqual((first["decodedKey"], first["decodedValue"]),
                         ({"key": 0, "start": HOURS[0][1], "end": HOURS[0][2]}, 2))
        files = self.export("--folders", "hour")
        self.assertEqual([path[:19] for path in files], ["dt=2026-03-02/hr=08", "dt=2026-03-02/hr=23"])
        self.assertEqual([[row["key"], row["window_start"], row["window_end"], row["value"]]
                          for row in map(json.loads, files.values())], [[0, *row[1:3], int(row[3])] for row in HOURS])

    def test_sessions(self):
        self.load("visits", SALES)
        self.assertIn(["a", SALES[0][2], SALES[1][2], "2"], self.consume("--print-key"))

    def test_a_format_option_or_a_missing_plan_leaves_the_bytes(self):
        self.load("hours", SALES)
        stored = b"".join(count.to_bytes(8, "big") + b"\n" for count in (2, 1))
        self.assertEqual(self.weir("consume", "out", "--value-format", "string"), stored)
        self.weir("app", "reset", "job", "--execute")
        self.assertEqual(self.weir("consume", "out"), stored)

    def test_an_export_keeps_the_columns_that_it_began_with(self):
        self.job("copies", SALES[:1], "--until-end", "--load")
        self.export("--key-format", "hex", "--value-format", "hex")
        self.job("copies", SALES[1:], "--until-end", "--load")
        self.export(code=1)
        self.assertIn("cannot read the key in format auto", self.stderr)

    def test_an_export_stops_if_its_types_are_missing_or_have_changed(self):
        self.load("hours", SALES)
        files = self.export()
        self.assertEqual(self.export(), files)
        self.weir("app", "reset", "job", "--execute")
        self.export(code=2)
        self.assertIn("no longer found", self.stderr)
        self.load("UTC", [])
        self.assertEqual(self.export(code=2), files)
        self.assertIn("but they are now", self.stderr)

    def test_the_console(self):
        self.load("Europe/Berlin", SALES)
        console = self.start("weir", "serve", "--listen", "127.0.0.1:0", "--console", "0")
        # The recorded types and the applications are read in the background.
        wait_until(lambda: [one["key"].get("text") for one in console.get("topics/out/records?key=b")["records"]]
                   == ["b@2026-03-03T00:00:00+01:00/2026-03-04T00:00:00+01:00"])
        self.assertEqual(console.get("topics/out/records?keyFormat=hex")["records"][0]["key"]["format"], "hex")
        wait_until(lambda: console.get("apps")["applications"])
        [app] = console.get("apps")["applications"]
        self.assertEqual((app["outputTopics"], app["progress"]["offsets"]), (["out"], "3"))
        address = console.find(r"listening on (\S+)\n")
        self.assertEqual([row[:3] for row in self.consume("--print-key", "--bootstrap-server", address)],
                         [row[:3] for row in daily_totals(SALES, "Europe/Berlin")])
