# ruff: noqa: RUF001
"""Input as other tools write it: the right result, or a message that names the cause."""
import collections
import json
import pathlib
import subprocess

from mirror_cases import java_partition
from support import TIMEOUT, Case


class Produce(Case):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "t", "--partitions", "2")

    def put(self, text, *options, code=0):
        self.weir("produce", "t", *(options or ("--input-format", "json", "--partition", "0")), stdin=text, code=code)

    def stored(self, *names):
        records = map(json.loads, self.weir("consume", "t", "-o", "json").splitlines())
        return [tuple(record[name] for name in names) for record in records]

    def test_blank_lines_and_a_byte_order_mark_are_skipped(self):
        self.put(b'\xef\xbb\xbf{"value":"a"}\r\n\r\n \n{"value":"b"}\n\n')
        self.assertEqual(self.stored("value"), [("a",), ("b",)])

    def test_utf16_is_converted(self):
        self.put('{"value":"é"}\n{"value":"b"}\n'.encode("utf-16"))
        self.assertEqual(self.stored("value"), [("é",), ("b",)])

    def test_other_json_layouts_are_read(self):
        records = [{"value": "a"}, {"value": "b"}]
        for text in (json.dumps(records), json.dumps(records, indent=1), '[{"value":"a"},\n{"value":"b"}\n]',
                     "".join(json.dumps(record, indent=1) for record in records)):
            self.put(text.encode())
        self.assertEqual(self.stored("value"), [("a",), ("b",)] * 4)

    def test_kcat_output_and_header_lists(self):
        self.put(b'{"topic":"x","partition":3,"offset":9,"tstype":"create","ts":1709542800000,"broker":1,'
                 b'"headers":["a","1","b",null],"key":"k","payload":"v"}\n'
                 b'{"payload":null,"ts":1709542800001,"headers":[{"key":"a","value":"1"},{"name":"a","value":"2"}]}')
        self.put(b'{"value":"v","payload":"w"}\n{"value":"v","headers":["a"]}\n{"value":1,"headers":[{"key":1}]}',
                 code=1)
        self.assertEqual(self.stored("key", "value", "timestamp", "headers"),
                         [("k", "v", 1709542800000, [["a", "1"], ["b", None]]),
                          (None, None, 1709542800001, [["a", "1"], ["a", "2"]])])

    def test_unix_seconds_cause_one_warning(self):
        self.put(b'{"value":"v","timestamp":1709542800}\n' * 2)
        self.assertEqual(self.stderr.count("a time in 1970"), 1)
        self.put(b'{"value":"v","timestamp":1709542800000}\n')
        self.assertNotIn("1970", self.stderr)

    def test_lines_with_one_to_three_fields(self):
        self.put(b"alone\nm:1\nm:2:0\nm:3:1\r\nm:4:x\nm:5:7\nm:6:1:1\n", "--input-format", "fields",
                 "--key-separator", ":", code=1)
        self.assertEqual([line.split()[2] for line in self.stderr.splitlines() if "not written" in line], list("567"))
        stored = {value: rest for value, *rest in self.stored("value", "key", "partition")}
        self.assertIsNone(stored.pop("alone")[0])
        self.assertEqual(stored, {"1": ["m", java_partition("m", 2)], "2": ["m", 0], "3": ["m", 1]})


