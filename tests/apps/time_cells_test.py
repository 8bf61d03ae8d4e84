"""The times in files are read as Python's datetime reads them, or are refused."""
import datetime
import json
import random
import zoneinfo
from collections.abc import Sequence

from history_files_test import SKIP, JobCase
from support import FULL, SEED

BERLIN = "Europe/Berlin"
NEW_YORK = "America/New_York"
ZONES = (BERLIN, NEW_YORK, "Australia/Lord_Howe", "Asia/Kolkata", "Europe/Dublin", "Asia/Shanghai", "UTC")


def instant(text: str) -> datetime.datetime:
    return datetime.datetime.fromisoformat(text)


class TimeCase(JobCase):
    def read(self, cells: Sequence[str], *options: str, code: int = 0) -> dict[int, datetime.datetime]:
        """By row. CSV and JSON Lines must agree."""
        texts = {"in.csv": "text,ns\n" + "".join(f'{i},"{cell}"\n' for i, cell in enumerate(cells)),
                 "in.jsonl": "".join(json.dumps({"text": str(i), "ns": cell}) + "\n" for i, cell in enumerate(cells))}
        results = [self.values("forms", text, *options, name=name, code=code) for name, text in texts.items()]
        self.assertEqual(*results)
        return {int(row["text"]): instant(row["ns"]) for row in map(json.loads, results[0])}

    def check(self, expected: dict[str, str], *options: str) -> None:
        self.assertEqual(list(self.read(list(expected), *options).values()), list(map(instant, expected.values())),
                         options)


class Patterns(TimeCase):
    def test_every_field_takes_effect(self) -> None:
        weeks = {"2026-W11-7": "2026-03-15T00Z", "2026-W40-1": "2026-09-28T00Z"}
        for pattern, expected in {
            "%Y-W%V-%u": weeks,
            "%G-W%V-%u": {**weeks, "2026-W01-1": "2025-12-29T00Z"},
            "%Y-W%W": {"2026-W11": "2026-03-16T00Z", "2026-W40": "2026-10-05T00Z", "2026-W00": "2026-01-01T00Z"},
            "%m/%d/%Y %H:%M %p": {"03/14/2026 04:00 PM": "2026-03-14T16Z", "07/01/2026 04:00 PM": "2026-07-01T16Z",
                                  "07/01/2026 12:00 AM": "2026-07-01T00Z", "07/01/2026 16:00 pm": "2026-07-01T16Z"},
            "%Y%m%d %H%M%S%f": {"20200101 170000065": "2020-01-01T17:00:00.065Z"},
            "%D %T-05:00": {"03/02/26 08:00:00-05:00": "2026-03-02T13Z"},
            "%b %d %T -0500 %Y": {"Mar 15 10:30:00 -0500 2026": "2026-03-15T15:30Z"},
            "%Y%m%d-%H%M%S-1": {"20260315-103000-1": "2026-03-15T10:30Z"},
            "%D %R (%Z)": {"03/02/26 08:00 (CET)": "2026-03-02T07Z"},
            "%s %z": {"1772438400.5 +0100": "2026-03-02T08:00:00.5Z"},
        }.items():
            self.check(expected, "--date-format", pattern, "--time-zone", "UTC")

    def test_names_of_zones(self) -> None:
        hours = {"PDT": "19", "+03": "09", "+0200": "10", "Asia/Tokyo": "03", "EDT": "16", "EST": "17"}
        for pattern in ((), ("--date-format", "%F %T %Z")):
            self.check({f"2026-07-01 12:00:00 {name}": f"2026-07-01T{hour}Z" for name, hour in hours.items()},
                       *pattern, "--time-zone", NEW_YORK)
            self.check({"2026-03-02 08:00:00 EST": "2026-03-02T13Z", "2024-10-27 02:30:00 CET": "2024-10-27T01:30Z",
                        "2024-10-27 02:30:00 CEST": "2024-10-27T00:30Z"}, *pattern, "--time-zone", BERLIN)
            self.read(["2026-03-02 08:00:00 CST"], *pattern, "--time-zone", BERLIN, code=1)
            self.assert_said("the zone 'CST' is unknown or ambiguous")

    def test_a_field_without_effect_is_refused(self) -> None:
        for pattern, cause in {"%Y-%m-%d %H:%m": "%m twice", "%Y-%M-%d": "no month", "%F %I:%M": "without AM or PM",
                               "%G-%m-%d": "no week", "%F %H:%M:%s": "use %S", "%Y %a": "no day or week",
                               "%F %Q": "unknown field %Q", "%F %": "ends within a field"}.items():
            self.read(["2026-07-01 12:05"], "--date-format", pattern, code=2)
            self.assert_said(cause)

    def test_fields_that_disagree_are_refused(self) -> None:
        for pattern, cell in (("%a %F", "Tue 2026-03-02"), ("%F %R %p", "2026-03-02 16:00 AM"), ("%Y_%j", "2026_366"),
                              ("%G-W%V-%u", "2025-W53-1"), ("%Y-W%V-%u", "2024-W01-1"),
                              ("%Y%m%d %H%M%S%f", "20200101 93000065")):
            self.read([cell], "--date-format", pattern, code=1)
            self.assert_said("is not a time")


