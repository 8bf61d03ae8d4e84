"""What a person sees of run_main() and `weir consume`: help, tables, progress, CSV and errors."""
import csv
import io
import pathlib
import re
import shlex
import subprocess

from support import TIMEOUT, Case
from terminal_test import TerminalCase

READINGS = b"room,celsius,at\nlab,21.5,2026-03-02T08:10:00Z\nboiler \x1b room,7,2026-03-02T08:20:00Z\n"
HOUR = "2026-03-02T08:00:00Z"
NEXT_HOUR = "2026-03-02T09:00:00Z"


class Help(Case):
    def test_its_examples_run(self):
        text = self.run_program("temperatures", "--help").decode()
        examples = re.findall(r"^  temperatures (.*)", text, re.M)
        self.assertEqual(len(examples), 3)
        pathlib.Path(self.folder, "readings.csv").write_bytes(READINGS)
        for example in examples:
            subprocess.run(self.command("temperatures", *shlex.split(example.replace("KEY", "lab"))), cwd=self.folder,
                           check=True, capture_output=True, timeout=TIMEOUT)
        self.assertRegex(text, r"readings +Input with room, celsius, at\n +hourly-maxima +Output\n")

    def test_options_are_grouped_and_fit_a_terminal(self):
        text = self.run_program("temperatures", "--help").decode()
        self.assertLess(text.index("\n  --read "), text.index("\n  --cluster-id "))
        self.assertLessEqual(max(map(len, text.splitlines())), 100)
        self.assertNotIn("Excludes", text)
        self.assertEqual(re.findall(r"^  \S*(--\S+)", text.split("Other options:")[1], re.M),
                         ["--help", "--verbose", "--quiet", "--version"])

    def test_version_is_that_of_the_tool(self):
        version = self.weir("--version").decode().split()[1]
        self.assertEqual(self.run_program("temperatures", "--version").decode(), f"temperatures (Weir {version})\n")

    def test_a_bad_value_gets_the_choices(self):
        for program, arguments, message in (
                ("weir", ("consume", "t", "-o", "xml"), "'xml' is not possible here; use text, json or csv"),
                ("weir", ("topic", "list", "-o", "csv"), "'csv' is not possible here; use text or json"),
                ("weir", ("consume", "t", "--last", "x"), "--last: 'x' is not a whole number"),
                ("temperatures", ("--replay", "--allow-loss", "x"), "use late, null_key,"),
                ("temperatures", ("--load", "-", "--speed", "0"), "--speed: '0' is not a number from 0.001")):
            self.assert_fails(2, message, program=program, arguments=arguments)

    def test_wrong_columns_name_the_members(self):
        self.assert_fails(1, "no column (user, city) is a member of the record (at, celsius, room)",
                          program="temperatures", arguments=("--read", "-", "--input-format", "csv"),
                          stdin=b"user,city\nann,Rome\n")


class Terminal(TerminalCase):
    def seen(self, *arguments, stdin=b""):
        self.start(*arguments, size=(24, 200))
        self.send(stdin)
        self.process.stdin.close()
        self.read_until(lambda: False)
        self.assertEqual(self.process.wait(), 0, self.shown)
        return self.screen.text()

    def test_results_are_aligned_under_headings(self):
        self.assertEqual(self.seen("temperatures", "--read", "-", stdin=READINGS),
                         ["KEY               WINDOW START          VALUE",
                          f"boiler \\x1b room  {HOUR}  7",
                          f"lab               {HOUR}  21.5"])
        self.assertEqual(self.run_program("temperatures", "--read", "-", stdin=READINGS).decode(),
                         f"boiler \\x1b room\t{HOUR}\t7\nlab\t{HOUR}\t21.5\n")

    def test_consume_shows_keys_and_windows(self):
        self.run_program("temperatures", "--load", "-", "--finish", stdin=READINGS)
        self.assertEqual(self.seen("weir", "consume", "hourly-maxima", "--key", "lab"),
                         ["KEY  WINDOW START          WINDOW END            VALUE",
                          f"lab  {HOUR}  {NEXT_HOUR}  21.5"])
        self.assertEqual(self.weir("consume", "hourly-maxima", "--key", "lab"), b"21.5\n")

    def test_consume_decodes_avro(self):
        schema = pathlib.Path(self.folder, "n.avsc")
        schema.write_text('{"type":"record","name":"N","fields":[{"name":"n","type":"long"}]}')
        self.weir("topic", "create", "t")
        self.weir("produce", "t", "--value-schema", str(schema), stdin=b'{"n":7}\n')
        self.assertEqual(self.seen("weir", "consume", "t"), ['{"n":7}'])
        self.assertEqual(self.weir("consume", "t", "-o", "csv"), b"key,n\n,7\n")
        self.assertEqual(self.weir("consume", "t"), b"\0\0\0\0\1\x0e\n")

    def test_a_long_input_shows_progress_and_leaves_none_behind(self):
        for option, last in ("--read", "tea  20000"), ("--load", "count_words: loaded 20000 records into topic lines"):
            self.start("count_words", option, "-")
            sent = 0
            while b" lines" not in self.shown:  # the reader takes its input in large pieces
                self.send(b"tea" + b" " * 100 + b"\n")
                sent += 1
                self.read(0 if sent < 20000 else 0.01)
                self.assertLess(sent, 30000)
            self.assertRegex(self.shown, rb"count_words: read \d+ lines")
            self.process.stdin.close()
            self.read_until(lambda: False)
            self.assertEqual(self.screen.text()[-1], last.replace("20000", str(sent)))
            self.assertNotIn("read", "".join(self.screen.text()))


class Consume(Case):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "t")
        self.weir("produce", "t", "--parse-key", stdin=b'a\t{"n":1.50,"text":"x,\\"y"}\nb\t=1+1\nab\t3\na\t{"m":2}\n')

    def test_csv_has_a_column_for_each_member(self):
        rows = list(csv.reader(io.StringIO(self.weir("consume", "t", "-o", "csv", "--print-offset").decode())))
        self.assertEqual(rows, [["partition", "offset", "key", "n", "text", "value", "m"],
                                ["0", "0", "a", "1.50", 'x,"y', "", ""], ["0", "1", "b", "", "", "'=1+1", ""],
                                ["0", "2", "ab", "", "", "3", ""], ["0", "3", "a", "", "", "", "2"]])
        for arguments in ("--follow",), ("--group", "g"):
            self.assert_fails(2, "weir export", arguments=("consume", "t", "-o", "csv", *arguments))

    def test_a_key_selects_records_and_the_limit_counts_those(self):
        self.assertEqual(self.weir("consume", "t", "--key", "a"), b'{"n":1.50,"text":"x,\\"y"}\n{"m":2}\n')
        self.assertEqual(self.weir("consume", "t", "--key", "ab", "--max-messages", "1", "--group", "g"), b"3\n")
        self.assertEqual(self.weir("consume", "t", "--group", "g"), b'{"m":2}\n')
