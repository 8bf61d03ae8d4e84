"""The input of `scripts/bench files`. The same size always gives the same bytes."""
import datetime
import hashlib
import itertools
import random
import string
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

ROOMS = 1000
SYMBOLS = 100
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


def amounts(ids: Iterable[str], delay_ms: int) -> Iterator[str]:
    for number, name in enumerate(ids):
        yield f'{{"id":"{name}","amount":{number % 997},"at":{START_MS + delay_ms + 10 * number}}}\n'


def long_ids(count: int) -> Iterator[str]:
    """About half of them are distinct. Each has 200 bytes."""
    rng = random.Random(1)
    for _ in range(count):
        yield hashlib.shake_128(str(rng.randint(0, count * 2 // 3)).encode()).hexdigest(100)


FILES: dict[str, Callable[[int], Iterable[str]]] = {
    "rows.csv": csv_rows,
    "rows.jsonl": lambda rows: map(as_json, csv_rows(rows)),
    "words.txt": lambda rows: text_lines(rows * WORDS_PER_ROW),
    "trades.jsonl": trades,
    "fills.jsonl": lambda rows: amounts((f"t{number}" for number in range(rows)), 5000),
    "limits.jsonl": lambda _: amounts((f"s{number}" for number in range(SYMBOLS)), -5000),
    "visits.jsonl": lambda rows: amounts(long_ids(rows), 0)}


def generate(path: Path, rows: int) -> None:
    """Writes one of FILES, or with the prefix "shuffled-" the same lines in random order."""
    lines = list(FILES[path.name.removeprefix("shuffled-")](rows))
    if path.name.startswith("shuffled-"):
        random.Random(2).shuffle(lines)
    path.parent.mkdir(parents=True, exist_ok=True)
    unfinished = path.with_suffix(".part")
    with unfinished.open("w", encoding="ascii") as file:
        file.write(CSV_HEADER if path.suffix == ".csv" else "")
        file.writelines(lines)
    unfinished.rename(path)
