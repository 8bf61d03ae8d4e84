#!/usr/bin/env python3
"""Runs Nexmark's queries in Weir and in Apache Flink on the same JSON events, and checks both against SQLite."""
import argparse
import contextlib
import functools
import gc
import json
import math
import statistics
import sys
import tempfile
from collections.abc import Iterable
from pathlib import Path

from engines import FLINK_VERSION, Flink, Weir, running_flink
from reference import HERE, QUERIES, Reference

# The bid query has two forms in Weir, and one in SQL.
BID_QUERIES = ["counts", "counts-nlohmann"]
TABLES = {"q3": ("person", "auction"), "q8": ("person", "auction"),
          **dict.fromkeys(("q4", "q6", "q9", "q20"), ("auction", "bid"))}
# Persons and auctions are 8% of the events, so the queries without bids get a longer history.
NO_BIDS_FACTOR = 8
WARM_UP_SHARE = 0.3
AGAINST = f"Flink {FLINK_VERSION}"


class Input:
    """Generated events, both as topics and as files. A folder that has them from an earlier run is reused."""

    def __init__(self, weir: Weir, parent: Path, events: int, seed: int, *options: str) -> None:
        self.folder = parent / "".join((f"events-{events}-seed-{seed}", *options))
        if not self.folder.exists():
            unfinished = Path(tempfile.mkdtemp(dir=parent))
            weir.generate(unfinished, "--events", str(events), "--seed", str(seed), *options)
            unfinished.rename(self.folder)

    @functools.cached_property
    def reference(self) -> Reference:
        return Reference(self.folder)

    def records(self, query: str) -> int:
        return sum(self.reference.counts[table] for table in TABLES.get(query, ("bid",)))


