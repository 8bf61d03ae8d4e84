"""Grows a topic from 4 to 16 partitions under a steady load, with small and with large state.

A pause is the longest time from when a record was due until it was acknowledged (producer) or processed (key). The CPU
time is that of writing and then processing a backlog in a directory, after the growth and on a topic that was created
with 16 partitions. Every record is checked for loss, repetition and order.
"""
import argparse
import importlib
import json
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "tests" / "apps"))
Nodes = importlib.import_module("nodes").Nodes

SMALL_KEYS = 1000
Figures = dict[str, float]


def run_once(options: argparse.Namespace, log: str, keys: int, partitions: int, backlog: int) -> Figures:
    weir = [str(options.bin_dir / "weir"), "--quiet", "--data" if log.startswith("/") else "--bootstrap-server", log]

    def topic(verb: str, count: int) -> None:
        subprocess.run([*weir, "topic", verb, "in", "--partitions", str(count)], check=True, stdout=subprocess.DEVNULL)

    topic("create", partitions)
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as state:
        command = [str(options.bin_dir / "growth_bench"), log, state, str(keys), str(options.rate), str(backlog)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:
            if load.stdout and load.stdout.readline() == "ready\n":
                time.sleep(1)
                topic("grow", 16)
                time.sleep(3)
            output = load.communicate()[0]
    if load.returncode != 0:
        sys.exit("growth: the run failed; see the error above")
    figures: Figures = json.loads(output)
    return figures


def on_directory(options: argparse.Namespace, keys: int, partitions: int = 4, backlog: int = 0) -> Figures:
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as folder:
        return run_once(options, str(Path(folder, "data").resolve()), keys, partitions, backlog)


def on_cluster(options: argparse.Namespace, keys: int) -> Figures:
    with (tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as folder,
          Nodes(folder, options.bin_dir / "weir", settings={"group.initial.rebalance.delay.ms": 0}) as nodes):
        return run_once(options, nodes.bootstrap, keys, 4, 0)


def report(output: str, metric: str, value: float, unit: str, baseline: float | None = None, against: str = "") -> None:
    row = {"job": "growth", "metric": metric, "value": round(value, 1), "unit": unit,
           "ratio": round(value / baseline, 3) if baseline else None, "against": against}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench growth", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=5_000_000, help="rows of the large state")
    parser.add_argument("--rate", type=int, default=20_000, help="records per second during the growth")
    parser.add_argument("--backlog", type=int, default=2_000_000, help="records in each round of the CPU measurement")
    parser.add_argument("--runs", type=int, default=3, help="of these, the longest pause and the median CPU are shown")
    parser.add_argument("--folder", type=Path, help="where the data goes (default: the temporary folder)")
    parser.add_argument("--bin-dir", type=Path, default=ROOT / "build" / "bin")
    parser.add_argument("-o", "--output", choices=["text", "json"], default="text")
    options = parser.parse_args()
    if min(options.rate, options.runs) < 1 or options.backlog < 100:
        parser.error("--rate and --runs must be at least 1, and --backlog at least 100")
    for place, measure in (("directory", on_directory), ("cluster", on_cluster)):
        for size, keys in (("small", SMALL_KEYS), ("large", options.keys)):
            runs = [measure(options, keys) for _ in range(options.runs)]
            for who in ("producer", "key"):
                report(options.output, f"{place}.{size}.{who}_pause", max(run[f"{who}_ms"] for run in runs), "ms")
    pairs = [[on_directory(options, SMALL_KEYS, partitions, options.backlog) for partitions in (4, 16)]
             for _ in range(options.runs)]
    for metric, parts in (("produce.cpu", ["produce_ns"]), ("process.cpu", ["process_ns"]),
                          ("cpu", ["produce_ns", "process_ns"])):
        grown, created = (statistics.median(sum(run[part] for part in parts) for run in side)
                          for side in zip(*pairs, strict=True))
        report(options.output, metric, grown, "ns", created, "created with 16")


if __name__ == "__main__":
    main()
