"""Ordinary and damaged files: each gives its exact values, or is refused."""
import csv
import gzip
import io
import json
import os
import pathlib
import subprocess
from compression import zstd
from typing import Any

from history_files_test import COMPRESSORS, EIGHT, HEADER, SKIP, JobCase, window
from support import TIMEOUT, wait_until

AT = "2026-03-02T08:00:00Z"
SALES = [{"shop": "a", "amount": 1.5, "at": AT}, {"shop": "a", "amount": 2, "at": AT}]
TOTAL = [("a", window("02T08", 3.5))]


class ReaderCase(JobCase):
    def setUp(self) -> None:
        super().setUp()
        self.weir("topic", "create", "t")
        self.seen = 0

    def produced(self, *arguments: str, code: int = 0, stdin: bytes = b"") -> list[str]:
        """The values that this command has added."""
        self.weir("produce", "t", *arguments, code=code, stdin=stdin)
        said = self.stderr
        values = self.weir("consume", "t").decode().split("\n")[self.seen:-1]
        self.seen += len(values)
        self.stderr = said
        return values

    def members(self, job: str, member: str, text: str | bytes, *options: str, code: int = 0) -> list[Any]:
        output = self.run_program(job, "--read", self.file("in", text), "-o", "json", *options, code=code)
        return [json.loads(line)["value"][member] for line in output.splitlines()]

    def assert_sales(self, name: str, text: str, *options: str) -> None:
        with self.subTest(text[:200]):
            path = self.file(name, text)
            self.assertEqual(self.rows("hourly", "--read", path, *options), TOTAL)
            self.assertEqual(self.rows("hourly", "--read", "-", *options, stdin=text.encode()), TOTAL)
            self.run_program("hourly", "--load", path, *options)
            self.assert_said("loaded 2 records")
            values = self.produced(path, "--key-field", "shop", "--timestamp-field", "at", *options)
            self.assertEqual(list(map(json.loads, values)), SALES)