class Orders(Case):
    def orders(self, *options, code=0, **contents):
        for name, events in contents.items():
            text = events if isinstance(events, str) else "".join(json.dumps(event) + "\n" for event in events)
            pathlib.Path(self.folder, name).write_text(text, encoding="utf-8")
        output = self.run_program("orders", "--until-end", *options,
                                  *(f"--{name}={self.folder}/{name}" for name in contents), code=code)
        return [(row[0], row[1][:10], *row[3:]) for row in map(str.split, output.decode().splitlines())]

    def test_unix_seconds(self):
        rows = self.orders(customers=[{"id": "c", "region": "north"},
                                      {"id": "c", "region": "west", "time": 1709600000}],
                           orders=[{"id": "o", "customer": "c", "time": 1709542800}],
                           payments=[{"order": "o", "amount": amount, "time": time} for amount, time in
                                     ((10, 1709543100), (0.25, 1709543100.5), (2, "1709543101"), (5, 1717318800))])
        self.assertEqual(rows, [("north", "2024-03-04", "12.25", "3")])
        self.assertIn("1 payment not counted", self.stderr)
        self.weir("produce", "payments", "--parse-key", stdin=b'o\t{"order":"o","amount":1,"time":1709543100}')
        self.orders()
        self.assertIn("a time in 1970", self.stderr)

    def test_payments_without_an_order_are_reported_until_it_arrives(self):
        order = {"id": "o", "customer": "c", "time": "2024-03-01T09:00:01Z"}
        payments = [{"order": name, "amount": 1, "time": time} for name, time in
                    (("o", "2024-03-01T09:00:00Z"), ("o", "2024-03-01"), ("zz", "2024-03-02"), ("o", "2024-03-02"))]
        self.assertEqual(self.orders(orders=[order], payments=payments), [("unknown", "2024-03-02", "1.00", "1")])
        self.assertIn("3 payments not counted", self.stderr)
        # The first order makes the payment go before its own order.
        late = json.dumps(order | {"id": "late", "time": "2024-05-01"})
        self.weir("produce", "orders", "--parse-key", stdin=f"late\t{late}\n".encode())
        self.orders(orders=[order | {"id": "p"}], payments=[payments[-1] | {"order": "p"}])
        self.assertNotIn("not counted", self.stderr)

    def test_misplaced_payments_are_reported_with_a_remedy(self):
        self.orders("--partitions", "4", orders=[{"id": n, "customer": "c", "time": "2024-03-01"} for n in range(20)])
        lines = [f'{(java_partition(str(n), 4) + (n >= 4)) % 4}\t{n}\t{{"order":{n},"amount":1,"time":"2024-03-02"}}\n'
                 for n in range(20)]
        self.weir("produce", "payments", "--parse-partition", "--parse-key", stdin="".join(lines).encode())
        # The library may stop the application before it has read all payments.
        done = subprocess.run(self.command("orders", "--until-end"), capture_output=True, text=True, timeout=TIMEOUT,
                              check=False)
        if done.returncode != 2:
            self.assertIn("16 of them in the wrong partition", done.stderr)
        for part in ("partitioner=murmur2_random", "repartition:"):
            self.assertIn(part, done.stderr)
        remedy = "weir.upgrade.accept=repartition:payments"
        self.assertEqual(self.orders("--application-id", "again", "--config", remedy),
                         [("unknown", "2024-03-02", "20.00", "20")])
        self.assertNotIn("not counted", self.stderr)

    def test_the_advice_for_a_long_line_names_no_option(self):
        order = {"id": "o", "customer": "c", "time": "2024-03-01"}
        self.orders(orders=[order | {"note": "x" * 1_000_000}, order], code=1)
        self.assertIn("orders:1: skipped: the line exceeds 1 MB; put each record on its own line\n", self.stderr)

    def test_no_part_of_an_array_is_counted(self):
        payment = '{"order":"o","amount":1,"time":"2024-03-02"}'
        self.orders(orders=[{"id": "o", "customer": "c", "time": "2024-03-01"}],
                    payments=f"[\n{payment},\n{payment}\n]\n", code=1)
        self.assertEqual(self.stderr.count("JSON array"), 1)
        self.assertEqual(self.orders(), [])


