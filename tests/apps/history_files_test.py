"""History in files as people have them: --read, --load and weir produce."""
import bz2
import collections
import datetime
import gzip
import io
import json
import lzma
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tarfile
import zoneinfo
from compression import zstd

from main_test import FileCase
from support import BIN, FULL, SEED, TIMEOUT, wait_until

HEADER = "shop,amount,at\n"
EIGHT = 1_772_438_400  # 2026-03-02T08:00:00Z
COMPRESSORS = {".gz": gzip.compress, ".zst": zstd.compress, ".xz": lzma.compress, ".bz2": bz2.compress}
SKIP = ("--config", "deserialization.exception.handler=continue")
LINES = "".join(f"{i} {'ERROR' if i % 10 == 0 else 'fine'}\n" for i in range(1000)).encode()


def iso(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def window(time, total):
    return f"2026-03-{time}:00:00.000Z {total}"


def sales(*rows):
    return HEADER + "".join(f"a,{amount},2026-03-02T{time}Z\n" for amount, time in rows)


class JobCase(FileCase):
    def file(self, name, content):
        pathlib.Path(self.folder, name).parent.mkdir(parents=True, exist_ok=True)
        return super().file(name, content if isinstance(content, bytes) else content.encode())

    def command(self, program, *arguments):
        if program == "weir":
            return super().command(program, *arguments)
        return [os.path.join(BIN, "files_program"), program, "--data", self.data, *arguments]

    def rows(self, job, *arguments, **keywords):
        output = self.run_program(job, *arguments, **keywords).decode()
        return [tuple(line.split("\t")) for line in output.splitlines()]

    def values(self, job, text, *options, name="in.csv", code=0):
        return [value for _, value in self.rows(job, "--read", self.file(name, text), *options, code=code)]

    def stored(self):
        lines = self.weir("consume", "out", "--print-key").decode().splitlines()
        return [tuple(line.split("\t")) for line in lines]

    def assert_said(self, *parts):
        for part in parts:
            self.assertIn(part, self.stderr)


class Order(JobCase):
    NEWEST_FIRST = sales((3, "10:10:00"), (2, "09:10:00"), (1, "08:10:00"))

    def test_lines_are_processed_by_time(self):
        self.assertEqual(self.values("hourly", self.NEWEST_FIRST),
                         [window("02T08", 1), window("02T09", 2), window("02T10", 3)])
        self.assertEqual(self.stderr, "")
        self.assertEqual(self.values("changes", self.NEWEST_FIRST), ["1", "1"])
        self.assertEqual(self.values("closing", sales((1, "08:10:00"), (3, "08:10:02"), (2, "08:10:01"))), ["3"])

    def test_the_written_order_is_an_option_and_its_losses_fail_the_run(self):
        self.assertEqual(self.values("changes", self.NEWEST_FIRST, "--as-written"), ["-1", "-1"])
        self.assertEqual(self.values("hourly", self.NEWEST_FIRST, "--as-written", code=1), [window("02T10", 3)])
        self.assert_said("dropped 2 records with reason late; omit --as-written")
        self.values("hourly", self.NEWEST_FIRST, "--as-written", "--allow-loss", "late")
        self.assert_said("dropped 2 records with reason late\n")

    def test_files_are_merged_and_a_folder_counts_as_its_files(self):
        text = sales((1, "08:00:00"), (1, "10:00:00"))
        paths = self.file("logs/a.csv", text), self.file("logs/day=2/b.csv", text)
        for name, content in ((".a.csv.crc", "x"), ("_SUCCESS", ""), ("_temporary/c.csv", text)):
            self.file(f"logs/{name}", content)
        expected = [("a", window("02T08", 2)), ("a", window("02T10", 2))]
        self.assertEqual(self.rows("hourly", "--read", paths[0], "--read", paths[1]), expected)
        self.assertEqual(self.rows("hourly", "--read", f"{self.folder}/logs"), expected)
        self.assert_said("_temporary is skipped")
        self.assert_fails(3, "has no files", program="hourly",
                          arguments=("--read", os.path.dirname(self.file("empty/.keep", ""))))

    def test_equal_times_keep_their_order_across_the_keys_of_the_input(self):
        text = "till,shop,amount,at\n" + "".join(f"t{i},a,{i * i},{EIGHT}\n" for i in range(20))
        self.assertEqual(self.values("changes", text, "--key", "till"), [str(2 * i + 1) for i in range(19)])

    def test_sorted_runs_are_merged_with_equal_times_in_their_order(self):
        rng = random.Random(SEED)
        for runs in (2, 64, 65):
            times = [time for _ in range(runs) for time in sorted(rng.choices(range(2000), k=10_000 // runs))]
            text = HEADER + "".join(f"a,{i},{EIGHT + time}\n" for i, time in enumerate(times))
            order = sorted(range(len(times)), key=times.__getitem__)
            self.assertEqual(self.values("changes", text),
                             [str(order[i + 1] - row) for i, row in enumerate(order[:-1])])

    def test_a_small_budget_sorts_in_several_passes(self):
        order = list(range(30_000))
        random.Random(SEED).shuffle(order)
        text = HEADER + "".join(f"a,{i * i},{EIGHT + i}\n" for i in order)
        self.assertEqual(self.values("changes", text, "--config", "weir.memory.max.bytes=1048576"),
                         [str(2 * i + 1) for i in range(len(order) - 1)])


class AnyArrangement(JobCase):
    """Each amount is unique, so a result names its rows. Rows with one time stay in order."""

    def spread(self, rng, topic, rows):
        slots = {time: rng.random() for _, _, time in rows}
        rows = sorted(rows, key=lambda row: slots[row[2]])
        cuts = [0, *sorted(rng.randrange(len(rows)) for _ in range(3)), len(rows)]
        zone = zoneinfo.ZoneInfo("Asia/Kolkata")
        for number in range(4):
            part = [(shop, amount,
                     rng.choice([time, iso(time), f"{datetime.datetime.fromtimestamp(time, zone):%F %T}"]))
                    for shop, amount, time in rows[cuts[number]:cuts[number + 1]]]
            if rng.random() < 0.5:
                text = HEADER + "".join(f"{shop},{amount},{time}\n" for shop, amount, time in part)
            else:
                text = "".join(json.dumps(dict(zip(("shop", "amount", "at"), row, strict=True))) + "\n" for row in part)
            compress = rng.choice([bytes, *COMPRESSORS.values()])
            self.file(f"{topic}/{number}", compress(text.encode()))
        return f"{topic}={self.folder}/{topic}"

    def test_read_and_load_agree_with_a_batch_computation(self):
        for seed in range(SEED, SEED + (30 if FULL else 2)):
            rng = random.Random(seed)
            first, second = ([(f"s{rng.randrange(5)}", base + i, EIGHT + 30 * rng.randrange(600)) for i in range(800)]
                             for base in (0, 1000))
            totals, previous, changes = collections.Counter(), {}, []
            for shop, amount, time in sorted(first, key=lambda row: row[2]):
                totals[shop, time - time % 3600] += amount
                changes += [(shop, str(amount - previous[shop]))] if shop in previous else []
                previous[shop] = amount
            files = [self.spread(rng, "in", first), self.spread(rng, "others", second)]
            for job, count, expected in (
                    ("hourly", 1, [(shop, f"{iso(hour)[:-1]}.000Z {total}") for (shop, hour), total in totals.items()]),
                    ("changes", 1, changes),
                    ("pairs", 2, [(a[0], f"{a[1]} {b[1]}") for a in first for b in second
                                  if a[0] == b[0] and abs(a[2] - b[2]) <= 60])):
                with self.subTest(job, seed=seed):
                    options = (*files[:count], "--time-zone", "Asia/Kolkata")
                    self.assertEqual(sorted(self.rows(job, "--read", *options)), sorted(expected))
                    shutil.rmtree(self.data, ignore_errors=True)
                    self.run_program(job, "--load", *options, "--partitions", "4", "--finish")
                    self.assertEqual(sorted(self.stored()), sorted(expected))


class Times(JobCase):
    def member(self, name, cells, *options, code=0):
        """The same from CSV and from JSON Lines."""
        csv = f"text,{name}\n" + "".join(f'x,"{cell}"\n' for cell in cells)
        results = []
        for text in ("".join(json.dumps({name: cell}) + "\n" for cell in cells), csv):
            results.append([json.loads(value)[name] for value in self.values("forms", text, *options, name="in",
                                                                             code=code)])
        self.assertEqual(*results)
        return results[0]

    def test_local_days(self):
        text = HEADER + "a,1,2026-03-02 23:30:00\na,2,2026-03-03 08:00:00\n"
        self.assertEqual(self.values("daily", text, "--time-zone", "Europe/Berlin"),
                         [window("01T23", 1), window("02T23", 2)])
        self.assertEqual(self.stderr, "")
        self.assertEqual(self.values("daily", text), [window("01T23", 1), window("02T23", 2)])
        self.assertEqual(self.stderr, "")
        self.assertEqual(self.values("daily", text, "--time-zone", "UTC"), [window("02T23", 3)])
        self.values("daily", text, "--time-zone", "Berlin", code=2)
        self.assert_said("unknown time zone 'Berlin'")

    def test_a_zone_applies_only_to_local_times(self):
        berlin = ("--time-zone", "Europe/Berlin")
        self.assertEqual(self.member("s", ["2026-03-02 09:00", "2026-03-02T08:00Z", "2026-03-02T03:00-05:00", EIGHT,
                                           "2 March 2026 9:00 AM"], *berlin), [EIGHT] * 5)
        self.assertEqual(self.member("day", ["2026-03-02"], *berlin), [EIGHT // 86400])
        nested = json.dumps([{"shop": "a", "amount": 1, "at": "2026-03-02 09:00"}])
        for text in (f'{{"sales":{nested}}}', 'text;sales\nx;"' + nested.replace('"', '""') + '"\n'):
            self.assertEqual(json.loads(self.values("forms", text, *berlin, name="in")[0])["sales"][0]["at"], EIGHT)

    def test_changes_of_the_clocks_are_reported(self):
        for cell, utc, part in (("2026-10-25 02:30", "2026-10-25T00:30:00Z", "twice"),
                                ("2026-03-29 02:30", "2026-03-29T01:00:00Z", "skip")):
            self.assertEqual(iso(self.member("s", [cell], "--time-zone", "Europe/Berlin")[0]), utc)
            self.assert_said(part)

    def test_spellings(self):
        utc = ("--time-zone", "UTC")
        march_14 = EIGHT + 12 * 86400 + 600
        self.assertEqual(self.member("s", ["03/14/2026 08:10", "2026/03/14 08:10:00"], *utc), [march_14] * 2)
        self.assertEqual(self.member("ns", [1772439000123456789, "2026/03/02 08:10:00.123456789"], *utc),
                         ["2026-03-02T08:10:00.123456789Z"] * 2)
        self.assertEqual(self.member("s", [1772439000.25]), [1772439000])
        self.assertEqual(self.member("ms", ["02/Mar/2026:09:00:00.5 +0100"], "--time-format", "%d/%b/%Y:%H:%M:%S %z"),
                         [EIGHT * 1000 + 500])
        self.assertEqual(self.member("ns", ["20260302 080000.000001"], "--time-format", "%Y%m%d %H%M%S.%f", *utc),
                         ["2026-03-02T08:00:00.000001000Z"])
        for pattern, cells in (("%F %R %Z", ["2026-03-02 03:00 EST", "2026-03-02 08:00 UTC"]),
                               ("%d.%m.%Y %R+00:00", ["02.03.2026 08:00+00:00"] * 2)):
            self.assertEqual(self.member("s", cells, "--time-format", pattern, "--time-zone", "America/New_York"),
                             [EIGHT] * 2)
        self.member("s", ["02/03/26"], "--time-format", "%d/%m/%Y", code=1)
        self.assertEqual(self.member("s", [46083.3333333333], "--time-unit", "spreadsheet", *utc), [EIGHT])
        for cell, option in (("01/02/2026", "--date-format to mdy"), ("soon", "or a pattern such as")):
            self.member("s", [cell], code=1)
            self.assert_said("in:2: column s", option)

    def test_another_unit_is_recognized_and_reported(self):
        seconds = [1772439000, 1772442600, 1772446200]
        may = 1_777_852_800
        for name, cells, expected in (("ms", seconds, [time * 1000 for time in seconds]),
                                      ("ms", [1772439000.25], [1772439000250]),
                                      ("s", [time * 1000 for time in seconds], seconds),
                                      ("s", [20260504, 20260505], [may, may + 86400]),
                                      ("ms", [202605040001, 20260504000001], [may * 1000 + 60000, may * 1000 + 1000])):
            self.assertEqual(self.member(name, cells), expected)
            self.assert_said("--time-unit")
        self.assertEqual(self.member("ms", seconds, "--time-unit", "ms"), seconds)
        self.assertEqual(self.member("ms", [1000, 20260504, 1772439000]), [1000, 20260504, 1772439000])

    def test_the_unit_of_one_column_does_not_change_the_others(self):
        for text, options in ((f"s,ms,day\n{EIGHT},{EIGHT * 1000},20260302\n", ("--time-unit", "s")),
                              (f"s,ms,day\n{EIGHT},{EIGHT * 1000},20514\n", ("--time-unit", "ms")),
                              (f"s,ms,day\n{EIGHT},{EIGHT * 1000},46083\n", ())):
            row = json.loads(self.values("forms", text, *options)[0])
            self.assertEqual((row["s"], row["ms"], row["day"]), (EIGHT, EIGHT * 1000, EIGHT // 86400))

    def test_the_unit_of_an_integer_member_is_checked_by_its_event_times(self):
        for first, part in ((EIGHT, "seconds"), (20260504, "dates in digits"), (EIGHT * 10**6, "microseconds")):
            self.assertEqual(self.values("ticks", f"at\n{first}\n{first + 1}\n", code=1), [])
            self.assert_said(f"look like {part}")
        self.assertEqual(self.values("ticks", f"at\n{EIGHT}\n", "--time-unit", "ms"), [str(EIGHT)])
        self.assertEqual(self.values("ticks", "at\n2000\n1000\n"), ["1000", "2000"])
        self.assert_said("event times in 1970")


class Forms(JobCase):
    ROW = "17,1.5,2026-03-02T08:10:00Z\n"

    def test_csv_as_people_save_it(self):
        semicolons = "shop;amount;at\n17;1,5;2026-03-02T08:10:00Z\n"
        plain = HEADER + self.ROW
        for name, text in (("a.csv", "Shop,Amount,At\n" + self.ROW), ("a.csv", "Sales of March\n\n" + plain),
                           ("a.csv", "sep=;\n" + semicolons), ("a.csv", semicolons),
                           ("a.tsv", plain.replace(",", "\t")), ("a.txt", plain.replace(",", "|").encode("utf-16")),
                           ("a.csv", ("note," + HEADER + "Küche," + self.ROW).encode("cp1252")),
                           ("a.csv", "shop,amount,AT,at\n17,1.5,never,2026-03-02T08:10:00Z\n"),
                           ("a.json", '{"Shop":"17","amount":"1.5","at":"2026-03-02T08:10:00Z"}'),
                           ("a.csv.gz", gzip.compress(plain.encode()))):
            with self.subTest(text):
                expected = [("17", window("02T08", 1.5))]
                path = self.file(name, text)
                self.assertEqual(self.rows("hourly", "--read", path), expected)
                self.assertEqual(self.rows("hourly", "--read", "-", stdin=pathlib.Path(path).read_bytes()), expected)

    def test_names_and_missing_values(self):
        text = "text,CO(GT),namespace\nNA,NA,1\nx,NaN,\\N\n,0.5,null\n"
        markers = ("--null-marker", "NA", "--null-marker", "NaN", "--null-marker", "\\N")
        rows = [json.loads(value) for value in self.values("forms", text, *markers)]
        self.assertEqual([(row["text"], row["co_gt"], row["namespace_"]) for row in rows],
                         [(None, None, 1), ("x", None, None), (None, 0.5, None)])
        self.assert_said("no column for the member 'day' among text, CO(GT), namespace, so it is empty")
        self.values("forms", text, code=1)
        self.assert_said("in.csv:2: column CO(GT): 'NA' is not a number", "--null-marker")
        self.values("forms", "text,namespace\nx,2026-05-04T08:00:00Z\n", code=1)
        self.assert_said("is a date or a time, but its member is a number", "std::chrono::sys_seconds")
        self.values("forms", "text,Côte\nx,y\n".encode("cp1252"), code=1)
        self.assert_said("in.csv:1: ", "--encoding")

    def test_a_row_may_end_after_its_required_members(self):
        text = f"shop,amount,at,note\na,1,{EIGHT},x\na,2,{EIGHT}\n"
        self.assertEqual(self.values("hourly", text), [window("02T08", 3)])
        self.assert_said("in.csv:3: the row has only 3 of 4 fields")
        self.values("hourly", text + "a,4\n", code=1)
        self.assert_said("in.csv:4: the row has 2 fields")

    def test_bad_rows_follow_the_error_policy(self):
        for name, text in (("in.csv", HEADER + f"a,,{EIGHT}\na,2,{EIGHT}\n"),
                           ("in.jsonl", f'\n{{"shop":"a","at":{EIGHT}}}\n{{"shop":"a","amount":2,"at":{EIGHT}}}')):
            self.assertEqual(self.values("hourly", text, name=name, code=1), [])
            self.assert_said(f"{name}:2: ", "amount", SKIP[1])
            self.assertEqual(self.values("hourly", text, *SKIP, name=name), [window("02T08", 2)])
            self.assert_said("dropped 1 record with reason deserialization")
            self.run_program("hourly", "--load", f"{self.folder}/{name}", *SKIP)
            self.assert_said("loaded 1 record", "skipped 1 line")
        self.run_program("hourly", "--finish")
        self.assertEqual(self.stored(), [("a", window("02T08", 4))])

    def test_compressed_text(self):
        self.weir("topic", "create", "in")
        for extension, compress in COMPRESSORS.items():
            with self.subTest(extension):
                whole = compress(LINES[:5000]) + compress(b"") + compress(LINES[5000:] * 100)
                expected = (LINES + LINES[5000:] * 99).decode().splitlines()
                self.assertEqual(self.values("lines", whole, name="app.log" + extension), expected)
                self.weir("produce", "in", stdin=compress(LINES))
                for damaged, part in ((whole[:-9], "ends too early"), (whole + b"and more text", "is damaged")):
                    self.assertEqual(self.values("lines", damaged, name="cut", code=1), [])
                    self.assert_said("/cut: ", part)
        self.assertEqual(self.weir("consume", "in"), LINES * 4)

    def test_what_is_no_text_is_refused(self):
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w:gz") as tar:
            tar.add(self.file("app.log", LINES))
        noise = random.Random(SEED).randbytes(5000).replace(b"\r", b"") + b"\n"
        self.weir("topic", "create", "in")
        for content, part in ((archive.getvalue(), "an archive"), (noise, "--encoding binary"),
                              (gzip.compress(gzip.compress(LINES)), "compressed with gzip")):
            self.values("lines", content, name="x", code=1)
            self.assert_said("/x: ", part)
            self.assert_fails(2, part, arguments=("produce", "in"), stdin=content)
        self.weir("produce", "in", "--encoding", "binary", stdin=noise)
        self.assertEqual(self.weir("consume", "in"), noise)
        crashed = "größer\n".encode("cp1252") * 20 + b"\0" * 4000 + b"\n"
        self.assertEqual(len(self.values("lines", crashed, name="x")), 21)
        separated = b"a\0b\0c\n" + "8=FIX\x0158=größer\x01\n".encode("cp1252") * 20
        self.weir("produce", "in", stdin=separated)
        self.assertEqual(self.weir("consume", "in"), noise + separated)


class MemberTypes(JobCase):
    CSV = ('price,"Fee, <%20>",2nd time\n'
           "46116860184273879.03,,1772439000.25\n"
           '"$1,234.5",1e-4,1772438400\n'
           "-0.100,2,2026-03-02T08:05:00.000000001Z\n")
    JSON = ('{"2nd time":1772438400,"Fee, <%20>":0.0001,"price":1234.50}',
            '{"2nd time":1772438700.000000001,"Fee, <%20>":2.0000,"price":-0.10}',
            '{"2nd time":1772439000.25,"Fee, <%20>":null,"price":46116860184273879.03}')

    def test_csv_and_json_lines_keep_names_and_digits(self):
        self.assertEqual(self.values("fills", self.CSV), list(self.JSON))
        self.assert_said("'$1,234.5' is read as 1234.5")
        self.assertEqual(self.stderr.count("warning"), 1)
        self.assertEqual(self.values("fills", "\n".join(reversed(self.JSON)), name="in.jsonl"), list(self.JSON))
        self.assertEqual(self.values("fills", '{"price":"7","2nd time":"1772439000.5"}', name="in.jsonl"),
                         ['{"2nd time":1772439000.5,"Fee, <%20>":null,"price":7.00}'])
        self.assertEqual(self.values("fills", "price;2nd time\n1,5;1772439000\n"),
                         ['{"2nd time":1772439000,"Fee, <%20>":null,"price":1.50}'])

    def test_binary_keys_and_values_keep_their_digits(self):
        self.assertEqual(self.rows("prices", "--read", self.file("in.csv", self.CSV), "--key", "price"),
                         [("1234.50", "2469.00", "2026-03-02T08:00:00Z"),
                          ("-0.10", "-0.20", "2026-03-02T08:05:00.000000001Z"),
                          ("46116860184273879.03", "92233720368547758.06", "2026-03-02T08:10:00.25Z")])

    def test_a_cell_is_never_rounded(self):
        path = self.file("in.csv", f"price,2nd time\n1,{EIGHT}\n1.005,{EIGHT}\n")
        self.assert_fails(1, "in.csv:3", program="fills", arguments=("--read", path))
        self.assert_said("in.csv:3: column price: '1.005' is not a number with at most 2 decimal places")

    def test_loaded_rows_are_exported_with_their_names_and_digits(self):
        self.run_program("fills", "--load", self.file("in.csv", self.CSV), "--until-end")
        for form, parts in (("jsonl", self.JSON),
                            ("csv", ('2nd time,"Fee, <%20>",price', "1772438400,0.0001,1234.50",
                                     "1772439000.25,,46116860184273879.03"))):
            folder = pathlib.Path(self.folder, form)
            self.weir("export", "out", "--to-dir", str(folder), "--format", form)
            text = "".join(path.read_text() for path in folder.rglob(f"*.{form}"))
            for part in parts:
                self.assertIn(part, text)


class TextLogs(JobCase):
    LOG = ("[02/Mar/2026:10:10:00 +0100] /cart\n[02/Mar/2026:08:10:00 +0000] /cart\n"
           "[02/Mar/2026:03:59:59 -0500] /cart\n[02/Mar/2026:08:20:00 +0000] /home\n")
    HITS = (("/cart", window("02T08", 2)), ("/cart", window("02T09", 1)), ("/home", window("02T08", 1)))

    def test_lines_are_processed_by_their_parsed_times(self):
        path = self.file("access.log", self.LOG)
        self.assertEqual(sorted(self.rows("hits", "--read", path)), list(self.HITS))
        self.run_program("hits", "--load", path, "--partitions", "4", "--finish")
        self.assertEqual(sorted(self.stored()), list(self.HITS))

    def test_rejected_lines_follow_the_error_policy(self):
        path = self.file("access.log", self.LOG + "[30/Feb/2026:08:20:00 +0000] /home\nrestarted\n")
        self.assert_fails(1, "access.log:5", program="hits", arguments=("--read", path))
        self.assert_said('rejected the line "[30/Feb/2026:08:20:00 +0000] /home"', "does not match", SKIP[1])
        self.assertEqual(sorted(self.rows("hits", "--read", path, *SKIP)), list(self.HITS))
        self.assert_said("dropped 2 records with reason deserialization")


class RepeatedLayouts(JobCase):
    """The readers remember the layout of a line and the offset of a day. The next line may differ."""

    def test_each_line_is_read_as_if_it_were_the_first(self):
        usual = f'{{"shop":"a","amount":1,"at":"{iso(EIGHT)}"}}\n'
        others = [usual.replace('"amount":1', '"amount":"2"'), usual.replace('"amount":1', '"amount":4e0'),
                  usual.replace('"amount":1', '"AMOUNT":8'), usual.replace('"a"', r'"\u0061"'),
                  usual.replace(iso(EIGHT), "2026-03-02 09:00:00"), usual.replace(f'"{iso(EIGHT)}"', str(EIGHT)),
                  usual.replace('"at"', '"more":{"at":[1]},"at"'), usual.replace(":1,", ": 16 ,")]
        text = "".join(2 * usual + 2 * other for other in others)
        for options in ((), ("--key", "shop")):
            self.assertEqual(self.rows("hourly", "--read", self.file("in.jsonl", text), "--time-zone", "Europe/Berlin",
                                       *options), [("a", window("02T08", 16 + 2 * 34))])

    def test_local_times_around_the_changes_of_the_clocks(self):
        for name, start in (("Europe/Berlin", (2026, 3, 24)), ("Pacific/Auckland", (2026, 3, 31)),
                            ("America/Anchorage", (2026, 10, 27))):
            times = [datetime.datetime(*start, 0, 30) + datetime.timedelta(hours=i) for i in range(240)]
            times = [time for time in times if time.hour != 2]  # which the clocks may skip
            text = "text,s\n" + "".join(f"x,{time}\n" for time in times)
            self.assertEqual([json.loads(value)["s"] for value in self.values("forms", text, "--time-zone", name)],
                             [time.replace(tzinfo=zoneinfo.ZoneInfo(name)).timestamp() for time in times])


class WholeInput(JobCase):
    def test_reference_data_loads_first_or_the_run_says_why_it_does_not_apply(self):
        inputs = ("limits=" + self.file("limits.csv", "key,most\nnorth,5\n"),
                  "in=" + self.file("in.jsonl", '{"shop":"north","amount":6,"at":"2026-05-04T08:00:00Z"}'),
                  "--key", "limits=key")
        self.assertEqual(self.rows("alarms", "--read", *inputs), [("north", "6")])
        self.assertEqual(self.stderr, "")
        self.assertEqual(self.rows("naive-alarms", "--read", *inputs), [])
        self.assert_said("do not overlap: topic in ends at 2026-05-04", "kLoadFirst")
        self.run_program("alarms", "--load", *inputs, "--partitions", "4", "--until-end")
        self.assertEqual(self.stored(), [("north", "6")])

    def test_timers_that_did_not_fire(self):
        text = sales(*[(10, "08:00:00")] * 7)
        self.assertEqual(self.values("batches", text, code=1), ["30", "30"])
        self.assert_said("1 timer of 'batch-timers' did not fire")
        self.values("batches", text, "--allow-loss", "timers")

    def test_records_in_the_future_are_a_loss_unless_a_limit_was_set(self):
        text = sales((1, "08:00:00")) + "a,2,2150-01-01T00:00:00Z\n"
        self.assertEqual(self.values("hourly", text, code=1), [window("02T08", 1)])
        self.assert_said("dropped 1 record with reason future_timestamp", "in.csv:3: its event time 2150-01-01")
        self.values("hourly", text, "--config", "weir.timestamp.after.max.ms=1000")

    def test_the_window_of_a_quiet_key_closes(self):
        text = HEADER + f"a,1,{EIGHT + 600}\nc,2,{EIGHT + 1200}\nc,4,{EIGHT + 15600}\n"
        self.run_program("hourly", "--load", self.file("in.csv", text), "--partitions", "4", "--until-end")
        self.assertEqual(sorted(self.stored()), [("a", window("02T08", 1)), ("c", window("02T08", 2))])


class AsAService(JobCase):
    def test_keys_and_values_get_the_types_of_the_program(self):
        shops = self.file("shops.csv", "id,name\n1001,Leeds\n7,York\n")
        orders = "in=" + self.file("in.csv", HEADER + f"1001,1,{EIGHT}\n7,1,{EIGHT}\n")
        expected = [("1001", "Leeds"), ("7", "York")]
        self.assertEqual(self.rows("cities", "--read", "shops=" + shops, orders, "--key", "shops=id"), expected)
        self.assertEqual(self.rows("cities", "--read", orders, code=2), [])
        self.assert_said("--read shops=FILE", "--empty-topic shops")
        self.assertEqual(self.rows("cities", "--read", orders, "--empty-topic", "shops"),
                         [("1001", "unknown"), ("7", "unknown")])
        self.assert_said("2 records found no row in the join '", "' with topic shops")
        self.assert_fails(2, "--key shops=MEMBER", program="cities", arguments=("--load", "shops=" + shops))
        self.run_program("cities", "--load", "shops=" + shops, orders, "--key", "shops=id", "--partitions", "4")
        self.run_program("cities", "--until-end")
        self.assertEqual(sorted(self.stored()), expected)

        shutil.rmtree(self.data)
        self.weir("topic", "create", "shops")
        self.weir("produce", "shops", shops, "--key-field", "id", "--key-format", "integer")
        self.run_program("cities", "--load", orders, "--until-end")
        self.assertEqual(self.stored(), expected)

    def test_nothing_is_loaded_unless_all_files_can_be_read(self):
        self.weir("topic", "create", "in")
        files = self.file("a.csv", sales((1, "08:00:00"))), self.file("b.jsonl", '{"shop":"a"}')
        self.assert_fails(1, "b.jsonl:1", program="hourly", arguments=("--load", *files))
        self.assertEqual(self.weir("consume", "in"), b"")

    def backfill(self, write):
        """Writes 50,000 sorted lines of 450 bytes to four partitions that a running application reads."""
        count = 50_000
        lines = [json.dumps({"shop": f"s{i % 7}", "amount": 1, "at": EIGHT + 10 * i, "note": "x" * 390}) + "\n"
                 for i in range(count)]
        self.weir("topic", "create", "in", "--partitions", "4")
        with subprocess.Popen(self.command("hourly"), stderr=subprocess.DEVNULL) as service:
            try:
                wait_until(lambda: any(pathlib.Path(self.data).glob("log/__weir_plans-0")))
                write(self.file("in.jsonl", "".join(lines)))
            finally:
                service.terminate()
        self.run_program("hourly", "--finish")
        self.assertEqual(sum(int(value.split()[1]) for _, value in set(self.stored())), count)
        return lines

    def test_produce_keeps_the_order_of_a_file_across_partitions(self):
        lines = self.backfill(lambda path: self.weir("produce", "in", path))
        parts = [self.weir("consume", "in", "--partition", str(number)) for number in range(4)]
        self.assertEqual(b"".join(parts).decode(), "".join(lines))
        self.assertGreater(min(map(len, parts)), len("".join(lines)) // 5)

    def test_load_keeps_it_too(self):
        self.backfill(lambda path: self.run_program("hourly", "--load", path))

    def test_produce_keeps_the_time_order_of_keys_beside_a_running_application(self):
        path = self.file("in.csv", HEADER + "".join(f"s{i % 7},1,{iso(EIGHT + 3600 * i)}\n" for i in range(2, 42)))
        fields = ("--key-field", "shop", "--timestamp-field", "at")
        for topic in ("in", "other", "out"):
            self.weir("topic", "create", topic, "--partitions", "4", "--config", "retention.ms=-1")
        self.weir("produce", "in", self.file("first.csv", sales((1, "08:00:00"), (1, "09:30:00"))), *fields)
        self.assertNotIn("is running", self.stderr)
        with subprocess.Popen(self.command("hourly"), stderr=subprocess.DEVNULL) as service:
            try:
                wait_until(self.stored)
                self.weir("produce", "in", path, *fields)
                self.assert_said("application job is running, so each record must be stored")
                self.assertNotIn("another order than a replay", self.stderr)
                ties = self.file("ties.csv", HEADER + "".join(f"{key},1,{iso(EIGHT + 3600 * 42)}\n" for key in "bbcd"))
                self.weir("produce", "in", ties, *fields)
                self.assert_said("line 4: records of several keys have the time 2026-03-04T02:00:00")
                self.assertEqual(self.stderr.count("another order than a replay"), 1)
                self.weir("produce", "other", ties, *fields)
                self.assertNotIn("running", self.stderr)
                last = self.file("last.csv", f"{HEADER}a,1,{iso(EIGHT + 3600 * 42)}\n")
                self.weir("produce", "in", last, "--key-field", "shop")
                self.assert_said("application job is running", "pass --timestamp-field")
            finally:
                service.terminate()
        self.run_program("hourly", "--finish")
        self.assertEqual(sum(int(value.split()[1]) for _, value in set(self.stored())), 47)

    def test_produce_warns_once_of_decreasing_times_in_a_pipe(self):
        self.weir("topic", "create", "in", "--config", "retention.ms=-1")
        text = sales((1, "10:00:00"), (1, "10:00:00"), (1, "08:00:00"), (1, "07:00:00"))
        self.weir("produce", "in", "--input-format", "csv", "--timestamp-field", "at", stdin=text.encode())
        self.assert_said("line 4: the time goes back to 2026-03-02T08:00:00")
        self.assertEqual(self.stderr.count("goes back"), 1)

    def test_produce_warns_of_retention_and_of_csv_as_text(self):
        path = self.file("in.csv", HEADER + "a,1,2020-03-02T08:00:00Z\n" * 2)
        self.weir("topic", "create", "in")
        self.weir("produce", "in", path, "--timestamp-field", "at")
        self.assertEqual(self.stderr.count("weir topic alter in --config retention.ms=-1"), 1)
        self.weir("topic", "alter", "in", "--config", "retention.ms=-1")
        self.weir("produce", "in", path, "--timestamp-field", "at", "--quiet")
        self.assertEqual(self.stderr, "")
        self.weir("topic", "alter", "in", "--config", "retention.bytes=50")
        self.weir("produce", "in", path)
        self.assert_said("written as text, including the header", "--input-format csv", "retention.bytes=-1")

    def test_produce_applies_a_zone_to_the_timestamp_and_the_value(self):
        self.file("csv/a.csv.gz", gzip.compress((HEADER + "a,1,2026-03-02 09:00\n").encode()))
        self.file("json/a", '{"shop":"a","amount":1,"at":"2026-03-02 09:00"}'.encode("utf-16"))
        self.weir("topic", "create", "in")
        for folder in ("csv", "json"):
            self.weir("produce", "in", f"{self.folder}/{folder}", "--timestamp-field", "at", "--time-zone",
                      "Europe/Berlin")
        records = [json.loads(line) for line in self.weir("consume", "in", "-o", "json").splitlines()]
        self.assertEqual([(record["timestamp"], json.loads(record["value"])["at"]) for record in records],
                         [(EIGHT * 1000, iso(EIGHT))] * 2)


class Endings(JobCase):
    def start(self, job, *arguments, **streams):
        program = self.enterContext(subprocess.Popen(self.command(job, *arguments), **streams))
        self.addCleanup(program.kill)
        return program

    def closed_pipe(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        return writer

    def test_one_signal_ends_a_run_that_waits_for_input(self):
        fifo = f"{self.folder}/fifo"
        os.mkfifo(fifo)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            for path in ("-", fifo):
                program = self.start("lines", "--read", path, stdin=subprocess.PIPE, stderr=subprocess.PIPE,
                                     preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL))
                wait_until(lambda: any(self.temporary.glob("weir-files*")))
                program.send_signal(number)
                self.assertEqual(program.wait(TIMEOUT), -number if number == signal.SIGINT else 1)
                self.assertIn(b"interrupted", program.stderr.read())
                self.assertEqual(list(self.temporary.iterdir()), [])

    def test_a_current_row_of_a_long_pipe_is_not_in_the_future(self):
        program = self.start("hourly", "--read", "-", "--config", "weir.timestamp.after.max.ms=0",
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        wait_until(lambda: any(self.temporary.glob("weir-files*")))
        later = int(datetime.datetime.now(datetime.UTC).timestamp()) + 2
        wait_until(lambda: datetime.datetime.now(datetime.UTC).timestamp() > later)
        output, errors = program.communicate(f"{HEADER}a,7,{iso(later)}\n".encode(), TIMEOUT)
        self.assertEqual(output.split()[-1], b"7")
        self.assertNotIn(b"future", errors)

    def test_a_signal_or_a_closed_pipe_ends_a_run_whose_function_is_blocked(self):
        path = self.file("in", LINES * 100)
        for end, code in ((lambda program: program.terminate(), 1),
                          (lambda program: program.stdout.close(), -signal.SIGPIPE)):
            program = self.start("prints", "--read", path, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            program.stdout.readline()
            end(program)
            self.assertEqual(program.wait(TIMEOUT), code)
            self.assertEqual(list(self.temporary.iterdir()), [])

    def test_a_run_ends_when_nobody_is_left_for_its_results(self):
        program = self.start("lines", "--read", "-", stdin=subprocess.PIPE, stdout=self.closed_pipe())
        self.assertEqual(program.wait(TIMEOUT), -signal.SIGPIPE)
        self.assertEqual(list(self.temporary.iterdir()), [])

    def test_a_service_commits_no_input_whose_output_went_nowhere(self):
        self.run_program("prints", "--load", "-", stdin=b"one\ntwo\n")
        self.assertEqual(self.start("prints", stdout=self.closed_pipe()).wait(TIMEOUT), -signal.SIGPIPE)
        with open("/dev/full", "wb") as full:
            self.assertEqual(self.start("prints", stdout=full, stderr=subprocess.DEVNULL).wait(TIMEOUT), 1)
        self.assertEqual(self.run_program("prints", "--until-end"), b"one\ntwo\n")
