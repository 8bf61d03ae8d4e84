"""Measures what the console costs a pipeline, and how fast its screens load.

`cpu` runs a Nexmark query over JSON bids to its end, in alternating rounds: with an open console, without one, and
optionally with an older build. An open console is polled as two browser tabs do, the topology and the overview.
`screens` starts word_count on topics with 10,000 partitions in all, and times the requests of each screen: in the
running program, and then in `weir console` on the stopped directory.
"""
import argparse
import contextlib
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
SCAN_PARTITIONS_MAX = 1000
START_SECONDS_MAX = 900
STATUS_CACHE_SECONDS = 5  # a screen is timed after the console's caches have expired
SCREENS = {
    "overview": ["overview", "apps"],
    "topics": ["topics"],
    "topic": ["topics/lines"],
    "groups": ["groups"],
    "group": ["groups/word-count"],
    "nodes": ["cluster"],
    "topology": ["apps", "apps/word-count/topology", "apps/word-count/time"],
    "time": ["apps", "apps/word-count/time"],
    "state": ["apps", "apps/word-count/stores", "apps/word-count/stores/counts"],
    "sessions": ["apps", "apps/word-count/sessions"],
    "dead-letters": ["dead-letters"],
}


class Console:
    """The console of a process that writes its messages to a file."""

    def __init__(self, process: subprocess.Popen[bytes], messages: Path) -> None:
        deadline = time.monotonic() + START_SECONDS_MAX
        while not (found := re.search(r"console on (\S+)/#token=(\S+)\n", messages.read_text("utf-8"))):
            if has_ended(process) or time.monotonic() > deadline:
                sys.exit(f"console: the program has not started its console:\n{messages.read_text('utf-8')}")
            time.sleep(0.01)
        self.url, self.token = found.groups()
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def get(self, path: str) -> Any:
        request = urllib.request.Request(f"{self.url}/api/v1/{path}", headers={"Authorization": f"Bearer {self.token}"})
        with self.opener.open(request, timeout=120) as response:
            return json.load(response)


def has_ended(process: subprocess.Popen[bytes]) -> bool:
    """Unlike poll(), this leaves the process's resource usage to be collected."""
    return os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None


def report(output: str, metric: str, value: float, unit: str, against: tuple[str, float] | None = None) -> None:
    row = {"job": "console", "metric": metric, "value": round(value, 3), "unit": unit,
           "ratio": round(value / against[1], 4) if against else None, "against": against[0] if against else ""}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


def poll_as_a_browser(console: Console, application: str, done: threading.Event, answers: list[str]) -> None:
    periods = {f"apps/{application}/topology": 2, f"apps/{application}/time": 5, "apps": 5, "overview": 2}
    second = 0
    while True:
        for path in (path for path, period in periods.items() if second % period == 0):
            with contextlib.suppress(OSError):  # the program may just have ended
                console.get(path)
                answers.append(path)
        second += 1
        if done.wait(1):
            return


def cpu_seconds(programs: str, folder: Path, query: str, is_open: bool) -> float:
    """Runs the query on a fresh copy of the input."""
    data, messages = folder / "run", folder / "messages"
    shutil.rmtree(data, ignore_errors=True)
    shutil.copytree(folder / "input", data)
    command = [f"{programs}/nexmark", query, "--data", str(data), "--until-end", *(["--console", "0"] * is_open)]
    done, answers = threading.Event(), list[str]()
    with messages.open("wb") as file, subprocess.Popen(command, stdout=file, stderr=file) as process:
        if is_open:
            arguments = (Console(process, messages), f"nexmark-{query}", done, answers)
            threading.Thread(target=poll_as_a_browser, args=arguments, daemon=True).start()
        _, status, usage = os.wait4(process.pid, 0)
        done.set()
    if status != 0 or (is_open and len(set(answers)) < 4):
        sys.exit(f"console: the run failed, or ended before the console answered:\n{messages.read_text('utf-8')}")
    return usage.ru_utime + usage.ru_stime


