"""What the processes of a deployment use, from /proc."""

import collections
import contextlib
import os
import statistics
import time
from pathlib import Path

from service import Service

QUANTITIES = ("memory MB", "descriptors", "disk MB", "segments")
SAMPLES_MIN = 3


def cpu_seconds(service: Service) -> float:
    """Of all threads, also those that have ended. /proc/PID/stat is too coarse for an idle process."""
    assert service.process
    return time.clock_gettime((~service.process.pid << 3) | 2)  # clock_getcpuclockid()


def disk_bytes(folder: Path) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.lstat(f"{parent}/{name}").st_blocks * 512
    return total


def segment_count(folder: Path) -> int:
    """A node keeps about 1 KB of memory for each."""
    return sum(name.endswith(".log") and len(name) == 24 for _, _, names in os.walk(folder) for name in names)


class Levels:
    """The samples of each process since its last start."""

    def __init__(self) -> None:
        self.samples: dict[str, list[tuple[float, ...]]] = collections.defaultdict(list)

    def sample(self, service: Service) -> None:
        if process := service.process:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                pages = int(Path(f"/proc/{process.pid}/statm").read_text(encoding="utf-8").split()[1])
                memory, descriptors = pages * os.sysconf("SC_PAGE_SIZE"), len(os.listdir(f"/proc/{process.pid}/fd"))
                disk, segments = disk_bytes(service.folder), segment_count(service.folder)
                self.samples[service.incarnation].append(
                    (time.monotonic() / 3600, memory / 1e6, descriptors, disk / 1e6, segments)
                )

    def row(self, service: Service) -> str:
        """The last value of each quantity, and its least-squares slope an hour."""
        samples = self.samples[service.incarnation]
        if len(samples) < SAMPLES_MIN:
            return f"{'too few samples':>20}" * len(QUANTITIES)
        hours, *series = zip(*samples, strict=True)
        return "".join(f"{one[-1]:10.1f}{statistics.linear_regression(hours, one).slope:+8.1f}/h" for one in series)
