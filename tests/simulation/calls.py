"""Measures the calls that session_program has recorded. Times are wall-clock seconds."""

import math
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

JITTER_SECONDS = 0.1  # a thread can stall several times before its handler reads the clock
RecordId = tuple[str, int]  # session and sequence


class Call(NamedTuple):
    instance: str
    session: str
    first: int  # the sequence of its first record
    records: int
    time: float


def read_calls(path: Path) -> list[Call]:
    lines = map(str.split, path.read_text(encoding="utf-8").splitlines())
    return [Call(name, key, int(first), int(count), int(ms) / 1000) for name, key, first, count, ms in lines]


def excess(times: Iterable[float], rate: float) -> float:
    """The most calls by which any period exceeds evenly spaced ones."""
    due = ahead = 0.0
    for time in sorted(times):
        ahead = max(ahead, due - time - JITTER_SECONDS)
        due = max(due, time) + 1 / rate
    return ahead * rate


def longest_wait(calls: list[Call], stored: dict[RecordId, float]) -> tuple[float, RecordId]:
    """The time before the run's first call does not count, because the group is still forming."""
    began = {(call.session, call.first + step): call.time for call in reversed(calls) for step in range(call.records)}
    return max((began.get(record, math.inf) - max(time, calls[0].time), record) for record, time in stored.items())
