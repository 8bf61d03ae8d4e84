"""The input of `scripts/bench files`. The same size always gives the same bytes."""
import datetime
import itertools
import random
import string
from collections.abc import Iterable, Iterator
from pathlib import Path

ROOMS = 1000
VOCABULARY = 200_000
WORDS_PER_LINE = 10
WORDS_PER_ROW = 5
START = datetime.datetime(2026, 3, 2, tzinfo=datetime.UTC)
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


def write(path: Path, lines: Iterable[str], header: str = "") -> None:
    with path.open("w", encoding="ascii") as file:
        file.write(header)
        file.writelines(lines)


def generate(folder: Path, rows: int) -> None:
    """Writes rows.jsonl, rows.csv and words.txt, and the same lines in random order as shuffled-rows.jsonl etc."""
    folder.mkdir(parents=True, exist_ok=True)
    readings, text = list(csv_rows(rows)), list(text_lines(rows * WORDS_PER_ROW))
    for prefix in ("", "shuffled-"):
        if prefix:
            random.Random(2).shuffle(readings)
            random.Random(2).shuffle(text)
        write(folder / f"{prefix}rows.csv", readings, CSV_HEADER)
        write(folder / f"{prefix}rows.jsonl", map(as_json, readings))
        write(folder / f"{prefix}words.txt", text)