def measure_cpu(options: argparse.Namespace, folder: Path) -> None:
    subprocess.run([f"{options.baseline or options.programs}/nexmark", "generate", "--data", str(folder / "input"),
                    "--events", str(options.events), "--quiet"], check=True, stdout=subprocess.DEVNULL)
    variants = {"closed": (options.programs, False), "open": (options.programs, True)}
    if options.baseline:
        variants = {"baseline": (options.baseline, False), **variants}
    for query in options.queries.split(","):
        runs: dict[str, list[float]] = {name: [] for name in variants}
        for number in range(options.rounds):
            for name in list(variants)[::-1 if number % 2 else 1]:
                runs[name].append(cpu_seconds(variants[name][0], folder, query, variants[name][1]))
        first = next(iter(runs))
        for name, seconds in runs.items():
            against = None if name == first else (first, statistics.median(runs[first]))
            report(options.output, f"{query}.{name}.cpu", statistics.median(seconds), "s", against)
            report(options.output, f"{query}.{name}.cpu_min", min(seconds), "s",
                   None if name == first else (first, min(runs[first])))


@contextlib.contextmanager
def console_of(command: list[str], messages: Path) -> Iterator[Console]:
    with messages.open("wb") as file, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file,
                                                       stderr=file) as process:
        try:
            yield Console(process, messages)
        finally:
            process.send_signal(signal.SIGINT)


def time_screens(console: Console, case: str, options: argparse.Namespace) -> None:
    """Reports the median time of each screen's requests, sent one after the other."""
    scanned = ",".join(map(str, range(min(options.partitions // 4, SCAN_PARTITIONS_MAX))))
    for screen, paths in (SCREENS | {"records": [f"topics/lines/records?partition={scanned}"]}).items():
        times = []
        for _ in range(options.loads):
            time.sleep(STATUS_CACHE_SECONDS if paths[0] in ("overview", "apps") else 0)
            start = time.perf_counter()
            for path in paths:
                console.get(path)
            times.append(1000 * (time.perf_counter() - start))
        report(options.output, f"{case}.{screen}", statistics.median(times), "ms")


def measure_screens(options: argparse.Namespace, folder: Path) -> None:
    data, text, messages = str(folder / "screens"), folder / "text", folder / "messages"
    text.write_text("".join(f"word{number} word{number // 2}\n" for number in range(10 * options.partitions)), "utf-8")
    # The input, the repartition topic, the changelog and the output have a quarter of the partitions each.
    program = [f"{options.programs}/word_count", str(text), "--data", data, "--partitions",
               str(options.partitions // 4), "--config", "weir.store.mode=memory", "--console", "0"]
    with console_of(program, messages) as console:
        deadline = time.monotonic() + START_SECONDS_MAX
        while not any(app["state"] == "RUNNING" and app["lag"] == "0" for app in console.get("apps")["applications"]):
            if time.monotonic() > deadline:
                sys.exit("console: word_count has not caught up")
            time.sleep(1)
        time_screens(console, "running", options)
    with console_of([f"{options.programs}/weir", "console", "--data", data, "--listen", "0"], messages) as console:
        time_screens(console, "stopped", options)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench console", description=__doc__)
    parser.add_argument("--only", choices=("cpu", "screens"), help="run only this measurement")
    parser.add_argument("--events", type=int, default=10_000_000, help="Nexmark events")
    parser.add_argument("--queries", default="counts,q1", help="comma-separated Nexmark queries")
    parser.add_argument("--rounds", type=int, default=5, help="alternating runs, of which the median is reported")
    parser.add_argument("--partitions", type=int, default=10_000, help="partitions in the log, for the screens")
    parser.add_argument("--loads", type=int, default=3, help="how often each screen is timed")
    parser.add_argument("--programs", default=str(ROOT / "build/bin"), help="the folder of the programs")
    parser.add_argument("--baseline", help="the folder of the programs of another build")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if min(options.events, options.rounds, options.loads, options.partitions // 4) < 1:
        parser.error("--events, --rounds and --loads must be positive, and --partitions at least 4")
    return options


def main() -> None:
    options = parse_options()
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
        if options.only != "screens":
            measure_cpu(options, Path(folder))
        if options.only != "cpu":
            measure_screens(options, Path(folder))


if __name__ == "__main__":
    main()
