#!/usr/bin/env python3
"""Runs a count, a join, q16 and q18 with state of ten times the memory budget, and Flink with its RocksDB backend."""
import argparse
import collections
import contextlib
import gc
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from engines import FLINK_VERSION, MEBIBYTE, Flink, Usage, measure, running_flink
from reference import HERE, json_rows

STATE_PER_BUDGET = 10
# The last tenth of the input is processed after the restore, and shows that the restored state is right.
FIRST_PART = 0.9
WARM_UP_SHARE = 0.3


class Workload(NamedTuple):
    state_bytes: float  # in memory, for each key (count and join) or event (Nexmark)
    records: float  # for each of those


WORKLOADS = {"count": Workload(230, 1.5), "join": Workload(580, 1.0), "q16": Workload(150, 1), "q18": Workload(105, 1)}


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, check=True).stdout


class Job:
    """One workload of a given size, in a folder of its own."""

    def __init__(self, programs: Path, folder: Path, name: str, state_bytes: float) -> None:
        self._programs = programs
        self._folder = folder
        self._data = folder / "data"
        self._name = name
        self._is_nexmark = name.startswith("q")
        self._size = round(state_bytes / WORKLOADS[name].state_bytes)
        self.total = round(self._size * WORKLOADS[name].records)
        folder.mkdir()

    def records(self, written: int) -> int:
        """The records that the query reads. Of 50 Nexmark events, 46 are bids."""
        return written * 46 // 50 if self._is_nexmark else written + (self._size if self._name == "join" else 0)

    def generate(self, start: int, end: int, *, as_json: bool = False) -> str:
        """Returns the digest of the right result, if the generator knows it."""
        if not self._is_nexmark:
            return output_of(self._programs / "large_state", f"generate-{self._name}", self._data, self._size, start,
                             end, *([self._folder] if as_json else []))
        return output_of(self._programs / "nexmark", "generate", "--quiet", "--data", self._data, "--partitions", 32,
                         "--events", self.total,
                         *(["--json-dir", self._folder] if as_json else ["--skip", start, "--limit", end - start]))

    def run(self, application: str, budget_bytes: int) -> Usage:
        program = (["nexmark", self._name, "--application-id", application, "--output", application]
                   if self._is_nexmark else ["large_state", self._name, application])
        return measure([str(self._programs / program[0]), *program[1:], "--data", str(self._data), "--until-end",
                        "--config", "commit.interval.ms=1000", f"weir.memory.max.bytes={budget_bytes}"])

    def remove_state(self, application: str) -> None:
        shutil.rmtree(self._data / "state" / application / "rocksdb")

    def digest(self, topic: str) -> str:
        kind = "digest-stream" if self._name == "join" else "digest-table"
        return output_of(self._programs / "large_state", kind, self._data, topic)

    def run_flink(self, flink: Flink) -> float:
        """Returns CPU nanoseconds per record."""
        digest = self.generate(0, self.total, as_json=True)
        records = self.records(self.total)
        if self._is_nexmark:
            with (self._folder / "bid.jsonl").open("rb") as bids:
                pairs = collections.Counter(re.findall(rb'"auction":\d+,"bidder":\d+', bids.read()))
            records = pairs.total()
            expected = records if self._name == "q16" else len(pairs)
        else:
            expected = self.total if self._name == "count" else int(digest.split()[0])
        cpu, _ = flink.run(self._name, self._folder, records, round(records * WARM_UP_SHARE))
        if (found := self._flink_total(flink)) != expected:
            sys.exit(f"large-state: Flink's {self._name} has a total of {found} instead of {expected}")
        return cpu

    def _flink_total(self, flink: Flink) -> int:
        """The sum of the final counts, or else the number of rows."""
        rows = (row for row in json_rows(flink.output()) if "deleted" not in row)
        if self._name == "count":
            return sum({row["id"]: row["visits"] for row in rows}.values())
        if self._name == "q16":
            return sum({(row["channel"], row["day"]): row["total_bids"] for row in rows}.values())
        return len({(row["auction"], row["bidder"]) if self._name == "q18" else row["text"] for row in rows})


