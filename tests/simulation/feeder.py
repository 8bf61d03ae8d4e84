"""The producer of a workload."""

import collections
import contextlib
import subprocess
from pathlib import Path

from plan import Settings
from report import Fatal
from servers import BIN, Servers

PROGRAM = BIN / "simulation_program"


class Feeder:
    """Runs `simulation_program feed`, and remembers what it was given."""

    def __init__(self, name: str, servers: Servers, client: str, settings: Settings) -> None:
        self.name = f"{name}-feeder"
        self.is_transactional = "transactional.id" in settings
        settings = settings | ({"transactional.id": self.name} if self.is_transactional else {})
        self.sent: dict[str, dict[str, list[str]]] = collections.defaultdict(lambda: collections.defaultdict(list))
        self.flushes = 0
        with open(f"{self.name}.times", "wb") as times, open(f"{self.name}.log", "wb") as log:
            self.process = subprocess.Popen(
                [PROGRAM, "feed", servers.location, client, *(f"{name}={value}" for name, value in settings.items())],
                stdin=subprocess.PIPE,
                stdout=times,
                stderr=log,
                bufsize=0,
            )

    def send(self, records: list[tuple[str, str, int, int]], form: str = "string", aborts: bool = False) -> None:
        """The records are (topic, key, value, timestamp). The producer awaits them before it sends more."""
        for topic, key, value, _ in [] if aborts else records:
            self.sent[topic][key].append(str(value))
        lines = [f"{form} {topic} {key} {value} {timestamp}\n" for topic, key, value, timestamp in records]
        self.flushes += 1
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError):  # check() reports it
            self.process.stdin.write("".join([*lines, "abort\n" if aborts else "flush\n"]).encode())

    def waits(self) -> list[float]:
        """The seconds that each call of send() has taken."""
        return [float(line) for line in Path(f"{self.name}.times").read_text(encoding="utf-8").split()]

    def is_idle(self) -> bool:
        return len(self.waits()) == self.flushes

    def check(self) -> None:
        if self.process.poll():
            raise Fatal("refused", self.name, Path(f"{self.name}.log").read_text(encoding="utf-8").strip()[-600:])