class Averages(Case):
    def windows(self, text, *options, code=0):
        """(start, end, average) of each row, from a new data directory."""
        self.data += "+"
        output = self.run_program("averages", "-", "--until-end", *options, stdin=text.encode(), code=code)
        return [(start[:16], end[:16], average)
                for _, start, end, average, _ in map(str.split, output.decode().splitlines())]

    def test_a_separate_time_column(self):
        expected = [("2024-01-02T09:30", "2024-01-02T09:31", "10"), ("2024-01-02T15:35", "2024-01-02T15:36", "20")]
        for text, *options in (
                ("Symbol,Date,Time,Close\nA,2024-01-02,09:30:00,10\nA,2024-01-02,15:35:00,20\n",),
                ("<TICKER>,<DATE>,<TIME>,<CLOSE>\nA,20240102,93000,10\nA,20240102,153500,20\n",),
                ("Time;Symbol;Date;Close\n0930;A;02.01.2024 00:00;10\n1535;A;02.01.2024 00:00;20\n",),
                ("Symbol,Date,Time,Close\nA,2024-01-02,1704187800,10\nA,2024-01-02,2024-01-02 15:35,20\n",),
                ("A,2024-01-02,9:30 AM,10\nA,2024-01-02,3:35 PM,20\n", "--price-column", "4"),
                ("Symbol,Date,Close,At\nA,2024-01-02,10,930\nA,2024-01-02,20,1535\n", "--time-column", "at"),
                ("Symbol,Datetime,Time,Close\nA,2024-01-02 09:30,1:00,10\nA,2024-01-02 15:35,1:00,20\n",)):
            self.assertEqual(self.windows(text, "--window", "1m", *options), expected, text)

    def test_an_invalid_time_is_reported(self):
        text = "Symbol,Date,Time,Close\nA,2024-01-02,0930,10\nA,2024-01-02,25:00,20\nA,2024-01-02,153500,30\n"
        self.assertEqual([row[2] for row in self.windows(text, "--window", "1d", code=1)], ["10"])
        self.assertEqual(self.stderr.count("--time-column none"), 2)
        self.assertEqual([row[2] for row in self.windows(text, "--window", "1d", "--time-column", "none")], ["20"])

    def test_similar_symbols_cause_a_notice(self):
        for other, notices in (("aapl", 1), ("AAPL.", 1), ("ＡＡpｌ", 1), ("AAP.L", 0)):
            self.windows(f"AAPL,2024-01-02,1\n{other},2024-01-02,2\n{other},2024-01-03,2\n", "--window", "1d")
            self.assertEqual(self.stderr.count("in line 2 and 'AAPL' are averaged as different"), notices, other)

    def test_calendar_windows(self):
        self.assertEqual(self.windows("A,2024-03-03,1\nA,2024-03-04,2\nA,2024-03-10,4\n", "--calendar", "week"),
                         [("2024-02-26T00:00", "2024-03-04T00:00", "1"), ("2024-03-04T00:00", "2024-03-11T00:00", "3")])
        self.assertEqual(self.windows("A,2024-03-01 00:00:00+09:00,1\nA,2024-02-29T14:59:00Z,2\n",
                                      "--calendar", "month", "--time-zone", "Asia/Tokyo"),
                         [("2024-01-31T15:00", "2024-02-29T15:00", "2"), ("2024-02-29T15:00", "2024-03-31T15:00", "1")])
        self.assert_fails(2, "Mars/Base", program="averages",
                          arguments=("--calendar", "day", "--time-zone", "Mars/Base"))

    def test_a_repeated_hour_is_decided_by_its_abbreviation_or_the_order_of_rows(self):
        # Berlin's clocks go back from 03:00 to 02:00 at 01:00 UTC.
        expected = [("2024-10-27T00:00", "2024-10-27T01:00", "2"), ("2024-10-27T01:00", "2024-10-27T02:00", "6")]
        for rows in (("02:15,1", "02:45,3", "02:15,5", "02:45,7"),
                     ("02:15 CET,5", "02:15 CEST,1", "02:45 CET,7", "02:45 CEST,3")):
            for day in "2024-10-27", "27.10.2024":
                with self.subTest(rows=rows, day=day):
                    text = "".join(f"A,{day} {row}\n" for row in rows)
                    self.assertEqual(self.windows(text, "--window", "1h", "--time-zone", "Europe/Berlin"), expected)

    def test_dates_without_an_offset_are_in_the_time_zone(self):
        # This day has 23 hours. The Unix time is 23:59:59 in New York, and the last row is the next midnight.
        text = "A,2024-03-10,1\nA,2024-03-10 23:59,2\nA,1710129599,3\nA,2024-03-11T04:00:00Z,9\n"
        self.assertEqual(self.windows(text, "--calendar", "day", "--time-zone", "America/New_York"),
                         [("2024-03-10T05:00", "2024-03-11T04:00", "2"), ("2024-03-11T04:00", "2024-03-12T04:00", "9")])


class Words(Case):
    def counts(self, *options, **keywords):
        rows = map(bytes.split, self.word_count(*options, **keywords).splitlines())
        return {word.decode(): int(count) for count, word in rows}

    def test_folded_counts_are_kept_apart_from_the_others(self):
        text = "Все все ВСЕ Ärger ärger ΛΌΓΟΣ λόγος Ⱥb ⱥB \u0131 I Ǆ ǅ 東京 Ä\udcff\nThe THE"
        plain = self.counts("-", stdin=text.encode(errors="surrogateescape"))
        self.assertEqual((plain["Все"], plain["все"], plain["the"]), (1, 1, 2))
        shown = text.casefold().replace("\udcff", r"\xff")
        self.assertEqual(self.counts("--fold-case"), collections.Counter(shown.split()))
        self.word_count("--fold-case", "--application-id", "word-count", code=2)
        self.assertEqual(self.counts(), plain)