class Comparison:
    def __init__(self, options: argparse.Namespace, folder: Path) -> None:
        self._options = options
        self._folder = folder
        self._budget: int = options.budget_mebibytes * MEBIBYTE

    def _report(self, metric: str, value: float, unit: str, baseline: float | None = None, against: str = "") -> None:
        row = {"job": "large-state", "metric": metric, "value": round(value), "unit": unit,
               "ratio": round(value / baseline, 3) if baseline else None, "against": against if baseline else ""}
        text = "\t".join("" if field is None else str(field) for field in row.values())
        print(json.dumps(row) if self._options.output == "json" else text, flush=True)

    def _job(self, name: str, share: float) -> Job:
        folder = self._folder / "job"
        shutil.rmtree(folder, ignore_errors=True)
        return Job(self._options.bin_dir, folder, name, share * STATE_PER_BUDGET * self._budget)

    def measure_flink(self, name: str, flink: Flink) -> float:
        cpu = self._job(name, self._options.flink_share).run_flink(flink)
        self._report(f"{name}.flink.cpu", cpu, "ns")
        return cpu

    def measure_weir(self, name: str, flink_cpu: float | None) -> None:
        job = self._job(name, 1 / FIRST_PART if name.startswith("q") else 1)
        first = round(job.total * FIRST_PART)
        job.generate(0, first)
        bounded = job.run("bounded", self._budget)
        job.remove_state("bounded")
        restore = job.run("bounded", self._budget)
        expected = job.generate(first, job.total)
        resumed = job.run("bounded", self._budget)
        unbounded = job.run("unbounded", 4 * STATE_PER_BUDGET * self._budget)
        digests = {job.digest("bounded"), job.digest("unbounded")}
        if len(digests | {expected} - {""}) != 1:
            sys.exit(f"large-state: the results of {name} differ: {digests}, expected {expected or 'equal ones'}")
        self._report(f"{name}.cpu", bounded.cpu_seconds * 1e9 / job.records(first), "ns", flink_cpu,
                     f"Flink {FLINK_VERSION}")
        self._report(f"{name}.unbounded.cpu", unbounded.cpu_seconds * 1e9 / job.records(job.total), "ns")
        self._report(f"{name}.unbounded.peak_rss", unbounded.peak_mebibytes, "MiB")
        for metric, peak in (("peak_rss", max(bounded.peak_mebibytes, resumed.peak_mebibytes)),
                             ("restore.peak_rss", restore.peak_mebibytes)):
            self._report(f"{name}.{metric}", peak, "MiB", self._options.budget_mebibytes, "the budget")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench large-state", description=__doc__)
    parser.add_argument("workloads", nargs="*", metavar="WORKLOAD", help=f"{', '.join(WORKLOADS)} (default: all)")
    parser.add_argument("--budget-mebibytes", type=int, default=256, metavar="N", help="default: %(default)s")
    parser.add_argument("--flink-share", type=float, default=1, metavar="SHARE",
                        help="give Flink only this share of the keys and records, which favors it; 0 skips it")
    parser.add_argument("--bin-dir", type=Path, default=HERE.parents[1] / "build/bin", metavar="DIR")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if unknown := set(options.workloads) - set(WORKLOADS):
        parser.error(f"unknown workload {min(unknown)}; choose from {', '.join(WORKLOADS)}")
    return options


def main() -> None:
    options = parse_options()
    gc.disable()  # it would scan millions of rows that have no cycles
    names = options.workloads or list(WORKLOADS)
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as path:
        comparison = Comparison(options, Path(path))
        flink_cpu = {}
        with contextlib.ExitStack() as stack:
            if options.flink_share > 0:
                flink = stack.enter_context(running_flink(Path(path), [
                    "state.backend.type=rocksdb", "execution.checkpointing.incremental=true", f"io.tmp.dirs={path}",
                    f"state.backend.rocksdb.memory.fixed-per-tm={options.budget_mebibytes}m",
                    "state.backend.rocksdb.memory.managed=false", "state.backend.rocksdb.use-bloom-filter=true"]))
                flink_cpu = {name: comparison.measure_flink(name, flink) for name in names}
        for name in names:
            comparison.measure_weir(name, flink_cpu.get(name))


if __name__ == "__main__":
    main()
