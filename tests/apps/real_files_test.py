"""Files as spreadsheets, brokers and editors save them give the same results as clean ones."""
import datetime
import gzip
import json
import pathlib
import shutil

from averages_test import AveragesCase, csv_text, table
from support import Case, expected_table
from support import table as word_table

CLEAN = "symbol,date,price\nA,2024-01-02,10\nA,2024-01-15,20\n"
RESULT = [("A", "15", 2)]


class FileCase(AveragesCase):
    def read(self, text, *arguments, code=0):
        self.setUp()
        path = pathlib.Path(self.folder, "A.csv")
        path.write_bytes(text.encode() if isinstance(text, str) else text)
        return table(self.averages(*arguments, path, code=code))

    def records(self, field):
        return [json.loads(line)[field] for line in self.weir("consume", "quotes", "-o", "json").splitlines()]


class Layouts(FileCase):
    def test_layouts_are_detected(self):
        for text in (
            *(CLEAN.replace(",", separator) for separator in ";\t|"),
            *(CLEAN.replace("\n", end) for end in ("\r", "\r\r\n", ",\n", "\n,,\n")),
            *(CLEAN.encode(encoding) for encoding in ("utf-16", "utf-16-le", "utf-16-be", "utf-32")),
            'Stock "list"\nDate:,2024-02-01\nAccount,12345\n\n' + CLEAN,
            "sep=;\n" + CLEAN.replace(",", ";"),
            CLEAN + "# comment\n\ufeffsymbol,date,price\n",
            "Date,Open,Adj Close,Close\n2024-01-02,1,2,10\n2024-01-15,1,2,20\n",
            "Date, Close/Last, Volume\n01/02/2024, $10.00, 5\n01/15/2024, $20.00, 5\n",
            "<TICKER>,<DATE>,<TIME>,<CLOSE>\nA,20240102,000000,10\nA,20240115,000000,20\n",
            "Datum;Erster;Schlusskurs\n02.01.24;1;9,875\n03.01.24;1;20,1250\n",
            "Price,Close,High\nTicker,A,A\nDate,,\n2024-01-02,10,1\n2024-01-15,20,1\n",
            "observation_date,SP500\n2024-01-02,10\n2024-01-15,20\n",
            "2024-01-02,10\n2024-01-15,20\n",
            "A;2024-01-02;9,5\nA;2024-01-15;20,5\n",
        ):
            with self.subTest(text):
                self.assertEqual(self.read(text), RESULT)

    def test_a_numeric_symbol_is_a_symbol(self):
        self.assertEqual(self.read("00700,2024-01-02,10\n"), [("00700", "10", 1)])

    def test_an_ambiguous_file_gets_one_message_and_nothing_is_sent(self):
        for text, option, value in (
            ("A,01/01/2024,10\nA,01/02/2024,20\n", "--date-format", "dmy"),
            ("A;2024-01-02;10\nA;2024-01-02;20,000\n", "--decimal", "comma"),
            ("A;2024-01-02;10\nA;2024-01-02;20.000\n", "--decimal", "point"),
            ("A,24-01-15,10\nA,24-01-16,20\n", "--date-format", "ymd"),
            ("A,24-01-15 10:30,10\nA,24-01-16 10:30,20\n", "--date-format", "dmy"),
            ("Date,Bid,Ask\n2024-01-02,1,10\n2024-01-03,2,20\n", "--price-column", "ask"),
            ("Date,Close,Close\n2024-01-02,1,10\n2024-01-03,2,20\n", "--price-column", "3"),
            ("A,2024-01-02,1,10\nA,2024-01-03,2,20\n", "--price-column", "4"),
        ):
            with self.subTest(text):
                self.read(text, code=2)
                self.assertEqual(len(self.stderr.splitlines()), 1, self.stderr)
                self.assertIn(option, self.stderr)
                self.assertEqual(self.records("key"), [])
                self.assertEqual(self.read(text, option, value), RESULT)

    def test_options_describe_any_file(self):
        text = "qui,combien,quand\nNestlé,10 €,2024_002\n".encode("cp1252")
        self.assertEqual(self.read(text, "--symbol-column", "qui", "--price-column", "2", "--date-column", "quand",
                                   "--date-format", "%Y_%j", "--encoding", "windows-1252"), [("Nestlé", "10", 1)])
        self.assertEqual(self.records("timestamp"), [1704153600000])

    def test_options_that_do_not_fit_are_refused(self):
        for option in ("--symbol", "--symbol-column", "--date-column", "--price-column", "--date-format", "--encoding"):
            with self.subTest(option):
                self.read(CLEAN, option, "nope", code=2)
                self.assertIn(option, self.stderr)

    def test_a_compressed_file_is_read(self):
        self.assertEqual(self.read(gzip.compress(CLEAN.encode())), RESULT)

    def test_stdin_has_no_name_to_use_as_the_symbol(self):
        text = b"Date,Close\n2024-01-02,3\n"
        self.average(text, code=2)
        self.assertIn("--symbol", self.stderr)
        self.assertEqual(self.average(text, "--symbol", "B"), [("B", "3", 1)])

    def test_an_unclosed_quotation_mark_costs_one_line(self):
        for rest in (CLEAN, CLEAN.replace("A", '"A"')):
            self.assertEqual(self.read(rest.replace("\n", '\n"X,2024-01-02,1\n', 1), code=1), RESULT)
            self.assertIn("A.csv:2: skipped: a quotation mark is not closed", self.stderr)
            self.assertIn("1 bad line\n", self.stderr)


