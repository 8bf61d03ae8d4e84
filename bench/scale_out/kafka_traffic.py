"""Counts the requests and bytes that the pipeline of `scripts/bench scale-out` causes on a Kafka broker at a low rate.

The case `backlog` measures the CPU time of two instances instead, which get many orders at once. Every result is
checked.
"""
import argparse
import collections
import contextlib
import json
import random
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from coordination import is_balanced
from fleet import Fleet, weir_command
from orders import WINDOW_MS, Failed, Log, price_of
from scale_out import HERE, Run, add_slow_listener, kafka, side_by_side

PARTITIONS = 48
ROWS = 5000
RATE = 50
APIS = {0: "Produce", 1: "Fetch", 2: "ListOffsets", 3: "Metadata", 9: "OffsetFetch", 12: "Heartbeat",
        21: "DeleteRecords", 24: "AddPartitionsToTxn", 25: "AddOffsetsToTxn", 26: "EndTxn", 28: "TxnOffsetCommit"}
Figures = dict[str, tuple[float, str]]


def cpu_ms(fleet: Fleet) -> float:
    return 1000 * float(sum(side_by_side.cpu_seconds(instance.process.pid) for instance in fleet.running))


def spread(fleet: Fleet, instances: int) -> None:
    fleet.add(instances - len(fleet.running))
    fleet.wait_until("an even spread of the tasks", lambda: is_balanced(fleet, PARTITIONS // instances))


def measure_traffic(instances: int, bin_dir: Path, folder: Path, options: argparse.Namespace) -> Figures:
    with contextlib.ExitStack() as stack:
        broker = side_by_side.cluster.Cluster(folder)
        link = add_slow_listener(stack, broker)
        stack.enter_context(broker)
        log = Log(options.bin_dir, broker.bootstrap)
        log.prepare(PARTITIONS, ROWS)
        run = Run(stack, log, weir_command(bin_dir, f"127.0.0.1:{link.port}"), folder)
        spread(run.fleet, instances)
        run.feed(ROWS, RATE)
        with link.lock:
            link.requests.clear()
            link.bytes = 0
        began, cpu = time.monotonic(), cpu_ms(run.fleet)
        time.sleep(options.seconds)
        with link.lock:
            seconds = time.monotonic() - began
            figures = {"requests": (link.requests.total() / seconds, "requests/s"),
                       "bytes": (link.bytes / seconds / 1000, "kB/s")}
            for key, name in APIS.items():
                figures[f"requests.{name}"] = (link.requests[key] / seconds, "requests/s")
        figures["cpu"] = ((cpu_ms(run.fleet) - cpu) / seconds, "ms/s")
        waits = sorted(read - sent for sent, read in run.model.waits if sent > began)
        figures["median_latency"] = (1000 * waits[len(waits) // 2], "ms")
        run.finish()
        return figures


def measure_backlog(bin_dir: Path, folder: Path, options: argparse.Namespace) -> Figures:
    rng, now = random.Random(1), int(time.time() * 1000)
    orders = [(rng.randrange(ROWS), rng.randint(1, 9)) for _ in range(options.orders)]
    lines = "".join(json.dumps({"key": f"card{customer}", "value": f"customer{customer} {quantity}",
                                "timestamp": now + 2 * WINDOW_MS}) + "\n" for customer, quantity in orders)
    expected: collections.Counter[str] = collections.Counter()
    for customer, quantity in orders:
        expected[f"customer{customer}"] += quantity * price_of(customer)
    with contextlib.ExitStack() as stack:
        broker = stack.enter_context(side_by_side.cluster.Cluster(folder))
        log = Log(options.bin_dir, broker.bootstrap)
        log.prepare(PARTITIONS, ROWS)
        fleet = Fleet(weir_command(bin_dir, broker.bootstrap), folder, kafka.free_ports(2), lambda: None)
        stack.callback(fleet.kill_all)
        spread(fleet, 2)
        consumer = subprocess.Popen([*log.tool, *log.consume, "--follow"], stdout=subprocess.PIPE, text=True)
        stack.callback(consumer.kill)
        before = cpu_ms(fleet)
        log.run("produce", "orders", "--input-format", "json", stdin=lines)
        missing = expected.total()
        for line in consumer.stdout or ():
            increase = int(line.rpartition(" ")[2])
            expected[line.partition("@")[0]] -= increase
            if (missing := missing - increase) <= 0:
                break
        if any(expected.values()):
            raise Failed("the increases of a customer do not add up to the cost of its orders")
        return {"cpu": (cpu_ms(fleet) - before, "ms")}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench kafka-traffic", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", default=["1", "6", "backlog"], metavar="CASE",
                        help=f"a number of instances that divides {PARTITIONS}, or backlog (default: 1 6 backlog)")
    parser.add_argument("--seconds", type=float, default=15, help="for which the traffic is counted (15)")
    parser.add_argument("--orders", type=int, default=1_000_000, help="of the backlog (1000000)")
    parser.add_argument("--bin-dir", type=Path, default=HERE.parents[1] / "build" / "bin",
                        help="the folder of weir and scale_out_bench")
    parser.add_argument("--baseline-dir", type=Path, help="the folder of another build's scale_out_bench")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if unknown := set(options.cases) - {"1", "2", "3", "4", "6", "8", "backlog"}:
        parser.error(f"there is no case {min(unknown)}; use 1, 2, 3, 4, 6, 8 or backlog")
    return options


def measure_case(case: str, bin_dir: Path, options: argparse.Namespace) -> Figures:
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
        if case == "backlog":
            return measure_backlog(bin_dir.resolve(), Path(folder), options)
        return measure_traffic(int(case), bin_dir.resolve(), Path(folder), options)


def main() -> None:
    options = parse_options()
    if reason := kafka.missing():
        sys.exit(f"kafka-traffic: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the other processes end too
    try:
        for case in options.cases:
            baseline = measure_case(case, options.baseline_dir, options) if options.baseline_dir else {}
            for name, figure in measure_case(case, options.bin_dir, options).items():
                side_by_side.print_row(options.output, "kafka-traffic", f"{case}.{name}", figure,
                                       baseline.get(name, (None,))[0], "the baseline")
    except (Failed, subprocess.TimeoutExpired) as failure:
        sys.exit(f"kafka-traffic: {failure}")


if __name__ == "__main__":
    main()