class Comparison:
    def __init__(self, options: argparse.Namespace, folder: Path, flink: Flink | None) -> None:
        self._options = options
        self._weir = Weir(options.bin_dir, folder, options.config)
        self._flink = flink
        self._inputs = functools.cache(functools.partial(Input, self._weir, options.keep or folder))
        self._flink_figures: dict[str, tuple[float, float]] = {}
        # For each metric, the value and the ratio of each of Nexmark's queries.
        self._figures: dict[tuple[str, str, str], list[tuple[float, float | None]]] = {}
        self.is_correct = True

    def _input(self, query: str) -> Input:
        if "bid" in TABLES.get(query, ("bid",)):
            return self._inputs(self._options.events, self._options.seed)
        return self._inputs(self._options.events * NO_BIDS_FACTOR, self._options.seed, "--no-bids")

    def _print(self, metric: str, value: float, unit: str, ratio: float | None, against: str) -> None:
        row = {"job": "nexmark", "metric": metric, "value": round(value), "unit": unit,
               "ratio": ratio and round(ratio, 3), "against": against if ratio else ""}
        text = "\t".join("" if field is None else str(field) for field in row.values())
        print(json.dumps(row) if self._options.output == "json" else text, flush=True)

    def _report(self, query: str, metric: str, value: float, unit: str, baseline: float | None = None,
                against: str = AGAINST) -> None:
        if math.isnan(value) or value <= 0:
            print(f"nexmark: {query}.{metric} is too small to measure; raise --events", file=sys.stderr)
            return
        ratio = value / baseline if baseline and baseline > 0 else None
        self._print(f"{query}.{metric}", value, unit, ratio, against)
        if query in QUERIES:
            self._figures.setdefault((metric, unit, against), []).append((value, ratio))

    def _check(self, engine: str, query: str, output: Iterable[bytes]) -> None:
        if difference := self._input(query).reference.difference(query.partition("-")[0], output):
            print(f"nexmark: {engine}'s {query} differs from SQLite: {difference}", file=sys.stderr)
            self.is_correct = False

    def warm_up(self) -> None:
        """Lets the JIT compile the code that all jobs share: sources, JSON, the exchange of records, and state."""
        if self._flink:
            events = self._input("q18")
            for query in ("q18", "q0"):
                self._flink.run(query, events.folder, events.records(query), 0)

    def _measure_flink(self, query: str) -> tuple[float | None, float | None]:
        if not self._flink:
            return None, None
        if query not in self._flink_figures:
            events = self._input(query)
            records = events.records(query)
            cpu, memory = self._flink.run(query, events.folder, records, round(records * WARM_UP_SHARE))
            self._check("Flink", query, self._flink.output())
            self._report(query, "flink.cpu", cpu, "ns")
            self._report(query, "flink.peak_rss", memory, "MiB")
            self._flink_figures[query] = cpu, memory
        return self._flink_figures[query]

    def _measure_weir(self, query: str, threads: int) -> tuple[float, float, float]:
        """CPU nanoseconds per record, records per second and peak memory. A run on no events is the startup cost."""
        events = self._input(query)
        records = events.records(query)
        startup = self._weir.run(query, self._inputs(0, self._options.seed).folder, threads)
        usage = self._weir.run(query, events.folder, threads)
        self._check("Weir", query, self._weir.output())
        return ((usage.cpu_seconds - startup.cpu_seconds) * 1e9 / records,
                records / (usage.wall_seconds - startup.wall_seconds), usage.peak_mebibytes)

    def measure(self, query: str) -> None:
        flink_cpu, flink_memory = self._measure_flink(query.partition("-")[0])
        if self._options.only == "flink":
            return
        cpu, rate, memory = self._measure_weir(query, 1)
        self._report(query, "cpu", cpu, "ns", flink_cpu)
        self._report(query, "peak_rss", memory, "MiB", flink_memory)
        self._report(query, "rate", rate, "records/s")
        if not self._options.one_thread:
            self._report(query, "two_threads.rate", self._measure_weir(query, 2)[1], "records/s", rate, "one thread")

    def summarize(self) -> None:
        for (metric, unit, against), figures in self._figures.items():
            ratios = [ratio for _, ratio in figures if ratio]
            self._print(f"geometric_mean.{metric}", statistics.geometric_mean(value for value, _ in figures), unit,
                        statistics.geometric_mean(ratios) if ratios else None, against)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench nexmark", description=__doc__)
    parser.add_argument("queries", nargs="*", metavar="QUERY", help="q0 to q22, counts, counts-nlohmann (default: all)")
    parser.add_argument("--events", type=int, default=1_000_000, help="number of events (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, help="seed of the generator")
    parser.add_argument("--only", choices=("weir", "flink"), help="run only this side")
    parser.add_argument("--one-thread", action="store_true", help="skip Weir's runs with two stream threads")
    parser.add_argument("--bin-dir", type=Path, default=HERE.parents[1] / "build/bin", metavar="DIR",
                        help="use the programs nexmark and weir in this folder instead of building them")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep the generated input here, and reuse it")
    parser.add_argument("--config", action="append", default=[], metavar="K=V", help="setting for Weir")
    parser.add_argument("--flink-config", action="append", default=[], metavar="K=V", help="setting for Flink")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if unknown := set(options.queries) - {*QUERIES, *BID_QUERIES}:
        parser.error(f"unknown query {min(unknown)}; choose from q0 to q22, counts and counts-nlohmann")
    if not 1000 <= options.events <= 10_000_000:
        parser.error("--events must be between 1000 and 10000000")
    if options.keep:
        options.keep = options.keep.resolve()
        options.keep.mkdir(parents=True, exist_ok=True)
    return options


def main() -> None:
    options = parse_options()
    gc.disable()  # it would scan millions of rows that have no cycles
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-bench-")))
        flink = None if options.only == "weir" else stack.enter_context(running_flink(folder, options.flink_config))
        comparison = Comparison(options, folder, flink)
        comparison.warm_up()
        for query in options.queries or [*QUERIES, *BID_QUERIES]:
            comparison.measure(query)
        comparison.summarize()
    if not comparison.is_correct:
        sys.exit("nexmark: some results are wrong, so the figures are not valid")


if __name__ == "__main__":
    main()