class Values(FileCase):
    def test_date_spellings(self):
        day = datetime.datetime(2024, 3, 5, tzinfo=datetime.UTC)
        afternoon = day.replace(hour=16, minute=30)
        dates = {day.strftime(form): day for form in (
            "%m/%d/%Y", "%m/%d/%y", "%Y/%m/%d", "%Y%m%d", "%d.%m.%Y", "%b %d %Y", "%d-%b-%y", "%A, %B %dth, %Y",
            "%m/%d/%Y %I:%M %p", "45356", "1709596800", "1709596800000")}
        dates |= {afternoon.strftime(form): afternoon for form in (
            "%m/%d/%Y %I:%M:%S %p", "%a, %d %b %Y %H:%M:%S GMT", "%Y-%m-%d 17:%M:%S +0100", "%Y%m%d %H:%M")}
        dates |= {"2024-03": day.replace(day=1), "Mar 2024": day.replace(day=1), "3/15/99": day.replace(1999, 3, 15)}
        self.read(csv_text([("A", date, 1) for date in dates]))
        self.assertEqual(self.records("timestamp"), [date.timestamp() * 1000 for date in dates.values()])

    def test_a_late_row_settles_the_date_order(self):
        self.read("A,02/01/2024,1\n" * 20_000 + "A,13/01/2024,1\nA,01/14/2024,1\n", code=1)
        self.assertIn("A.csv:20002: skipped", self.stderr)
        self.assertEqual(self.records("timestamp")[:-1], [1704153600000] * 20_000)

    def test_one_row_does_not_rescale_the_others(self):
        for odd in ('A,2024-01-02,"1,5"\n', "A,2024-01-02,1.234.567\n"):
            usual = "A,2024-01-02,1.234\n"
            for text in (usual + odd, odd + usual, usual + "A,2024-01-02,1\n" * 20_000 + odd):
                self.read(text, code=2)
                self.assertIn("--decimal", self.stderr)
                self.assertEqual(self.records("key"), [])
            self.assertEqual(self.read(usual + odd, "--decimal", "point", code=1), [("A", "1.234", 1)])

    def test_twelve_digit_dates(self):
        self.read("A,202401151030,1\nA,202413151030,1\n", code=1)
        self.assertEqual(self.records("timestamp"), [1705314600000])
        self.read("A,946684800000,1\nA,200001100000,1\n")
        self.assertEqual(self.records("timestamp"), [946684800000, 200001100000])

    def test_an_unknown_date_format_is_reported_once(self):
        for header in ("", "symbol,date,price\n"):
            self.read(header + "A,2024_002,1\n" * 30, code=1)
            self.assertEqual(self.stderr.count("--date-format"), 1, self.stderr)
            self.assertIn("30 bad lines", self.stderr)

    def test_dates_before_1970_count(self):
        self.assertEqual(self.read(CLEAN.replace("2024-01-02", "1871-01-02")), RESULT)
        self.assertEqual(self.records("timestamp")[0], 0)
        self.assertEqual(self.records("headers")[0], [["date", "1871-01-02"]])

    def test_price_spellings(self):
        prices = {"$1,234.50": "1234.50", "1.234,5 €": "1234.5", "1\xa0234,5": "1234.5", "CHF 1'234.5": "1234.5",
                  "₹1,23,456.7": "123456.7", "($3.5)": "-3.5", "-£3": "-3", "3.5-": "-3.5", "\u22123": "-3",
                  "0,125": "0.125", "1,5E+03": "1.5E+03", ".5": ".5"}
        bad = ["1.2.3", "12 34", "5%", "1.2M", "--1", "$", "n/a", "null", "1-2", "10,-", "10,- €", ""]
        self.read(csv_text([("A", "2024-01-02", price) for price in [*prices, *bad]]), code=1)
        self.assertEqual(self.records("value"), list(prices.values()))

    def test_control_characters_are_escaped(self):
        rows = self.read('"\x1b[31mR",2024-01-02,1\n"a\n\tb",2024-01-02,1\nA,2024-01-02,\x1b[2J\n', code=1)
        self.assertEqual([symbol.lower() for symbol, _, _ in rows], [r"\x1b[31mr", r"a\n\tb"])
        self.assertNotIn("\x1b", self.stderr)


