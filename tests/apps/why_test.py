"""--why, and the advice on grace periods. The expected lines come from a fold over the input."""
import collections
import json
import os
import pathlib
import re
from unittest import mock

from replay_main_test import ShopCase, hour_of, iso, sales

UNITS_MS = {"ms": 1, "s": 1000, "min": 60_000, "h": 3_600_000, "d": 86_400_000}


def compact(row):
    return json.dumps(row, separators=(",", ":"))


def changes(rows, shop, origin):
    """The lines of the job `fixed`, by store. `origin` takes the index of a row."""
    state = {}
    lines = collections.defaultdict(list)
    for index, sale in enumerate(rows):
        for store, window in ("totals", "-"), ("hours", hour_of(sale)):
            old = state.get((store, window))
            if sale["shop"] == shop and (old is None or sale["cents"] != 0):
                state[store, window] = new = (old or 0) + sale["cents"]
                lines[store].append([sale["at"], store, window, "-" if old is None else str(old), str(new),
                                     origin(index), compact(sale)])
    return lines


class WhyCase(ShopCase):
    def write(self, rows, name="rows.jsonl"):
        path = pathlib.Path(self.folder, name)
        path.write_text("".join(compact(row) + "\n" for row in rows))
        return str(path)

    def why(self, *arguments, **keywords):
        return [line.split("\t") for line in self.lines(*arguments, **keywords)]

    def by_store(self, *arguments, **keywords):
        lines = collections.defaultdict(list)
        for line in self.why(*arguments, **keywords):
            lines[line[1]].append(line)
        return lines


class Changes(WhyCase):
    def test_a_file_and_its_replay_name_each_cause(self):
        rows = sales(0, 3000)
        path = self.write(rows)
        for threads in "1", "3":
            self.assertEqual(self.by_store("fixed", "--read", path, "--why", "shop 2", "--threads", threads),
                             changes(rows, "shop 2", lambda index: f"{path}:{index + 1}"))
        self.run_program("fixed", "--load", path)
        expected = changes(rows, "shop 2", lambda index: f"sales:0@{index}")
        self.assertEqual(self.by_store("fixed", "--replay", "--why", "shop 2"), expected)
        self.assertIn(f"shop 2\t{expected['totals'][-1][4]}",
                      self.lines("fixed", "--replay", "--print-store", "totals"))

        start, end = iso(20_000), iso(30_000)
        self.assertEqual(self.by_store("fixed", "--replay", "--why", "shop 2", "--from-time", start, "--to-time", end),
                         {store: [line for line in lines if start <= line[0] < end]
                          for store, lines in expected.items()})

    def test_a_key_with_many_windows_keeps_its_order(self):
        rows = [{"shop": "a", "cents": 1 + i % 2, "at": iso(1800 * i)} for i in range(1500)]
        path = self.write(rows)
        self.assertEqual(self.by_store("fixed", "--read", path, "--why", "a"),
                         changes(rows, "a", lambda index: f"{path}:{index + 1}"))

    def test_one_record_can_change_a_row_twice(self):
        self.assertEqual([line[1:] for line in self.why("count_words", "--read", "-", "--why", "tea",
                                                        stdin=b"cake\ntea and tea\n")],
                         [["counts", "-", old, new, "stdin:2", '"tea and tea"'] for old, new in ("-1", "12")])

    def test_lanes_show_their_state(self):
        rows = [{"user": user, "city": city} for user, city in
                (("ann", "Rome"), ("bo", "Oslo"), ("ann", "Rome"), ("ann", "Bern"))]
        path = self.write(rows)
        self.assertEqual([line[1:] for line in self.why("bookings", "--read", path, "--key", "user", "--why", "ann")],
                         [["trips", "-", "-", '"Rome"', f"{path}:1", compact(rows[0])],
                          ["trips", "-", '"Rome"', '"Bern"', f"{path}:4", compact(rows[3])]])

    def test_collections_show_their_elements_and_a_broadcast_row_shows_once(self):
        payments = self.write([{"card": "c", "amount": 2, "at": iso(at)} for at in (0, 200_000)])
        rules = self.write([{"name": "c", "limit": 9, "minutes": 1, "at": iso(1)}], "rules.jsonl")
        lines = self.why("fraud_rules", "--read", f"payments={payments}", "--read", f"rules={rules}", "--why", "c")
        self.assertEqual([(line[1], line[3] != "-", line[4] != "-", line[5]) for line in lines],
                         [("history", False, True, f"{payments}:1"), ("rules", False, True, f"{rules}:1"),
                          ("history", False, True, f"{payments}:2"), ("history", True, False, f"{payments}:2")])

    def test_a_dropped_record_has_a_line(self):
        rows = [{"shop": "a", "cents": 1, "at": iso(at)} for at in (0, 9000, 60)]
        path = self.write(rows)
        output = self.lines("fixed", "--read", path, "--as-written", "--why", "a", "-o", "json", "--readable", code=1)
        self.assertEqual([line for line in map(json.loads, output) if line["store"] == "hours"][2:],
                         [{"timestamp": iso(60), "store": "hours", "key": "a", "dropped": "late", "cause": "record",
                           "origin": f"{path}:3", "record": rows[2]}])

    def test_a_key_is_spelled_as_it_is_printed(self):
        path = self.write([{"shop": "a\x1b\tb", "cents": 1, "at": iso(0)}])
        for key in "a\x1b\tb", "a\\x1b\\tb":
            self.assertEqual(len(self.why("fixed", "--read", path, "--why", key)), 2)

    def test_the_changes_before_a_failure_are_printed(self):
        self.weir("topic", "create", "payments")
        for topic in "refunds", "requests":
            self.weir("topic", "create", topic)
        self.weir("produce", "payments", "--parse-key", stdin=b"a\t5\na\tfive\n")
        lines = self.why("ledger", "--replay", "--run-lanes", "--why", "a", code=1)
        self.assertEqual([line[1:] for line in lines], [["balances", "-", "-", "5", "payments:0@0", '"5"']])
        self.assertIn("stoi", self.stderr)


