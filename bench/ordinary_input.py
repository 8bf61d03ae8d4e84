"""The input of `scripts/bench ordinary`. The same size always gives the same bytes."""
import datetime
import hashlib
import importlib
import itertools
import random
import string
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

ROOMS = 1000
SYMBOLS = 100
SHOPS = 1000
USERS_MAX = 100_000
VOCABULARY = 200_000
WORDS_PER_LINE = 10
WORDS_PER_ROW = 5
START = datetime.datetime(2026, 3, 2, tzinfo=datetime.UTC)
START_MS = int(START.timestamp()) * 1000
CSV_HEADER = "id,room,celsius,humidity,sensor,at\n"


def csv_rows(count: int) -> Iterator[str]:
    """Each room reports once a minute, so its readings have one order in time however the file is arranged."""
    rng = random.Random(1)
    rooms = [(f"room-{number:04}", f"th20-{rng.getrandbits(32):08x}") for number in range(ROOMS)]
    degrees = [str(hundredths / 100) for hundredths in range(1500, 3000)]
    for first in range(0, count, ROOMS):
        minute = f"{START + datetime.timedelta(minutes=first // ROOMS):%Y-%m-%dT%H:%M}"
        rng.shuffle(rooms)
        readings = zip(rooms[:count - first], rng.choices(degrees, k=ROOMS), rng.choices(range(30, 70), k=ROOMS),
                       strict=False)
        for number, ((room, sensor), celsius, humidity) in enumerate(readings):
            yield f"{first + number},{room},{celsius},{humidity},{sensor},{minute}:{number * 60 // ROOMS:02}Z\n"


def as_json(row: str) -> str:
    number, room, celsius, humidity, sensor, at = row[:-1].split(",")
    return (f'{{"id":{number},"room":"{room}","celsius":{celsius},"humidity":{humidity},"sensor":"{sensor}",'
            f'"at":"{at}"}}\n')


def text_lines(words: int) -> Iterator[str]:
    """Words of four to eight lower-case letters, by Zipf's law with exponent 1."""
    rng = random.Random(1)
    distinct: dict[str, None] = {}
    while len(distinct) < VOCABULARY:
        distinct["".join(rng.choices(string.ascii_lowercase, k=4 + (len(distinct) + 2) % 5))] = None
    vocabulary = list(distinct)
    weights = list(itertools.accumulate(1 / rank for rank in range(1, VOCABULARY + 1)))
    for first in range(0, words, WORDS_PER_LINE):
        yield " ".join(rng.choices(vocabulary, cum_weights=weights, k=min(WORDS_PER_LINE, words - first))) + "\n"


def trades(count: int) -> Iterator[str]:
    """A hundred a second."""
    rng = random.Random(1)
    for number in range(count):
        yield (f'{{"id":"t{number}","symbol":"s{rng.randrange(SYMBOLS)}","price":{rng.randrange(9000, 11000) / 100},'
               f'"size":{rng.randrange(1, 1000)},"at":{START_MS + 10 * number}}}\n')


def visits(count: int) -> Iterator[str]:
    """About half of the ids are distinct. Each has 200 bytes."""
    rng = random.Random(1)
    for number in range(count):
        name = hashlib.shake_128(str(rng.randint(0, count * 2 // 3)).encode()).hexdigest(100)
        yield f'{{"id":"{name}","amount":{number % 997},"at":{START_MS + 10 * number}}}\n'


def users_of(orders_count: int) -> range:
    return range(min(USERS_MAX, orders_count // 3 + 1))


def order_cents(count: int) -> list[int]:
    return random.Random(3).choices(range(100_000), k=count)


def orders(count: int) -> Iterator[str]:
    """A hundred a second, so that no two have the same time."""
    rng = random.Random(1)
    tags = ("", '"web"', '"web","gift"', '"web","gift","express"')
    rows = zip(rng.choices(range(SHOPS), k=count), rng.choices(users_of(count), k=count), order_cents(count),
               strict=True)
    for number, (shop, user, cents) in enumerate(rows):
        yield (f'{{"id":"o{number}","shop":"shop-{shop}","user":"u{user}","cents":{cents},"price":{cents / 100},'
               f'"tags":[{tags[cents % 4]}],"at":{START_MS + 10 * number}}}\n')


def payments(count: int) -> Iterator[str]:
    """Each order is paid within five minutes."""
    for at, number, cents in sorted((START_MS + 10 * number + 3 * cents, number, cents)
                                    for number, cents in enumerate(order_cents(count))):
        yield f'{{"order":"o{number}","cents":{cents},"at":{at}}}\n'


def customers(orders_count: int) -> Iterator[str]:
    for user in users_of(orders_count):
        yield f'{{"user":"u{user}","discount":{user % 100}}}\n'


FILES: dict[str, Callable[[int], Iterable[str]]] = {
    "rows.csv": csv_rows,
    "rows.jsonl": lambda rows: map(as_json, csv_rows(rows)),
    "words.txt": lambda rows: text_lines(rows * WORDS_PER_ROW),
    "trades.jsonl": trades,
    "visits.jsonl": visits,
    "orders.jsonl": orders,
    "payments.jsonl": payments,
    "customers.jsonl": customers}


def write_parquet_trades(path: Path, rows: int) -> None:
    """DuckDB converts the JSON Lines, with its default options."""
    lines, unfinished = path.with_suffix(".jsonl"), path.with_suffix(".part")
    if not lines.exists():
        generate(lines, rows)
    importlib.import_module("duckdb").execute(
        """COPY (SELECT * REPLACE (price::DECIMAL(9,2) AS price, make_timestamptz(1000 * "at") AS "at")
                 FROM read_json($lines)) TO $path (FORMAT parquet)""", {"lines": str(lines), "path": str(unfinished)})
    unfinished.rename(path)


def generate(path: Path, rows: int) -> None:
    """Writes trades.parquet, one of FILES, or with the prefix "shuffled-" the same lines in random order."""
    if path.name == "trades.parquet":
        write_parquet_trades(path, rows)
        return
    lines = list(FILES[path.name.removeprefix("shuffled-")](rows))
    if path.name.startswith("shuffled-"):
        random.Random(2).shuffle(lines)
    path.parent.mkdir(parents=True, exist_ok=True)
    unfinished = path.with_suffix(".part")
    with unfinished.open("w", encoding="ascii") as file:
        file.write(CSV_HEADER if path.suffix == ".csv" else "")
        file.writelines(lines)
    unfinished.rename(path)
