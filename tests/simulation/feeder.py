"""The producer of a workload."""

import collections
import contextlib
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from plan import Settings
from report import Fatal
from servers import BIN, Servers

PROGRAM = BIN / "simulation_program"
Record = tuple[str, str, int | str, int]


class Feeder:
    """Runs `simulation_program feed`, and remembers what it was given."""

    def __init__(self, name: str, servers: Servers, client: str, settings: Settings) -> None:
        self.name = f"{name}-feeder"
        self.is_transactional = "transactional.id" in settings
        settings = settings | ({"transactional.id": self.name} if self.is_transactional else {})
        self.sent: dict[str, dict[str, list[str]]] = collections.defaultdict(lambda: collections.defaultdict(list))
        self.flushes: list[tuple[float, list[Record]]] = []
        with open(f"{self.name}.times", "wb") as times, open(f"{self.name}.log", "wb") as log:
            self.process = subprocess.Popen(
                [PROGRAM, "feed", servers.location, client, *(f"{name}={value}" for name, value in settings.items())],
                stdin=subprocess.PIPE,
                stdout=times,
                stderr=log,
                bufsize=0,
            )

    def send(self, records: list[Record], aborts: bool = False) -> None:
        """The records are (topic, key, value, timestamp). The producer awaits them before it sends more."""
        for topic, key, value, _ in [] if aborts else records:
            self.sent[topic][key].append(str(value))
        lines = [f"string {topic} {key} {value} {timestamp}\n" for topic, key, value, timestamp in records]
        self.flushes.append((time.time(), [] if aborts else records))
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError):  # check() reports it
            self.process.stdin.write("".join([*lines, "abort\n" if aborts else "flush\n"]).encode())

    def waits(self) -> list[float]:
        """The seconds that each call of send() has taken."""
        return [float(line) for line in Path(f"{self.name}.times").read_text(encoding="utf-8").split()]

    def acknowledgments(self) -> Iterator[tuple[float, Record]]:
        """The wall-clock time at which each record was stored."""
        stored = 0.0
        for (sent, records), wait in zip(self.flushes, self.waits(), strict=True):
            stored = max(stored, sent) + wait
            yield from ((stored, record) for record in records)

    def is_idle(self) -> bool:
        return len(self.waits()) == len(self.flushes)

    def check(self) -> None:
        if self.process.poll():
            raise Fatal("refused", self.name, Path(f"{self.name}.log").read_text(encoding="utf-8").strip()[-600:])
