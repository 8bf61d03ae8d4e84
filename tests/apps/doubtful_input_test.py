"""Input with two plausible readings is refused before anything is written. Input with one just works."""
import json
import os
import random
import resource
import select
import shutil
import subprocess

from history_files_test import EIGHT, HEADER, iso, sales, window
from reader_test import AT, ReaderCase
from support import BIN, TIMEOUT


class DoubtCase(ReaderCase):
    def assert_refused(self, text: str, *parts: str, job: str = "hourly", options: tuple[str, ...] = ()) -> None:
        """By each way of reading a file."""
        path = self.file("in.csv", text)
        for source in (path, "-"):
            self.assertEqual(self.rows(job, "--read", source, *options, stdin=text.encode(), code=1), [])
            self.assert_said(*parts)
        self.run_program(job, "--load", path, *options, code=1)
        self.assert_said(*parts)
        self.weir("consume", "in", code=3)
        self.assertEqual(self.produced(path, "--key-field", "shop", "--timestamp-field", "at", *options, code=2), [])
        self.assert_said("Nothing was written", *parts)


class Totals(DoubtCase):
    def test_a_last_row_with_the_sum(self) -> None:
        text = f"{HEADER}a,100,{AT}\na,200,{AT}\nTotal,300,{AT}\n"
        self.assert_refused(text, "4: the last row", "--totals-row to skip or data")
        skipped = [("a", window("02T08", 300))]
        self.assertEqual(self.rows("hourly", "--read", self.file("in.csv", text), "--totals-row", "skip"), skipped)
        self.assertEqual(self.values("hourly", text, "--totals-row", "data"), [window("02T08", 300)] * 2)
        self.assertEqual(len(self.produced(self.file("in.csv", text), "--totals-row", "skip")), 2)

    def test_other_spellings(self) -> None:
        for text in (f"shop;amount;at\r\na;1.000,50;{AT}\r\na;-0,25;{AT}\r\nSumme;1.000,25;{AT}\r\n;;\r\n\r\n",
                     f'{HEADER}a,"$1,000.10",{AT}\na,$0.20,{AT}\n"Grand Total:","$1,000.30",{AT}',
                     f"at,shop,amount\n{AT},a,0.333\n{AT},b,0.333\n{AT},TOTAL (all shops),0.67\n"):
            with self.subTest(text):
                self.assertEqual(self.values("hourly", text, code=1), [])
                self.assert_said("--totals-row")

    def test_a_file_of_several_batches(self) -> None:
        text = HEADER + f"a,2,{AT}\n" * 50_000
        self.assertEqual(self.values("hourly", f"{text}Total,100000,{AT}\n", code=1), [])
        self.assert_said("in.csv:50002: the last row")
        self.assertEqual(self.values("hourly", f"{text}Total,7,{AT}\n"), [window("02T08", 7), window("02T08", 100000)])

    def test_all_is_a_name_unless_it_has_the_sum(self) -> None:
        self.assert_refused(f"{HEADER}a,100,{AT}\na,200,{AT}\nall,300,{AT}\n", "--totals-row")
        text = HEADER + f"a,5,{AT}\na,-3,{AT}\n" * 6000 + f"all-season,7,{AT}\n" + ",,\n" * 200_000
        for options in ((), ("--totals-row", "skip")):
            self.assertEqual(self.values("hourly", text, *options), [window("02T08", 12000), window("02T08", 7)])

    def test_total_can_be_a_name(self) -> None:
        for rows, sums in (((("a", 1), ("a", 2), ("Total", 4)), (4, 3)), ((("a", 1), ("Total", 1), ("a", 2)), (1, 3)),
                           ((("a", 1), ("a", 2), ("b", 3)), (3, 3)), ((("Total", 0),), (0,))):
            text = HEADER + "".join(f"{shop},{amount},{AT}\n" for shop, amount in rows)
            self.assertEqual(self.values("hourly", text), [window("02T08", total) for total in sums])