class Mistakes(WhyCase):
    def test_an_unknown_key_fails_and_an_empty_range_warns(self):
        path = self.write(sales(0, 20))
        self.assertEqual(self.lines("fixed", "--read", path, "--why", "shop", code=1), [])
        self.assertIn("no stored row has the key 'shop'", self.stderr)
        self.assertEqual(self.lines("fixed", "--read", path, "--why", sales(0, 1)[0]["shop"], "--to-time", iso(0)), [])
        self.assertIn("has no changes before", self.stderr)

    def test_other_modes_are_refused(self):
        for arguments in ((), ("--replay", "--compare"), ("--replay", "--print-store", "totals"),
                          ("--replay", "-o", "csv")):
            self.assert_fails(2, "--why", program="fixed", arguments=("--why", "a", *arguments))

    def test_a_program_keeps_its_own_option_of_that_name(self):
        for name in "why", "version":
            with mock.patch.dict(os.environ, FURTHER_OPTION=name):
                self.assertIn(b"false -3 7", self.run_program("ticks_program", "--read", "-", f"--{name}", "3",
                                                              stdin=b"options\n"))
                self.run_program("ticks_program", "--load", "-", f"--{name}", "3", stdin=b"options\n")


class GraceAdvice(WhyCase):
    def test_it_names_the_periods_for_most_records_and_for_all(self):
        # A record of the first hour needs more than the time by which the newest one is past that hour.
        needs = [301 + 10 * i for i in range(198)] + [30_000, 50_000]
        rows = [{"shop": "a", "cents": 1, "at": iso(at)} for need in needs for at in (3600 + need, 5)]
        self.run_program("fixed", "--read", self.write(rows), "--as-written", code=1)
        self.assertIn("dropped 200 records with reason late", self.stderr)
        most, unit, every, every_unit = re.search(
            r"a grace period of (\d+) (\w+) would have kept 99% of the 200 late records of 'hours', "
            r"and (\d+) (\w+) all",
            self.stderr).groups()
        for advice, need in (int(most) * UNITS_MS[unit], needs[197]), (int(every) * UNITS_MS[every_unit], needs[-1]):
            self.assertTrue(1000 * need < advice <= 1100 * need, (advice, need))

    def test_without_late_records_there_is_none(self):
        self.run_program("fixed", "--read", self.write(sales(0, 20)))
        self.assertEqual(self.stderr, "")
