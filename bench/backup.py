"""Compares `weir backup` and `weir restore` with a plain copy of the same segment files on the same disk.

The plain copy reads and writes every byte, and syncs each file and its folder. The backup is the first one of a stopped
directory, into a folder. All sources are in the page cache, and the times of `weir` include the start of its process.
"""
import argparse
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
MIB = 1 << 20
PARTITIONS = 4


def segments(data: Path) -> list[Path]:
    return sorted(data.glob("log/history-*/*.log"))


def size_of(data: Path) -> int:
    return sum(path.stat().st_size for path in segments(data))


def fill(weir: list[str], data: Path, mebibytes: int) -> None:
    """Writes random records of 1 KiB, so that no file system compresses them and no two chunks are equal."""
    rng = random.Random(1)
    subprocess.run([*weir, "--data", data, "topic", "create", "history", "--partitions", str(PARTITIONS)], check=True,
                   stdout=subprocess.DEVNULL)
    for partition in range(PARTITIONS):
        command = [*weir, "--data", str(data), "produce", "history", "--partition", str(partition),
                   "--encoding", "binary"]
        with subprocess.Popen(command, stdin=subprocess.PIPE) as producer:
            assert producer.stdin
            for _ in range(mebibytes // PARTITIONS * 1024):
                producer.stdin.write(rng.randbytes(1023).replace(b"\n", b" ").replace(b"\r", b" ") + b"\n")
        if producer.returncode != 0:
            sys.exit("backup: the topic was not filled; see the error above")


def plain_copy(data: Path, target: Path) -> None:
    """Not shutil.copyfile(), which may share the blocks instead of writing them."""
    target.mkdir()
    for number, path in enumerate(segments(data)):
        with path.open("rb") as source, (target / str(number)).open("wb") as copy:
            shutil.copyfileobj(source, copy, MIB)
            copy.flush()
            os.fsync(copy.fileno())
    folder = os.open(target, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def seconds_of(work: Callable[[], object]) -> float:
    os.sync()
    start = time.perf_counter()
    work()
    return time.perf_counter() - start


def run_once(weir: list[str], data: Path) -> list[float]:
    """Returns the seconds of the copy, the backup and the restore."""
    with tempfile.TemporaryDirectory(dir=data.parent) as folder:
        copy, backups, restored = (Path(folder, name) for name in ("copy", "backups", "restored"))
        times = [
            seconds_of(lambda: plain_copy(data, copy)),
            seconds_of(lambda: subprocess.run([*weir, "--data", data, "backup", "--to", backups], check=True)),
            seconds_of(lambda: subprocess.run([*weir, "--data", restored, "restore", "--from", backups], check=True))]
        if size_of(restored) != size_of(data):
            sys.exit(f"backup: {size_of(restored)} of {size_of(data)} bytes were restored")
        return times


def report(output: str, metric: str, value: float, baseline: float | None) -> None:
    row = {"job": "backup", "metric": metric, "value": round(value, 1), "unit": "MB/s",
           "ratio": round(value / baseline, 3) if baseline else None, "against": "plain copy" if baseline else ""}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench backup", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mebibytes", type=int, default=1024, help="size of the topic; the disk needs four times that")
    parser.add_argument("--runs", type=int, default=3, help="alternating runs, of which the median is shown")
    parser.add_argument("--folder", type=Path, help="where the data goes (default: the temporary folder)")
    parser.add_argument("--bin-dir", type=Path, default=ROOT / "build" / "bin")
    parser.add_argument("-o", "--output", choices=["text", "json"], default="text")
    options = parser.parse_args()
    if options.mebibytes < PARTITIONS or options.runs < 1:
        parser.error(f"--mebibytes must be at least {PARTITIONS}, and --runs at least 1")
    weir = [str(options.bin_dir / "weir"), "--quiet"]
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as folder:
        data = Path(folder, "data")
        fill(weir, data, options.mebibytes)
        runs = [run_once(weir, data) for _ in range(options.runs)]
        plain, backup, restore = (size_of(data) / 1e6 / statistics.median(times) for times in zip(*runs, strict=True))
    report(options.output, "copy.throughput", plain, None)
    report(options.output, "backup.throughput", backup, plain)
    report(options.output, "restore.throughput", restore, plain)


if __name__ == "__main__":
    main()
