"""The reader against Python's csv, json and decimal on generated files: the same values, or a refusal."""
import csv
import decimal
import io
import json
import random
import subprocess
from typing import Any

from history_files_test import COMPRESSORS, JobCase
from support import FULL, SEED, TIMEOUT

ROUNDS = 1000 if FULL else 50
PIECES = [*"ab1 ,;|\t\"'\\#=+-[]{}:\n\ré€😀", "\r\n", "NA", "null", "007", "1e5", "word"]
Rows = list[tuple[Any, ...]]


class Generated(JobCase):
    def setUp(self) -> None:
        super().setUp()
        self.random = random.Random(SEED)

    def text(self) -> str:
        return "".join(self.random.choices(PIECES, k=self.random.randrange(6)))

    def records(self) -> list[dict[str, Any]]:
        names = self.random.sample(["text", "co_gt", "namespace", "other"], 4)
        rows = [{"text": self.text(), "co_gt": self.random.uniform(-1, 1) * 10 ** self.random.randint(-9, 9),
                 "namespace": self.random.randint(-2**63, 2**63 - 1), "other": self.text()}
                for _ in range(self.random.choice([1, 2, 5, 60]))]
        return [{name: row[name] for name in names} for row in rows]

    def read(self, text: str, options: list[str]) -> Rows | None:
        content = text.encode(self.random.choice(["utf-8", "utf-8-sig", "utf-16"]))
        content = self.random.choice([bytes, COMPRESSORS[".gz"]])(content)
        done = subprocess.run(self.command("forms", "--read", "-", "-o", "json", *options), input=content,
                              capture_output=True, timeout=TIMEOUT, check=False)
        self.stderr = done.stderr.decode()
        self.case = f"seed {SEED}: {options} {text[:1500]!r}\n{self.stderr}"
        self.assertIn(done.returncode, (0, 1), self.case)
        values = [json.loads(line)["value"] for line in done.stdout.splitlines()]
        return None if done.returncode else [(row["text"], row["co_gt"], row["namespace_"]) for row in values]

    def test_csv(self) -> None:
        refusals = 0
        for _ in range(ROUNDS):
            records, choose = self.records(), self.random.choice
            quoting = choose([csv.QUOTE_MINIMAL, csv.QUOTE_ALL, csv.QUOTE_NONNUMERIC, csv.QUOTE_NONE])
            quotes_text = quoting in (csv.QUOTE_ALL, csv.QUOTE_NONNUMERIC)
            delimiter = choose(",;\t| " if quotes_text else ",;\t|")
            options = choose([[], ["--quote", "rfc4180"]]) if quotes_text else ["--quote", "rfc4180"]
            if quoting == csv.QUOTE_NONE:
                options = ["--quote", "none"]
                removed = str.maketrans("", "", delimiter + "\r\n")
                records = [{name: str(cell).translate(removed) for name, cell in row.items()} for row in records]
            out, names = io.StringIO(newline=""), list(records[0])
            dialect = {"delimiter": delimiter, "quotechar": None if quoting == csv.QUOTE_NONE else '"'}
            ending = "\r\n" if quoting == csv.QUOTE_MINIMAL else choose(["\n", "\r", "\r\n"])
            csv.DictWriter(out, names, quoting=quoting, lineterminator=ending, **dialect).writerows(records)
            text = out.getvalue().removesuffix(choose(["", ending]))
            dialect["quoting"] = csv.QUOTE_NONE if quoting == csv.QUOTE_NONE else csv.QUOTE_MINIMAL
            expected = [(row["text"] or None, float(row["co_gt"]), int(row["namespace"]))
                        for row in csv.DictReader(io.StringIO(text, newline=""), names, **dialect)]
            if choose([True, False]):
                text = delimiter.join(names) + ending + text
            else:
                options += ["--columns", ",".join(names)]
            if quotes_text and choose([True, False]):
                text, options = f'# a,"b{ending}{text}{ending}#', [*options, "--comment", "#"]
            options += choose([[], ["--delimiter", delimiter]])
            found = self.read(text, options)
            if "to keep such marks, pass --quote rfc4180" in self.stderr:
                found = self.read(text, [*options, "--quote", "rfc4180"])
            if found is None and not {"--quote", "--delimiter"} <= set(options):
                refusals += 1
            else:
                self.assertEqual(found, expected, self.case)
        self.assertLess(refusals, ROUNDS / 5)

    def test_json(self) -> None:
        for _ in range(ROUNDS):
            choose = self.random.choice
            document, path = self.records(), []
            for _ in range(choose([0, 0, 1, 3])):
                path.insert(0, choose([1, "k/~" + self.text()]))
                document = [{"a": self.text()}, document, 1] if path[0] == 1 else {"a": [[], {}], path[0]: document}
            text = json.dumps(document, indent=choose([None, 0, 2, "\t"]), ensure_ascii=choose([True, False]))
            is_damaged = choose([True, False])
            if is_damaged:
                at = choose([i for i, character in enumerate(text) if character in '[]{},:"' and i > 0])
                text = text[:at] + choose(["", text[at + 1:], choose('[]{},:"') + text[at:]])
            try:
                rows = json.loads(text)
                for step in path:
                    rows = rows[step]
                rows = [{name.strip("[]{},:"): cell for name, cell in row.items()} for row in rows]
                expected = [(row["text"], row["co_gt"], row["namespace"]) for row in rows]
            except (ValueError, KeyError):
                expected = None
            pointer = "".join("/" + str(step).replace("~", "~0").replace("/", "~1") for step in path)
            found = self.read(text, ["--records", pointer] if path else [])
            if found is not None or not is_damaged:
                self.assertEqual(found, expected, self.case)

    def test_rounding(self) -> None:
        choose = self.random.choice
        numbers = [choose(["", "-"]) + choose(["0", "9", "25"]) + "."
                   + "".join(self.random.choices("00459999", k=self.random.randint(1, 9)))
                   + choose(["", "", "e-7", "E-1", "e1", "e-30"]) for _ in range(ROUNDS * 20)]
        files = ("rate,x\n" + "".join(f"{number},\n" for number in numbers),
                 "".join(f'{{"rate":{number}}}\n' for number in numbers))
        for mode, rounding in (("half-even", decimal.ROUND_HALF_EVEN), ("half-up", decimal.ROUND_HALF_UP),
                               ("down", decimal.ROUND_DOWN)):
            for text in files:
                for number, value in zip(numbers, self.values("cells", text, "--round", mode, name="in"), strict=True):
                    self.assertEqual(json.loads(value, parse_float=decimal.Decimal)["rate"],
                                     decimal.Decimal(number).quantize(decimal.Decimal("1e-6"), rounding), number)