class Cells(DoubtCase):
    def test_two_stray_quotation_marks(self) -> None:
        for gap in ("", "\n"):
            text = f'shop,note,amount,at\na,"big,100,{AT}\n{gap}a,x,500,{AT}\na,12",900,{AT}\n'
            self.assert_refused(text, "2: ", "--quote none", "--quote rfc4180")
            self.assertEqual(self.values("hourly", text, "--quote", "none"), [window("02T08", 1500)])
            self.assertEqual(self.values("hourly", text, "--quote", "rfc4180"), [window("02T08", 900)])

    def test_text_with_line_breaks_and_commas(self) -> None:
        for text in (f'shop,address,amount,at\na,"1 Elm St, Apt 4, rear\nLeeds, UK",5,{AT}\n',
                     f'at,shop,amount,note\n{AT},a,5,"Hello\nred, green, blue, and so on"\n'):
            self.assertEqual(self.values("hourly", text), [window("02T08", 5)])
            self.assertEqual(self.stderr, "")

    def test_a_point_between_semicolons(self) -> None:
        text = f"shop;amount;at\na;1.250;{AT}\n"
        self.assertEqual(self.values("hourly", text, "--quiet", code=1), [])
        self.assert_said("in.csv:2: column amount", "--decimal-mark to point or comma")
        self.assertEqual(self.values("hourly", text, "--decimal-mark", "comma"), [window("02T08", 1250)])
        self.assertEqual(self.values("hourly", text, "--decimal-mark", "point"), [window("02T08", 1.25)])

    def test_a_first_row_that_can_be_data(self) -> None:
        path = self.file("in.csv", "land,2025\nde,7\n")
        self.assertEqual(self.produced(path, "--input-format", "csv", code=2), [])
        self.assert_said("--columns")
        self.assertEqual(self.produced(path, "--columns", "land,2025"), ['{"land":"de","2025":7}'])
        self.assertEqual(self.produced(path, "--columns", "a,b"), ['{"a":"land","b":2025}', '{"a":"de","b":7}'])
        self.assertEqual(self.produced(path, "--key-field", "land"), ['{"land":"de","2025":7}'])


class Times(DoubtCase):
    BERLIN = ("--time-zone", "Europe/Berlin")

    @staticmethod
    def autumn(*clocks: str) -> str:
        return HEADER + "".join(f"a,1,2024-10-27 {clock}\n" for clock in clocks)

    def test_local_times_are_in_the_zone_of_the_windows(self) -> None:
        times = ("2026-03-02 12:00", "2026-03-02 23:30")
        for name, text in (("in.csv", HEADER + "".join(f"a,1,{at}\n" for at in times)),
                           ("in.jsonl", "".join(f'{{"shop":"a","amount":1,"at":"{at}"}}\n' for at in times))):
            self.assertEqual(self.values("daily", text, name=name), [window("01T23", 2)])
        self.assertEqual(self.values("daily", f"{HEADER}a,1,2026-03-29 02:30\n", code=1), [])
        self.assert_said("the clocks skip it in Europe/Berlin", "--time-zone")

    def test_shuffled_rows_of_the_repeated_hour(self) -> None:
        shuffled = self.autumn("02:30", "05:00", "00:10", "04:00", "01:00")
        self.assert_refused(shuffled, "--repeated-hour to earlier or later", options=self.BERLIN)
        for choice, hour in (("earlier", "00"), ("later", "01")):
            self.assertIn(f"2024-10-27T{hour}:00:00.000Z 1",
                          self.values("hourly", shuffled, *self.BERLIN, "--repeated-hour", choice))
        sorted_before = [f"0{hour}:{minute}0" for hour in (0, 1) for minute in range(6)]
        self.assert_refused(self.autumn(*sorted_before, "02:40", "02:10", "02:50", "02:20", "02:30", "02:05", "03:00"),
                            "--repeated-hour", options=self.BERLIN)
        self.assertEqual(len(self.values("hourly", self.autumn("05:00", "00:10", "04:00", "01:00"), *self.BERLIN)), 4)

    def test_a_service_refuses_times_in_another_unit(self) -> None:
        for first, unit in ((EIGHT, "seconds"), (20260504, "dates in digits")):
            shutil.rmtree(self.data)
            self.weir("topic", "create", "in")
            self.weir("produce", "in", stdin=f'{{"at":{first}}}\n{{"at":{first + 3600}}}\n'.encode())
            for _ in range(2):
                self.run_program("ticks", "--until-end", code=1)
                self.assert_said(f"look like {unit}", "weir.timestamp.unit=ms")
            self.assertEqual(self.stored(), [])
            self.run_program("ticks", "--until-end", "--config", "weir.timestamp.unit=ms")
            self.assertEqual([row[-1] for row in self.stored()], [str(first), str(first + 3600)])

    def test_a_load_can_confirm_the_unit(self) -> None:
        self.run_program("ticks", "--load", self.file("in.csv", f"at\n{EIGHT}\n"), "--time-unit", "ms", "--until-end")
        self.assertEqual([row[-1] for row in self.stored()], [str(EIGHT)])

    def test_produce_refuses_a_timestamp_in_seconds(self) -> None:
        line = f'{{"at":{EIGHT}}}\n'.encode()
        self.assertEqual(self.produced("--timestamp-field", "at", stdin=line, code=2), [])
        self.assert_said("line 1: ", "looks like seconds", "--time-unit")
        self.assertEqual(self.produced("--timestamp-field", "at", "--time-unit", "s", stdin=line),
                         [f'{{"at":"{AT}"}}'])


