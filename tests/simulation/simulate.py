"""Runs whole deployments in virtual time, and prints one line for each seed, with a hash of its trace."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import errno
import json
import os
import queue
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from plan import INSTANCES, INSTANCES_MAX, NODES, Plan, generate, with_instances
from report import Failure, Report

HERE = Path(__file__).resolve().parent
BIN = Path(os.environ.get("WEIR_BIN_DIR") or HERE.parents[1] / "build/bin").resolve()
UNSUPPORTED = 77
SCHEDULES_PER_REDUCTION = 2


class Unsupported(Exception):
    pass


@dataclasses.dataclass
class Outcome:
    plan: Plan
    report: Report

    def line(self) -> str:
        kinds = dict.fromkeys(f"{one.kind} ({one.subject})" for one in self.report.failures)
        verdict = "FAILED: " + ", ".join(kinds) if kinds else "ok"
        return (
            f"seed {self.plan.seed:<5} trace {self.report.trace} {self.report.switches:>8} switches  "
            f"{self.plan.log:<9} {'+'.join(self.plan.workloads):<17} {verdict}"
        )

    def details(self) -> str:
        return "".join(f"  {one.kind} ({one.subject}): {one.text.strip()}\n" for one in self.report.failures)


@contextlib.contextmanager
def folder_of(seed: int) -> Iterator[str]:
    """The same path in every run, because programs hash it. So runs with one seed take turns."""
    in_memory = os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free > 4 << 30
    folder = f"{'/dev/shm' if in_memory else tempfile.gettempdir()}/weir-simulation-{os.getuid()}-{seed}"
    with socket.socket(socket.AF_UNIX) as lock:  # an abstract name is released with its process
        while True:
            try:
                lock.bind(f"\0{os.path.basename(folder)}")
                break
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                time.sleep(0.1)
        shutil.rmtree(folder, ignore_errors=True)
        os.mkdir(folder, 0o700)
        try:
            yield folder
        finally:
            shutil.rmtree(folder)


def simulate(plan: Plan, core: int | None = None) -> Outcome:
    """The environment is fixed, because it moves addresses."""
    with folder_of(plan.seed) as folder:
        Path(folder, "plan.json").write_text(plan.to_json(), encoding="utf-8")
        variables = {
            "WEIR_BIN_DIR": str(BIN),
            "WEIR_TEST_DATA": "",
            "PYTHONHASHSEED": "0",
            "TMPDIR": folder,
            "PYTHONPATH": str(HERE.parent / "apps"),
            "LC_ALL": "C.UTF-8",
        }
        pinned = [] if core is None else ["taskset", "-c", str(core)]
        done = subprocess.run(
            [*pinned, BIN / "virtual_time", str(plan.seed), sys.executable, "-B", "-S", HERE / "run.py"],
            cwd=folder,
            env=variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode == UNSUPPORTED:
            raise Unsupported(done.stderr.strip())
        if done.returncode != 0:
            logs = "".join(path.read_text(errors="replace")[-3000:] for path in sorted(Path(folder).glob("*.log")))
            return Outcome(plan, Report([Failure("run", "simulator", done.stderr)], log=logs))
        fields = json.loads(Path(folder, "report.json").read_text(encoding="utf-8"))
    return Outcome(plan, Report(**fields | {"failures": [Failure(**failure) for failure in fields["failures"]]}))


def simulate_all(plans: Iterable[Plan], jobs: int) -> Iterator[Outcome]:
    """In the order of the plans. Each run stays on one core, so each job gets its own."""
    cores: queue.SimpleQueue[int | None] = queue.SimpleQueue()
    allowed = sorted(os.sched_getaffinity(0))
    for job in range(jobs):
        cores.put(allowed[job % len(allowed)] if jobs > 1 else None)

    def on_free_core(plan: Plan) -> Outcome:
        core = cores.get()
        try:
            return simulate(plan, core)
        finally:
            cores.put(core)

    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        yield from pool.map(on_free_core, plans)
    finally:
        pool.shutdown(cancel_futures=True)


def reduce(outcome: Outcome) -> Outcome:
    """Removes workloads, events and settings while some schedule still gives the same failure."""

    def signature(failure: Failure) -> tuple[str, str]:
        return failure.kind, failure.subject.split("-")[0]

    wanted = signature(outcome.report.failures[0])
    kept = 0  # candidates that were tried and are needed
    while kept < len(candidates := list(outcome.plan.simpler())):
        plans = (
            dataclasses.replace(candidates[kept], seed=outcome.plan.seed + step)
            for step in range(SCHEDULES_PER_REDUCTION)
        )
        failing = (
            one for one in map(simulate, plans) if any(signature(failure) == wanted for failure in one.report.failures)
        )
        if simpler := next(failing, None):
            outcome, kept = simpler, max(kept - 1, 0)  # the last two workloads leave the list together
            print(f"  it still fails with {len(outcome.plan.events)} events", file=sys.stderr, flush=True)
        else:
            kept += 1
    return outcome


def seed_range(text: str) -> range:
    first, last = text.split("-", 1) if "-" in text else (text, text)
    if not (first.isdigit() and last.isdigit() and int(first) <= int(last)):
        raise argparse.ArgumentTypeError(f"'{text}' is no range of seeds, such as 7 or 1-100")
    return range(int(first), int(last) + 1)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/simulate",
        description=__doc__,
        epilog="Exits with 1 after a failure. See docs/internals/deployment_simulation.md.",
    )
    parser.add_argument(
        "--seeds", type=seed_range, metavar="FIRST[-LAST]", help="with --scenario, these choose the schedules"
    )
    parser.add_argument("--scenario", type=Path, metavar="FILE", help="run this plan instead of generated ones")
    parser.add_argument("--log", choices=NODES, help="generate the plans for this kind of log")
    parser.add_argument("--workload", choices=INSTANCES, help="skip the seeds whose plans lack this workload")
    parser.add_argument(
        "--instances",
        type=int,
        choices=range(INSTANCES["pipeline"], INSTANCES_MAX["pipeline"] + 1),
        default=INSTANCES["pipeline"],
        help="add events to each plan so that its pipeline has up to this many instances",
    )
    parser.add_argument(
        "--jobs",
        type=int,
        default=len(os.sched_getaffinity(0)),
        metavar="N",
        help="runs at a time (default: one for each core)",
    )
    parser.add_argument(
        "--reduce",
        type=Path,
        metavar="FOLDER",
        help="reduce each failure and write its plan to FOLDER/SEED.json",
    )
    parser.add_argument(
        "--verbose", action="store_true", help="also print each plan and the merged log of its processes"
    )
    arguments = parser.parse_args()
    if not (arguments.seeds or arguments.scenario) or arguments.jobs < 1:
        parser.error("give --seeds or --scenario, and at least one job")
    if not (BIN / "virtual_time").exists():
        parser.error(f"{BIN} has no program virtual_time; build the target `simulation`, or unset WEIR_BIN_DIR")
    try:
        arguments.plan = arguments.scenario and Plan.from_json(arguments.scenario.read_text(encoding="utf-8"))
    except (OSError, ValueError, TypeError) as error:
        parser.error(f"{arguments.scenario} is no plan: {error}; see docs/internals/deployment_simulation.md")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    plans = (
        dataclasses.replace(arguments.plan, seed=seed) if arguments.plan else generate(seed, arguments.log)
        for seed in arguments.seeds or [arguments.plan.seed]
    )
    plans = (plan for plan in plans if arguments.workload in (None, *plan.workloads))
    plans = (with_instances(plan, arguments.instances) for plan in plans)
    failed = 0
    for outcome in simulate_all(plans, arguments.jobs):
        if arguments.verbose:
            print(outcome.plan.to_json(), outcome.report.log, sep="", end="")
        print(outcome.line(), flush=True)
        for omitted in re.findall(r"omitted: .*", outcome.report.log) if arguments.plan else []:
            print(f"  {omitted}")
        if outcome.report.failures or arguments.verbose:
            print(outcome.details(), end="", flush=True)
        if arguments.reduce and outcome.report.failures:
            arguments.reduce.mkdir(parents=True, exist_ok=True)
            path = arguments.reduce / f"{outcome.plan.seed}.json"
            path.write_text(reduce(outcome).plan.to_json(), encoding="utf-8")
            print(f"  reduced to {path}", flush=True)
        failed += bool(outcome.report.failures)
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Unsupported as reason:
        print(f"SKIPPED: {reason}", file=sys.stderr)
        sys.exit(UNSUPPORTED)
    except KeyboardInterrupt:
        sys.exit(130)