class Texts(Case):
    def count(self, text):
        self.setUp()
        return word_table(self.word_count("-", stdin=text))

    def test_typographic_text_in_any_unicode_encoding(self):
        for encoding in ("utf-8", "utf-16", "utf-16-be"):
            text = "so “The cat,” the\xa0cat—said…".encode(encoding)
            self.assertEqual(self.count(text), [(2, b"cat"), (2, b"the"), (1, b"said"), (1, b"so")])

    def test_marks_and_joiners_stay_in_their_words(self):
        text = "हिन्दी। cafe\u0301 می\u200cروم، 猫。コーヒー\u3000«ёж» ❤\ufe0f a😀b 5€ x\u2028y\u200bz".encode()
        self.assertEqual(self.count(text), expected_table(text))

    def test_a_long_line_is_cut_between_characters_and_words(self):
        for encoding in ("utf-8", "utf-16"):
            self.assertEqual(self.count(("𠮷——————" * 40_000).encode(encoding)), [(40_000, "𠮷".encode())])


class Programs(AveragesCase):
    def test_the_table_shows_the_store(self):
        self.word_count("-", stdin=b"old\n")
        self.weir("app", "reset", "word-count", "--to-latest", "--execute")
        self.assertEqual(self.word_count("-", stdin=b"new\n"), b"1\tnew\n")
        self.weir("topic", "delete", "word-counts")
        self.assertEqual(self.word_count(), b"1\tnew\n")

    def test_a_new_id_is_right_after_the_input_grew(self):
        self.average(b"A,2024-01-02,10\n")
        self.weir("topic", "alter", "quotes", "--partitions", "3")
        self.assertEqual(self.average(b"A,2024-01-03,20\n", "--application-id", "new"), RESULT)
        self.assertEqual(self.weir("consume", "averages").splitlines()[-1], b'{"average":15,"count":2}')
        self.weir("topic", "alter", "quotes", "--partitions", "7")
        shutil.rmtree(pathlib.Path(self.data, "state"))
        self.assertEqual(self.average(b"A,2024-01-04,30\n", "--application-id", "new"), [("A", "20", 3)])

    def test_chat_topics_refuse_to_grow(self):
        self.weir("topic", "create", "chat")
        self.run_program("chat_sessions", "--messages", "10")
        for topic in ("chat", "chat.answers"):
            self.assert_fails(2, "weir.ordered", arguments=("topic", "alter", topic, "--partitions", "50"))

    def test_a_first_run_prints_only_its_result(self):
        arguments = ("-", "--until-end", "--config", "poll.ms=50", "commit.interval.ms=50")
        self.assertEqual(self.run_program("word_count", *arguments, stdin=b"a"), b"1\ta\n")
        self.assertEqual(self.stderr, "")

    def test_version_and_a_directory_as_input(self):
        for program in ("word_count", "averages", "chat_sessions"):
            self.assertRegex(self.run_program(program, "--version").decode(), rf"^{program} \d+\.\d+")
        self.assert_fails(2, "is a directory", program="word_count", arguments=("--text", "."))
