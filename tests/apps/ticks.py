"""The input of ticks_program, and a model of its results."""
import collections
import datetime
import json
import pathlib
import random

from support import SEED, Case

START = datetime.datetime(2026, 3, 2, 8, tzinfo=datetime.UTC)
PROTO = str(pathlib.Path(__file__).resolve().parents[1] / "schemas/protos/shop/tick.proto")
Tick = dict[str, str | int]


def ticks(count: int) -> list[Tick]:
    """One every seven seconds."""
    rng = random.Random(SEED)
    times = (START + datetime.timedelta(seconds=7 * i) for i in range(count))
    return [{"symbol": rng.choice(["ACME", "BOLT", "CORE", "DYNE", "ECHO"]), "size": rng.randrange(1, 100),
             "at": time.strftime("%Y-%m-%dT%H:%M:%SZ")} for time in times]


def json_lines(rows: list[Tick]) -> bytes:
    return "".join(json.dumps(row) + "\n" for row in rows).encode()


def csv_lines(rows: list[Tick]) -> bytes:
    return b"symbol,size,at\n" + "".join(f"{row['symbol']},{row['size']},{row['at']}\n" for row in rows).encode()


def sums(rows: list[Tick], *, only_closed: bool = False) -> list[str]:
    """The printed lines, sorted. The minute of the last row is still open."""
    totals: collections.Counter[tuple[str, str]] = collections.Counter()
    for row in rows:
        totals[str(row["symbol"]), str(row["at"])[:16]] += int(row["size"])
    last = str(rows[-1]["at"])[:16] if only_closed else ""
    return sorted(f"{symbol}\t{minute}:00Z\t{total}" for (symbol, minute), total in totals.items() if minute != last)


class TicksCase(Case):
    def file(self, name: str, content: bytes) -> str:
        path = pathlib.Path(self.folder, name)
        path.write_bytes(content)
        return str(path)

    def lines(self, kind: str, *arguments: str, stdin: bytes = b"", code: int = 0) -> list[str]:
        """The sorted output of ticks_program."""
        output = self.run_program("ticks_program", "--kind", kind, *arguments, stdin=stdin, code=code)
        return sorted(output.decode().splitlines())