class Tables(ReaderCase):
    ROWS = f"a,1.5,{AT}\na,2,{AT}\n"

    def test_columns_are_named_by_an_option(self) -> None:
        for text in (self.ROWS, self.ROWS.replace(",", ";").replace(".", ","), self.ROWS.replace(",", "  "),
                     HEADER.upper() + self.ROWS):
            self.assert_sales("in.txt", text, "--columns", "shop,amount,at")
        self.values("hourly", self.ROWS, code=1)
        self.assert_said("--columns")
        self.values("hourly", f"a,1,{AT},x\n", "--columns", "shop,amount,at", code=1)
        self.assert_said("in.csv:1: the row has 4 fields, but --columns has 3")

    def test_each_topic_can_have_its_own_columns(self) -> None:
        self.assertEqual(self.rows("pairs", "--read", "in=" + self.file("a", f"{HEADER}a,1,{AT}\n"), "--read",
                                   "others=" + self.file("b", f"{AT},2,a\n"), "--columns", "others=at,amount,shop"),
                         [("a", "1 2")])

    def test_row_names(self) -> None:
        quoted = f'"shop","amount","at"\n"1","a",1.5,{AT}\n"2","a",2,{AT}\n'
        for separator in ",\t ":
            self.assert_sales("in.csv", quoted.replace(",", separator))
            self.assert_sales("in.csv", quoted.replace(",", separator).replace('"', ""))

    def test_a_split_value_is_no_row_name(self) -> None:
        for text in ("text,co_gt\na,1,5\nb,2,5\n", "text,co_gt\n1,1,5\n2,2,5\n", "text,co_gt\n1,1,5\n2,2,5e3\n",
                     "co_gt,text\n1,Doe,Jo\n2,Roe\n", "text s\n1 2026-03-02 08:00\n"):
            self.values("forms", text, code=1)
            self.assert_said("the row has 3 fields")

    def test_runs_of_spaces(self) -> None:
        for options in ((), ("--delimiter", " ")):
            self.assert_sales("in.csv", f'  shop amount   at\n  a \t 1.5 {AT}  \n"a"      2 {AT}\n', *options)
        self.values("forms", "text co_gt namespace\na      1\n", code=1)
        self.assert_said("the row has 2 fields")

    def test_comments(self) -> None:
        self.assert_sales("in.csv", f'# "shop;amount\n{HEADER}#a,9,{AT}\n{self.ROWS}# end', "--comment", "#")
        self.assert_sales("in.jsonl", "// x\n" + "\n".join(map(json.dumps, SALES)), "--comment", "//")
        self.assertEqual(self.members("forms", "text", 'text,s\n"#a\n#b",\nc#,\n', "--comment", "#"), ["#a\n#b", "c#"])
        self.values("hourly", HEADER + self.ROWS + "# end\n", code=1)
        self.assert_said("--comment '#'")

    def test_tabs_without_quoting(self) -> None:
        names = ['"Heroes', "b", 'single 12"']
        text = "text\tco_gt\n" + "".join(f"{name}\t1\n" for name in names)
        path = self.file("in.tsv", text)
        self.assertEqual(self.members("forms", "text", text, "--quote", "none"), names)
        self.assertEqual([json.loads(row)["text"] for row in self.produced(path, "--quote", "none")], names)
        self.assertEqual(self.produced(path, "--key-field", "text", code=2), [])
        self.members("forms", "text", text, code=1)
        self.assert_said("in:2: ", "whole rows", "--quote none")
        self.members("forms", "text", text.replace("\t", ","), code=1)
        self.assert_said("whole rows")
        self.assertEqual(self.members("forms", "text", 'text\tco_gt\nsingle 12"\t1\n'), names[2:])

    def test_quotation_marks_that_may_mean_something_else_are_reported(self) -> None:
        self.assertEqual(self.members("forms", "text", 'text\tco_gt\n"Heroes"\t1\n'), ["Heroes"])
        self.assert_said("in:2: ", "loses the quotation marks")
        self.assertEqual(self.members("forms", "text", 'text\tco_gt\n"x\n\ty"\t1\n'), ["x\n\ty"])
        self.members("forms", "co_gt", 'text,co_gt\na,""\n"",1\n')
        self.assert_said("in:3: ", '"" is read as null')

    def test_short_rows_take_no_memory_for_their_missing_fields(self) -> None:
        text = HEADER.strip() + "".join(f",c{i}" for i in range(2000)) + "\n" + f"a,1,{AT}\n" * 40_000
        with subprocess.Popen(self.command("hourly", "-q", "--read", self.file("in.csv", text)),
                              stdout=subprocess.PIPE, text=True) as program:
            self.assertEqual(program.stdout.read(), f"a\t{window('02T08', 40000)}\n")
            self.assertLess(os.wait4(program.pid, 0)[2].ru_maxrss, 200 << 10)

    def test_text_survives_a_round_trip(self) -> None:
        texts = ["+4915112345", "@alice", "-", "a", " a", "a ", "00501", "1E5", "12345678901234567890", "'+1", "'-5",
                 "-5", "'a,b", '="1"', "=1+1", "TRUE", "\ta", "a\r\nb", " ", "\ufeffa"]
        path = self.file("texts.json", json.dumps([{"text": text} for text in texts]))
        tables = {}
        for form in ("", "plain", "spreadsheet"):
            output = self.run_program("forms", "--read", path, "-o", "csv", *(("--csv-text", form) if form else ()))
            options = ("--quote", "rfc4180") if form == "plain" else ()
            self.assertEqual(self.members("forms", "text", output, *options), texts)
            tables[form] = [row["text"] for row in csv.DictReader(io.StringIO(output.decode(), newline=""))]
        self.assertEqual(tables["plain"], texts)
        self.assertEqual(tables[""][:7], ["'+4915112345", "'@alice", "'-", "a", " a", "a ", "00501"])
        self.assertEqual(tables["spreadsheet"][6:9], ['="00501"', '="1E5"', '="12345678901234567890"'])
        self.assertEqual(self.produced("--input-format", "csv", stdin=b'a,b\n="1E5",=""\n'), ['{"a":"1E5","b":""}'])