class SortedProduce(DoubtCase):
    def test_a_file_in_reverse_order_fills_every_window(self) -> None:
        self.weir("topic", "create", "in", "--config", "retention.ms=-1")
        path = self.file("in.csv", sales((4, "10:00:00"), (2, "09:00:00"), (1, "08:00:00")))
        self.weir("produce", "in", path, "--timestamp-field", "at")
        self.run_program("hourly", "--finish")
        self.assertEqual([value for _, value in self.stored()],
                         [window("02T08", 1), window("02T09", 2), window("02T10", 4)])
        self.assertEqual([json.loads(row)["amount"] for row in
                          self.produced(path, "--timestamp-field", "at", "--as-written")], [4, 2, 1])

    def test_the_files_of_a_folder_are_sorted_together_and_stably(self) -> None:
        rng = random.Random(1)
        rows = [{"n": n, "at": iso(EIGHT + rng.randrange(40))} for n in range(600)]
        for part in range(3):
            self.file(f"parts/{part}.jsonl", "".join(json.dumps(row) + "\n" for row in rows[200 * part:][:200]))
        self.weir("produce", "t", f"{self.folder}/parts", "--timestamp-field", "at", "--key-field", "n", "--header=h=v")
        records = [json.loads(line) for line in self.weir("consume", "t", "-o", "json").splitlines()]
        self.assertEqual([(r["key"], json.loads(r["value"]), iso(r["timestamp"] // 1000), r["headers"])
                          for r in records],
                         [(str(row["n"]), row, row["at"], [["h", "v"]]) for row in sorted(rows, key=lambda r: r["at"])])


class Limits(DoubtCase):
    def test_a_load_checks_the_limit_of_its_topic_first(self) -> None:
        self.weir("topic", "create", "in", "--config", "max.message.bytes=100000")
        self.run_program("lines", "--load", self.file("in.txt", "a\n" * 2000 + "b" * 200_000 + "\nc\n"), code=1)
        self.assert_said("in.txt:2001: ", "max.message.bytes")
        self.assertEqual(self.weir("consume", "in"), b"")

    def test_a_load_writes_nothing_if_a_row_grows_too_large(self) -> None:
        rows = f"a,1,{AT}\n" * 2000 + "\\" * 600_000 + f",1,{AT}\n"
        self.run_program("hourly", "--load", self.file("in.csv", HEADER + rows), code=1)
        self.assert_said("in.csv:2002: its record has 1200")
        self.weir("consume", "in", code=3)

    def test_a_pipe_waits_for_the_application(self) -> None:
        """Nobody reads what the function prints, so it blocks."""
        line = b"x" * 9_999 + b"\n"
        with subprocess.Popen([os.path.join(BIN, "files_program"), "prints", "--follow", "-"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, bufsize=0) as process:
            assert process.stdin is not None
            os.set_blocking(process.stdin.fileno(), False)
            taken = 0
            while taken < 60_000_000 and select.select([], [process.stdin], [], 1)[1]:
                taken += process.stdin.write(line[taken % len(line):]) or 0
            self.assertLess(taken, 30_000_000)
            os.set_blocking(process.stdin.fileno(), True)
            printed, _ = process.communicate(line[taken % len(line):] + line * 2000, timeout=TIMEOUT)
        self.assertEqual((process.returncode, len(printed)), (0, (taken // len(line) + 2001) * len(line)))

    def test_a_failed_allocation_is_reported(self) -> None:
        path = self.file("in.csv", HEADER + "".join(f"shop {n},1,{AT}\n" for n in range(20_000)))
        failures = 0
        for mebibytes in (200, 300, 400):
            limit = mebibytes << 20
            run = subprocess.run(self.command("hourly", "--read", path), capture_output=True, timeout=TIMEOUT,
                                 check=False,
                                 preexec_fn=lambda limit=limit: resource.setrlimit(resource.RLIMIT_AS, (limit, limit)))
            self.assertIn((run.returncode, len(run.stdout.splitlines())), ((0, 20_000), (1, 0)), run.stderr)
            failures += b"out of memory" in run.stderr
        self.assertGreater(failures, 0)