class Spellings(TimeCase):
    def test_commas_offsets_leap_seconds_and_1969(self) -> None:
        self.check({"2026-03-02 08:00:00,123": "2026-03-02T13:00:00.123Z", "1969-07-20": "1969-07-20T05Z",
                    "14.03.2026 08:00:00,123456": "2026-03-14T13:00:00.123456Z",
                    "2016-12-31T23:59:60Z": "2016-12-31T23:59:59.999999Z"}, "--time-zone", "-05:00")
        self.check({"2026-03-02 08:00": "2026-03-02T06Z"}, "--time-zone", "+02:00")
        self.read(["2016-12-31T23:58:60Z"], code=1)
        self.values("hourly", "shop,amount,at\na,1,1969-07-20\n", code=1)
        self.assert_said("before 1970, which a record's timestamp cannot be")

    def test_nanoseconds_keep_their_digits(self) -> None:
        for cell, *options in (("1772439000123456789",), ("1772439000.123456789",), ("1.772439000123456789e9",),
                               ("1772439000123456789E-9",), ("1772439000123.456789", "--time-unit", "ms"),
                               ('"2 Mar 2026 9:10:00,123456789 AM CET"',),
                               ('"20260302 081000123456789"', "--date-format", "%Y%m%d %H%M%S%f")):
            for text in (f"price,ns,2nd time\n1,{cell},{cell}\n", f'{{"price":1,"ns":{cell},"2nd time":{cell}}}\n'):
                self.assertIn("2026-03-02T08:10:00.123456789Z", self.values("forms", text, *options, name="in")[0])
                self.assertIn(":1772439000.123456789,", self.values("fills", text, *options, name="in")[0])