class Documents(ReaderCase):
    def test_arrays_and_objects_of_several_lines(self) -> None:
        for text in (json.dumps(SALES), "\ufeff\n" + json.dumps(SALES, indent=2).replace("\n", "\r\n"),
                     "[]" + "".join(json.dumps([sale]) for sale in SALES),
                     "\n".join(json.dumps(sale, indent=1) for sale in SALES)):
            self.assert_sales("in.json", text)
        self.assertEqual(self.values("hourly", json.dumps(SALES * 20_000), name="in"), [window("02T08", 70000)])

    def test_a_pointer_selects_the_records(self) -> None:
        for indent in (None, 1):
            text = json.dumps({"type": "FeatureCollection", "bbox": [1], "features": SALES, "x": "]"}, indent=indent)
            self.assert_sales("in.geojson", text, "--records", "/features")
            self.values("hourly", text, name="in.geojson", code=1)
            self.assert_said("--records /features")
            self.values("hourly", text, "--records", "/rows", code=1)
            self.assert_said("nothing at /rows")
        self.assert_sales("in.json", json.dumps(["x" * 2_000_000, {"a/~": SALES}]), "--records", "/1/a~1~0")

    def test_columns_name_the_elements_of_rows_that_are_arrays(self) -> None:
        text = json.dumps([list(sale.values()) for sale in SALES], indent=1)
        self.assert_sales("in.json", text, "--records", "/", "--columns", "shop,amount,at")
        self.values("hourly", text, "--records", "/", "--columns", "shop,amount", name="in", code=1)
        self.assert_said("in:2: ", "no JSON array of 2 elements")
        self.values("hourly", text, name="in", code=1)
        self.assert_said("--records / and --columns")

    def test_no_policy_forgives_a_damaged_document(self) -> None:
        text = json.dumps(SALES, indent=1)
        for damaged, part in ((text[:-1], "in:12: the JSON document ends too early"), (text + "x", "'x' instead"),
                              (text.replace("},", "}"), "in:7: "), (text[:-1] + ",]", "instead of a value"),
                              (text.replace("1.5", "1\n5"), "is not valid JSON")):
            self.values("hourly", damaged, *SKIP, name="in", code=1)
            self.assert_said(part)

    def test_parquet_is_not_read_as_text(self) -> None:
        self.run_program("hourly", "--read", "-", "--input-format", "csv", stdin=b"PAR1\x15\x04", code=1)
        self.assert_said("a Parquet file", "without --input-format")


class Values(ReaderCase):
    def test_optional_members_match_as_required_ones_do(self) -> None:
        self.assertEqual(self.members("forms", "co_gt", '{"CO(GT)":5}\n{"Co_Gt":1,"co_gt":2}\n{}\n'), [5, 2, None])
        for text in ('{"Limit":{"Most":5}}', 'Limit,x\n"{""Most"":5}",\n'):
            self.assertEqual(self.members("cells", "limit", text), [{"most": 5}])

    def test_only_a_char_reads_a_character(self) -> None:
        for text in ("side,x\nB,\n83,\n", '{"side":"B"}\n{"side":83}'):
            self.assertEqual(self.members("cells", "side", text), [ord("B"), ord("S")])
            self.members("cells", "side", text.replace("B", "Buy"), code=1)
            self.members("cells", "level", text.replace("side", "level"), code=1)

    def test_a_digit_is_text_for_a_char_and_a_number_for_an_integer(self) -> None:
        for text in ("side,level\n1,1\n2,2\n", '{"side":"1","level":"1"}\n{"side":"2","level":2}'):
            self.assertEqual(self.members("cells", "side", text), [ord("1"), ord("2")])
            self.assertNotIn("code of a character", self.stderr)
            self.assertEqual(self.members("cells", "level", text), [1, 2])
        self.assertEqual(self.members("cells", "side", '{"side":1}'), [1])
        for text in ("side,x\n1,\n10,\n", '{"side":"1"}\n{"side":"10"}'):
            self.assertEqual(self.members("cells", "side", text), [ord("1"), 10])
            self.assert_said("code of a character")

    def test_decimals_are_rounded_on_request(self) -> None:
        for text in ("rate,x\n0.031035000000000004,\n", '{"rate":0.031035000000000004}'):
            self.members("cells", "rate", text, code=1)
            self.assert_said("--round half-even")
            self.assertEqual(self.members("cells", "rate", text, "--round", "half-even"), [0.031035])
        decimal = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
        schema = json.dumps({"type": "record", "name": "R", "fields": [{"name": "a", "type": decimal}]})
        self.weir("produce", "t", self.file("a.csv", "a,b\n9.995,\n"), "--value-schema", self.file("r.avsc", schema),
                  "--round", "half-up")
        self.assertEqual(json.loads(self.weir("consume", "t", "--value-format", "schema")), {"a": "10.00"})

    def test_another_encoding_is_noticed(self) -> None:
        path = self.file("in.txt", b"a\nT\xfcr T\xfcr\nT\xfcr\n")
        for command in (("lines", "--read", path), ("lines", "--load", path), ("weir", "produce", "t", path)):
            self.run_program(*command)
            self.assertEqual(self.stderr.count("is not UTF-8 text"), 1)
            for options in (("-q",), ("--encoding", "binary"), ("--encoding", "latin1")):
                self.run_program(*command, *options)
                self.assertNotIn("warning", self.stderr)


