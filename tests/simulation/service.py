"""A long-running process of a deployment, which can be started again."""

import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from report import Fatal

STOP_SECONDS_MAX = 100


def note(text: str) -> None:
    """Adds a line to the merged log."""
    now = time.time()
    with open("events.log", "a", encoding="utf-8") as events:
        events.write(f"EVENT {time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(now))}.{int(now % 1 * 1000):03}Z {text}\n")


class Service:
    """`folder` is its disk. `command` takes a name that differs at each start."""

    def __init__(self, name: str, command: Callable[[str], Sequence[object]], folder: Path) -> None:
        self.name, self.command, self.folder = name, command, folder
        self.process: subprocess.Popen[bytes] | None = None
        self.starts = 0
        self.started_at = 0.0
        self.log_start = 0
        self.busy_until = 0.0  # the wall-clock time at which a long call returns

    @property
    def incarnation(self) -> str:
        return f"{self.name}.{self.starts}"

    def start(self) -> None:
        self.starts += 1
        self.started_at = time.monotonic()
        with open(f"{self.name}.log", "ab") as output:
            self.log_start = output.tell()
            self.process = subprocess.Popen(
                [str(word) for word in self.command(self.incarnation)],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def end(self, number: int) -> int:
        """Returns the exit code."""
        process, self.process = self.process, None
        assert process
        process.send_signal(number)
        try:
            return process.wait(STOP_SECONDS_MAX + max(self.busy_until - time.time(), 0))
        except subprocess.TimeoutExpired:
            raise Fatal(
                "stop", self.name, f"it still runs {STOP_SECONDS_MAX} s after {signal.Signals(number).name}"
            ) from None

    def output(self) -> str:
        """Since its last start."""
        return Path(f"{self.name}.log").read_bytes()[self.log_start :].decode(errors="replace")

    def last_words(self) -> str:
        return "\n".join(self.output().splitlines()[-3:])
