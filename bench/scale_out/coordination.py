"""Counts the requests and bytes of one instance in a small and in a large deployment, in virtual time.

Each instance runs the pipeline of `scripts/bench scale-out` on `weir serve`, with the same number of partitions and the
same input rate. Every result is checked.
"""
import argparse
import collections
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from fleet import Fleet, get, weir_command
from orders import Failed, Feeder, Log, Model

HERE = Path(__file__).resolve().parent
INSIDE = "--inside"  # the first argument of the process in virtual time
PORT, HTTP_PORT = 9092, 9100  # of the virtual network; the instances' pages follow
ROWS_PER_INSTANCE = 500
SETTLE_SECONDS = 5
REAL_SECONDS_MAX = 3600
ASSIGNMENT = "assignment_topic"
KINDS = {"data": ("Produce", "Fetch"),
         "commits": ("InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn",
                     "OffsetCommit")}
API_SAMPLE = re.compile(r'^weir_broker_(requests|request_bytes|response_bytes)_total\{api="(\w+)"\} (\S+)', re.M)
TOPIC_SAMPLE = re.compile(r'^weir_partition_bytes_(in|out)_total\{.*topic="[^"]*-weir-assignment".*\} (\S+)', re.M)
Figures = dict[str, float]  # by names such as coordination.Heartbeat.bytes


def counters(metrics: str) -> Figures:
    """The batches of the assignment topic count as coordination. The requests that carry them cannot be told apart."""
    counts: Figures = collections.defaultdict(float)
    for quantity, api, value in API_SAMPLE.findall(metrics):
        kind = next((kind for kind, apis in KINDS.items() if api in apis), "coordination")
        counts[f"{kind}.{api}.{'requests' if quantity == 'requests' else 'bytes'}"] += float(value)
    for direction, value in TOPIC_SAMPLE.findall(metrics):
        counts[f"data.{'Produce' if direction == 'in' else 'Fetch'}.bytes"] -= float(value)
        counts[f"coordination.{ASSIGNMENT}.bytes"] += float(value)
    for name, value in list(counts.items()):
        kind, _, quantity = name.split(".")
        counts[f"{kind}.{quantity}"] += value
    return counts


def read_counters() -> Figures:
    if (metrics := get(HTTP_PORT, "/metrics")) is None:
        raise Failed("weir serve does not answer at /metrics")
    return counters(metrics)


def is_balanced(fleet: Fleet, partitions: int) -> bool:
    """Whether each instance runs its share of each of the three stages."""
    for instance in fleet.running:
        tasks = json.loads(get(instance.port, "/snapshot") or "{}").get("tasks", [])
        if list(collections.Counter(task.get("subTopology", 0) for task in tasks).values()) != [partitions] * 3:
            return False
    return True


def deploy(instances: int, options: argparse.Namespace) -> Figures:
    """Needs virtual time, whose supervisor ends the processes."""
    servers, rows, model = f"127.0.0.1:{PORT}", ROWS_PER_INSTANCE * instances, Model()
    with open("server.log", "wb") as output:
        subprocess.Popen([options.bin_dir / "weir", "serve", "--data", "data", "--listen", servers, "--http",
                          str(HTTP_PORT)], stdout=output, stderr=output)
    ports = [HTTP_PORT + 1 + number for number in range(instances)]
    fleet = Fleet(weir_command(options.bin_dir, servers), Path.cwd(), ports, lambda: None)
    fleet.wait_until("the server", lambda: get(HTTP_PORT, "/health") is not None)
    log = Log(options.bin_dir, servers)
    log.prepare(options.partitions * instances, rows)
    fleet.add(instances)
    fleet.wait_until("an even assignment", lambda: is_balanced(fleet, options.partitions))
    feeder = Feeder(log, model, rows, options.rate * instances)
    time.sleep(SETTLE_SECONDS)
    before, began = read_counters(), time.monotonic()
    time.sleep(options.seconds)
    after, seconds = read_counters(), time.monotonic() - began
    feeder.finish()
    time.sleep(SETTLE_SECONDS)  # an application that needs longer was not in a steady state
    model.check_complete(log.run(*log.consume).splitlines())
    return {name: (count - before[name]) / seconds / instances for name, count in after.items() if count > before[name]}


def measure(instances: int, options: argparse.Namespace) -> Figures:
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as temporary:
        folder = Path(options.keep, str(instances)) if options.keep else Path(temporary)
        folder.mkdir(parents=True, exist_ok=True)
        arguments = [f"--{name.replace('_', '-')}={getattr(options, name)}"
                     for name in ("partitions", "rate", "seconds", "bin_dir")]
        done = subprocess.run([options.bin_dir / "virtual_time", str(options.seed), sys.executable, "-B", "-S",
                               HERE / "coordination.py", f"{INSIDE}={instances}", *arguments],
                              cwd=folder, env={"PYTHONHASHSEED": "0", "LC_ALL": "C.UTF-8", "TMPDIR": temporary},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, timeout=REAL_SECONDS_MAX, check=False)
    if done.returncode != 0:
        raise Failed(f"the run with {instances} instances failed; see the error above")
    figures: Figures = json.loads(done.stdout)
    return figures


def compare(options: argparse.Namespace) -> None:
    def report(metric: str, value: float, baseline: float, against: str) -> None:
        row = {"job": "coordination", "metric": metric, "value": round(value, 2),
               "unit": "bytes/s" if ".bytes" in metric else "requests/s",
               "ratio": round(value / baseline, 3) if baseline else None, "against": against if baseline else ""}
        text = "\t".join("" if field is None else str(field) for field in row.values())
        print(json.dumps(row) if options.output == "json" else text, flush=True)

    few, many = options.instances
    small, large = measure(few, options), measure(many, options)
    for name in sorted(small.keys() | large.keys()):
        report(f"{few}.{name}", small.get(name, 0), 0, "")
        report(f"{many}.{name}", large.get(name, 0), small.get(name, 0), f"{few} instances")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench coordination", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--instances", type=int, nargs=2, default=[2, 16], metavar=("FEW", "MANY"),
                        help="of the two deployments (default: 2 16)")
    parser.add_argument("--partitions", type=int, default=8, help="of each topic, for each instance (8)")
    parser.add_argument("--rate", type=float, default=10, help="orders per second, for each instance (10)")
    parser.add_argument("--seconds", type=float, default=30, help="of the measurement (30, which is one purge)")
    parser.add_argument("--seed", type=int, default=1, help="chooses the schedule and the network's latency")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="leave the logs and the data in this new folder")
    parser.add_argument("--bin-dir", type=lambda text: Path(text).resolve(), default=HERE.parents[1] / "build" / "bin",
                        help="the folder of weir, virtual_time and scale_out_bench")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    parser.add_argument(INSIDE, type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if min(*options.instances, options.partitions, options.rate, options.seconds) < 1:
        parser.error("--instances, --partitions, --rate and --seconds must be at least 1")
    if options.instances[0] >= options.instances[1]:
        parser.error("the second deployment must have more instances than the first")
    if options.keep and options.keep.exists():
        parser.error(f"{options.keep} exists; give --keep a new folder")
    for program in ("weir", "virtual_time", "scale_out_bench"):
        if not (options.bin_dir / program).exists():
            parser.error(f"{options.bin_dir} has no program {program}; build that target")
    return options


def main() -> None:
    options = parse_options()
    try:
        if options.inside:
            print(json.dumps(deploy(options.inside, options)), flush=True)
            os._exit(0)
        compare(options)
    except (Failed, subprocess.TimeoutExpired) as failure:
        sys.exit(f"coordination: {failure}")


if __name__ == "__main__":
    main()
