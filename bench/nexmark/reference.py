"""Computes the result of each Nexmark query with SQLite and compares an engine's output with it."""
import collections
import itertools
import json
import operator
import re
import sqlite3
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
QUERIES = [f"q{number}" for number in range(23)]
# The columns that identify a row, for the queries whose output has updates.
KEYS = {"q4": ("category",), "q6": ("seller",), "q9": ("id",), "q15": ("day",), "q16": ("channel", "day"),
        "q17": ("auction", "day"), "q18": ("bidder", "auction"), "q19": ("auction", "place")}

Row = tuple[Any, ...]


def read_sql(name: str) -> tuple[str, dict[str, str]]:
    """The declarations of an SQL file, and its queries by the name in the comment above each."""
    declarations, *parts = re.split(r"^-- (\w+)\n", (HERE / name).read_text(), flags=re.MULTILINE)
    return re.sub(r"--.*", "", declarations), dict(zip(parts[::2], parts[1::2], strict=True))


def json_rows(lines: Iterable[bytes]) -> Iterator[dict[str, Any]]:
    """Parses JSON Lines. A line that starts with a minus sign becomes {"deleted": row}."""
    remaining = iter(lines)
    while batch := list(itertools.islice(remaining, 10_000)):
        yield from json.loads(b"[%s]" % b",".join(
            b'{"deleted":%s}' % line[1:] if line.startswith(b"-") else line for line in batch))


def regexp_group(text: str, pattern: str) -> str | None:
    match = re.search(pattern, text)
    return match[1] if match else None


def final_rows(query: str, columns: list[str], lines: Iterable[bytes]) -> Iterable[Row]:
    """The table that results from applying an output in order."""
    values = operator.itemgetter(*columns)
    if query == "q12":  # its windows depend on the clock, so only each bidder's total is known
        totals: collections.Counter[int] = collections.Counter()
        for row in json_rows(lines):
            totals[row["bidder"]] += row["bids"]
        return totals.items()
    if query not in KEYS:
        return map(values, json_rows(lines))
    key = operator.itemgetter(*KEYS[query])
    table: dict[Any, Row] = {}
    for row in json_rows(lines):
        if "deleted" in row:
            table.pop(key(row["deleted"]), None)
        else:
            table[key(row)] = values(row)
    return table.values()


class Reference:
    """The events that `nexmark generate --json-dir` wrote to a folder."""

    def __init__(self, folder: Path) -> None:
        declarations, self._queries = read_sql("sqlite.sql")
        self._database = sqlite3.connect(":memory:")
        self._database.execute("PRAGMA temp_store = MEMORY")
        self._database.create_function("regexp_group", 2, regexp_group, deterministic=True)
        self._database.create_function("split_part", 3, lambda text, mark, index: text.split(mark)[index])
        self._database.executescript(declarations)
        self.counts = {table: self._load(folder, table) for table in ("person", "auction", "bid", "side_input")}
        self._last: tuple[str, list[str], collections.Counter[Row]] | None = None

    def _load(self, folder: Path, table: str) -> int:
        columns = [row[1] for row in self._database.execute(f"PRAGMA table_info({table})")]
        with (folder / f"{table}.jsonl").open("rb") as lines:
            return self._database.executemany(f"INSERT INTO {table} VALUES ({','.join('?' * len(columns))})",
                                              map(operator.itemgetter(*columns), json_rows(lines))).rowcount

    def result(self, query: str) -> tuple[list[str], collections.Counter[Row]]:
        """The names of the columns, and how often each row occurs."""
        if self._last is None or self._last[0] != query:
            cursor = self._database.execute(self._queries[query])
            self._last = query, [column[0] for column in cursor.description], collections.Counter(cursor)
        return self._last[1:]

    def difference(self, query: str, lines: Iterable[bytes]) -> str | None:
        """How an output in JSON Lines differs from the expected result, or None if it does not."""
        columns, expected = self.result(query)
        actual = collections.Counter(final_rows(query, columns, lines))
        if actual.items() == expected.items():
            return None
        missing, extra = expected - actual, actual - expected
        return (f"{missing.total()} of {expected.total()} rows {tuple(columns)} are missing, such as "
                f"{list(missing)[:2]}, and {extra.total()} are unexpected, such as {list(extra)[:2]}")
