"""The two programs of trades.cc write the same bytes, and each reads what the other wrote."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

BIN = pathlib.Path(os.environ["WEIR_BIN_DIR"])
MACRO, REFLECTION = "trades_by_macro", "trades_by_reflection"
TRADES = """{"symbol":"ACME","side":"kBuy","venue":{"code":"XNYS","sides":[]},"Price (EUR)":1.25}
{"symbol":"ACME","side":"kSell","venue":{"code":"XETR","sides":["kBuy"]},"Price (EUR)":2.25}
"""


def total(price):
    return b'{"Price (EUR)":%s,"side":"kSell","symbol":"ACME","venue":{"code":"XETR","sides":["kBuy"]}}' % price


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        (self.folder / "trades.jsonl").write_text(TRADES)

    def run_program(self, program, *arguments, stdin=b""):
        done = subprocess.run([BIN / program, *arguments], input=stdin, cwd=self.folder, capture_output=True,
                              timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def run_both(self, *arguments):
        output = self.run_program(REFLECTION, *arguments)
        self.assertEqual(output, self.run_program(MACRO, *arguments))
        return output

    def write_and_read(self, extension):
        """Returns the results in that format, after checking that the programs read them."""
        table = self.run_both("--read", "trades.jsonl", "-o", extension)
        (self.folder / f"totals.{extension}").write_bytes(table)
        self.assertEqual(self.run_both("--read", f"totals.{extension}"), b"ACME\t" + total(b"3.50") + b"\n")
        return table


class SameBytes(Case):
    def test_json(self):
        self.assertEqual(self.run_both("--read", "trades.jsonl"), b"ACME\t" + total(b"3.50") + b"\n")

    def test_csv(self):
        self.assertEqual(self.write_and_read("csv").decode().splitlines(),
                         ["key,Price (EUR),side,symbol,venue",
                          'ACME,3.50,kSell,ACME,"{""code"":""XETR"",""sides"":[""kBuy""]}"'])

    def test_each_program_continues_the_state_and_the_topics_of_the_other(self):
        self.run_program("weir", "topic", "create", "trades")
        for program in (MACRO, REFLECTION, MACRO):
            self.run_program("weir", "produce", "trades", stdin=TRADES.encode())
            self.run_program(program, "--until-end")
        self.assertEqual(self.run_program("weir", "state", "get", "shop", "sums", "ACME"), total(b"10.50") + b"\n")
        totals = self.run_program("weir", "consume", "totals", "--from-beginning").splitlines()
        for price in (b"3.50", b"7.00", b"10.50"):
            self.assertIn(total(price), totals)

    def test_other_types_and_formats(self):
        formats = json.loads(self.run_both("formats"))
        self.assertEqual(formats["order"], '{"number":7,"parts":[{"number":0,"parts":[],"side":null,"venues":{}}],'
                                           '"side":"kSell","venues":{"a":{"code":"XETR","sides":["kBuy"]}}}')
        self.assertEqual(formats["others"], '{"account":{"tier":1},"flags":3,"rating":"-"}')
        self.assertEqual(formats["document"], {"symbol": "ACME", "side": "kSell", "Price (EUR)": 1.5,
                                               "venue": {"code": "XETR", "sides": []}})
        # By Avro's specification: the number, the union with its symbol, the map, and the array of one empty order.
        self.assertEqual(bytes(formats["avro"]),
                         b"\x0e" + b"\x02\x02" + b"\x02\x02a\x08XETR\x02\x00\x00\x00" + b"\x02\x00\x00\x00\x00\x00")


class Parquet(Case):
    def test_parquet(self):
        self.assertEqual(self.write_and_read("parquet")[:4], b"PAR1")