class Files(ReaderCase):
    def test_each_file_is_read_once(self) -> None:
        log = pathlib.Path(self.file("f/2026-03-15/x.log", "a b\n"))
        folder = log.parents[1]
        for name, target in (("latest", log.parent), ("0.log", log), ("loop", folder)):
            (folder / name).symlink_to(target)
        (folder / "hard.log").hardlink_to(log)
        self.file("f/2026-03-15/x.log.gz", gzip.compress(b"a b\n"))
        self.assertEqual([row[1] for row in self.rows("lines", "--read", str(folder), "--read", str(log))], ["a b"])
        self.assertEqual(self.produced(str(folder)), ["a b"])
        self.assert_said("0.log is skipped", "x.log.gz is skipped")
        self.file("f/2026-03-15/x.log.gz", gzip.compress(b"c\n"))
        self.assertEqual(self.produced(str(folder)), ["a b", "c"])
        self.assert_said("x.log.gz are read")

    def test_a_compressed_name_needs_its_signature(self) -> None:
        for extension in COMPRESSORS:
            for content in ("", "<html>404</html>"):
                self.values("lines", content, name="x" + extension, code=1)
                self.assert_said("named like a compressed file")

    def test_nothing_of_a_damaged_file_is_published(self) -> None:
        whole = gzip.compress("".join(f'{{"id":{i},"cents":{i * i % 99991}}}\n' for i in range(50_000)).encode())
        self.file("f/a.gz", whole)
        for damaged in (whole[:9000] + bytes([whole[9000] ^ 1]) + whole[9001:], whole[:200_000]):
            for path in (self.file("f/x.gz", damaged), f"{self.folder}/f"):
                self.assertEqual(self.produced(path, "--key-field", "id", code=1), [])
                self.assert_said("Nothing was written")
        self.produced(stdin=b"first\n")
        written = self.produced(stdin=whole[:200_000], code=1)
        self.assert_said(f"at offsets 1 to {len(written)} of partition 0")

    def test_forms_of_zstd(self) -> None:
        for first in (0x50, 0x51, 0x5F):
            content = bytes([first]) + b"*M\x18\1\0\0\0x" + zstd.compress(b"a\n")
            self.assertEqual(self.values("lines", content, name="in"), ["a"])
        long = b"\x28\xb5\x2f\xfd\0\xa8\x11\0\0a\n"  # RFC 8878: a window of 2 GiB, and one raw block
        self.values("lines", long, code=1)
        self.assert_said("--decompression-mib")
        self.assertEqual(self.values("lines", long, "--decompression-mib", "2048"), ["a"])


class Runs(ReaderCase):
    def test_a_parser_skips_lines(self) -> None:
        path = self.file("in.log", "*** joined\n[02/Mar/2026:08:10:00 +0000] /cart\n" * 2)
        self.assertEqual((self.rows("hits", "--read", path), self.stderr), ([("/cart", window("02T08", 2))], ""))
        self.run_program("hits", "--load", path, "--finish")
        self.assertEqual(self.stored(), [("/cart", window("02T08", 2))])
        self.assertEqual(self.values("hits", "*** joined\n"), [])
        self.assert_said("skipped every line")

    def test_a_run_that_could_read_nothing_fails(self) -> None:
        for job, text in (("hits", "*** joined\nbroken\n"), ("hourly", f"{HEADER}a,x,{EIGHT}\n"), ("hourly", "{}")):
            for option in ("--read", "--load"):
                self.run_program(job, option, self.file("in", text), *SKIP, "-q", code=1)
                self.assert_said("no record of topic in could be read")
        self.assertEqual(self.values("hourly", HEADER, *SKIP), [])

    def test_writing_beside_a_running_application(self) -> None:
        path = self.file("in", '{"k":"a"}\n')
        self.run_program("lines", "--load", path, "--key", "k", "--partitions", "2")
        self.assertNotIn("is running", self.stderr)
        self.weir("topic", "create", "out")
        service = subprocess.Popen(self.command("lines", "-q"))
        self.addCleanup(service.wait, TIMEOUT)
        self.addCleanup(service.terminate)
        wait_until(self.stored)
        self.run_program("lines", "--load", path, "--key", "k", "-q")
        self.assert_said("application job is running")
        self.produced("--records", "/", stdin=b"[{},{},", code=1)
        self.assert_said("at offsets 0 to 1 of partition 0")

    def test_exit_in_a_function_removes_the_temporary_files(self) -> None:
        self.values("exits", "a\n", code=7)
        self.assertEqual(list(self.temporary.iterdir()), [])