class RepeatedHour(TimeCase):
    def check_order(self, times: Sequence[datetime.datetime], zone: str = BERLIN, pattern: str = "%F %T") -> None:
        cells = [time.astimezone(zoneinfo.ZoneInfo(zone)).strftime(pattern) for time in times]
        self.assertEqual(list(self.read(cells, "--time-zone", zone).values()), times)
        self.assert_said("the order of the rows decides")

    @staticmethod
    def series(start: str, minutes: float, count: int) -> list[datetime.datetime]:
        return [instant(start) + datetime.timedelta(minutes=minutes * i) for i in range(count)]

    def test_sorted_by_time_or_by_key_in_both_directions(self) -> None:
        for minutes in (15, 60):
            day = self.series("2024-10-26T22Z", minutes, 25 * 60 // minutes)
            for times in (day, 3 * day, sorted(3 * day)):
                self.check_order(times)
                self.check_order(times[::-1], pattern="%d.%m.%Y %R")

    def test_files_that_end_within_the_hour(self) -> None:
        hours = self.series("2024-10-27T00Z", 15, 8)
        for times in (hours[:3], hours, 2 * hours, sorted(2 * hours)):
            self.check_order(times)

    def test_other_zones_and_years(self) -> None:
        self.check_order(self.series("2026-04-04T13Z", 10, 24), "Australia/Lord_Howe")
        self.check_order(self.series("2025-11-02T04Z", 30, 8) + self.series("2026-11-01T04Z", 30, 8), NEW_YORK)

    def test_one_late_row_does_not_begin_the_second_pass(self) -> None:
        self.check_order([instant(f"2024-10-27T00:{minute}Z") for minute in (10, 20, 30, 25, 40)])

    def test_rows_that_are_slightly_out_of_order(self) -> None:
        rng = random.Random(SEED)
        self.check_order([time + datetime.timedelta(seconds=rng.randrange(50))
                          for time in self.series("2024-10-26T23Z", 0.25, 900)])


class GeneratedPatterns(TimeCase):
    DATES = ("Ymd", "ymd", "Ybd", "YBda", "YmdA", "Yj", "Ymdj", "GVu", "GVa", "YWw", "YUa", "YmdU")
    CLOCKS = ("", "H", "HM", "HMS", "HMSf", "Ip", "IMp", "IMSfp", "HMp")

    def pattern(self, rng: random.Random) -> str:
        date = rng.choice(self.DATES)
        clock = rng.choice(self.CLOCKS)
        parts = [rng.choice(("-", "/", " ", ", ", "")).join("%" + letter for letter in rng.sample(date, len(date))),
                 rng.choice((":", ".", " ", "")).join("%" + letter for letter in clock)]
        # The brackets keep a cell from being a number or ISO 8601, which are read without the pattern.
        return f"[{'_'.join(rng.sample(parts, 2))}{rng.choice(('', '%z', ' %z', ' %Z')) if 'M' in clock else ''}]"

    @staticmethod
    def by_python(cell: str, pattern: str, source: datetime.datetime) -> datetime.datetime | None:
        """Python does not apply %Z, so the offset is that of the time that was printed."""
        try:
            time = datetime.datetime.strptime(cell, pattern.replace("%Z", source.strftime("%Z")))
        except ValueError:
            return None
        zone = datetime.timezone(source.utcoffset()) if "%Z" in pattern else source.tzinfo
        return time if time.tzinfo else time.replace(tzinfo=zone)

    def test_the_same_value_or_a_refusal(self) -> None:
        rng = random.Random(SEED)
        for _ in range(1000 if FULL else 25):
            pattern, zone = self.pattern(rng), rng.choice(ZONES)
            cases = []
            for _ in range(40):
                source = datetime.datetime.fromtimestamp(rng.uniform(1e8, 3e9), zoneinfo.ZoneInfo(zone))
                cell = intact = source.strftime(pattern)
                # Python ignores %p beside %H, and would not check a changed name of a zone.
                if rng.random() < 0.3 and "%Z" not in pattern and not ("%H" in pattern and "%p" in pattern):
                    at = rng.choice([i for i, character in enumerate(cell) if character.isdigit()])
                    cell = cell[:at] + rng.choice("0123456789") + cell[at + 1:]
                time = self.by_python(cell, pattern, source)
                if time is None and "%S" in pattern and "60" in cell:
                    continue  # datetime has no second 60, unlike strptime
                if time is None or time.utcoffset() == time.replace(fold=1).utcoffset():
                    cases.append((cell, time, cell == intact))
            found = self.read([cell for cell, _, _ in cases], "--date-format", pattern, "--time-zone", zone, *SKIP)
            for row, (cell, time, is_intact) in enumerate(cases):
                if is_intact or row in found:
                    self.assertEqual(found.get(row), time, f"WEIR_TEST_SEED={SEED}: {cell} as {pattern} in {zone}")
