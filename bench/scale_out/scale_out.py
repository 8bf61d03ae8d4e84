"""Scales a pipeline of three stages on a Kafka broker, in Weir and in Kafka Streams, and compares their pauses.

It goes from one instance to four, replaces each by one with an empty state directory, and goes back to two. Every
result is checked.
"""
import argparse
import contextlib
import importlib
import math
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from fleet import Command, Fleet, weir_command
from orders import ROW_BYTES, Failed, Feeder, Log, Model
from slow_link import SlowLink

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "kafka_streams"))
side_by_side = importlib.import_module("side_by_side")
kafka = side_by_side.kafka

INSTANCES = 4
CALM_SECONDS = 5  # at the end of each phase
OUTAGE_SECONDS = 15  # longer than a session of Weir
Figures = dict[str, float]  # in milliseconds


class Run:
    """One system on its own broker, under a steady load."""

    def __init__(self, stack: contextlib.ExitStack, log: Log, command: Command, folder: Path) -> None:
        self.stack, self.log, self.model = stack, log, Model()
        self.command = command
        self.figures: Figures = {}
        self.failure: Failed | None = None
        self.feeder: Feeder | None = None
        self.fleet = Fleet(command, folder, kafka.free_ports(2 * INSTANCES), self.check)
        stack.callback(self.fleet.kill_all)
        self.consumer = subprocess.Popen([*log.tool, *log.consume, "--follow"], stdout=subprocess.PIPE, text=True)
        stack.callback(self.consumer.kill)
        threading.Thread(target=self.read_results, daemon=True).start()

    def read_results(self) -> None:
        assert self.consumer.stdout
        try:
            self.model.accept_lines(self.consumer.stdout)
            self.failure = Failed("weir consume has ended; see its error above")
        except Failed as failure:
            self.failure = failure

    def check(self) -> None:
        if self.failure:
            raise self.failure
        if self.feeder and self.feeder.process.poll():
            raise Failed("weir produce has ended; see its error above")

    def feed(self, rows: int, rate: float) -> None:
        self.feeder = Feeder(self.log, self.model, rows, rate)
        self.stack.callback(self.feeder.process.kill)
        self.settle()

    def await_results(self, moment: float) -> None:
        self.fleet.wait_until("the results of earlier orders", lambda: self.model.has_results_until(moment))

    def settle(self) -> float:
        """Returns a time before which all orders have their results, and by which the backlog was gone."""
        self.fleet.await_ready()
        self.await_results(time.monotonic())
        time.sleep(CALM_SECONDS)
        ended = time.monotonic()
        self.await_results(ended)
        return ended

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[None]:
        print(f"scale-out: {self.fleet.folder.name}: {name}", file=sys.stderr, flush=True)
        began = time.monotonic()
        yield
        changed, ended = time.monotonic(), self.settle()
        self.figures[f"{name}.pause"] = 1000 * self.model.longest_pause(began, time.monotonic())
        self.figures[f"{name}.wait"] = 1000 * self.model.longest_wait(began, ended)
        if name not in ("steady", "kill"):
            self.figures[f"{name}.duration"] = 1000 * (changed - began)

    def deploy(self) -> None:
        with self.phase("steady"):
            time.sleep(CALM_SECONDS)
        with self.phase("scale_out"):
            self.fleet.add(INSTANCES - 1)
        self.fleet.command, self.fleet.probe = self.command, "/ready"
        with self.phase("rolling"):
            for _ in range(INSTANCES):
                self.fleet.add(1)
                self.fleet.remove_oldest(1)
        with self.phase("scale_in"):
            self.fleet.remove_oldest(INSTANCES - 2)

    def suffer_faults(self, broker: Any) -> None:
        with self.phase("broker_restart"):
            broker.kill(0, signal.SIGTERM)
            time.sleep(OUTAGE_SECONDS)
            broker.start()
        with self.phase("kill"):
            self.fleet.remove_oldest(1, signal.SIGKILL)

    def finish(self) -> None:
        """The output is read again once nothing runs, so that a late repetition is found too."""
        assert self.feeder
        self.feeder.finish()
        self.await_results(math.inf)
        self.fleet.remove_oldest(len(self.fleet.running))
        self.model.check_complete(self.log.run(*self.log.consume).splitlines())


def add_slow_listener(stack: contextlib.ExitStack, broker: Any) -> SlowLink:
    """Small responses keep a slow fetch within the clients' timeouts."""
    (port,) = kafka.free_ports(1)
    link = stack.enter_context(contextlib.closing(SlowLink(port)))
    path = broker.folders[0] / "server.properties"
    settings = dict(line.split("=", 1) for line in path.read_text().splitlines())
    settings["listeners"] += f",SLOW://127.0.0.1:{port}"
    settings["advertised.listeners"] += f",SLOW://127.0.0.1:{link.port}"
    settings["listener.security.protocol.map"] += ",SLOW:PLAINTEXT"
    settings["fetch.max.bytes"] = str(128 * 1024)
    path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    return link


def measure(command_for: Callable[[str], Command], folder: Path, options: argparse.Namespace) -> Figures:
    with contextlib.ExitStack() as stack:
        broker = side_by_side.cluster.Cluster(folder)
        link = add_slow_listener(stack, broker) if options.slow_restore else None
        stack.enter_context(broker)
        log = Log(options.bin_dir, broker.bootstrap)
        log.prepare(options.partitions, options.rows)
        run = Run(stack, log, command_for(f"127.0.0.1:{link.port}" if link else broker.bootstrap), folder)
        if options.upgrade_from and folder.name == "weir":
            run.fleet.command, run.fleet.probe = weir_command(options.upgrade_from, broker.bootstrap), "/health"
        run.fleet.add(1)
        run.feed(options.rows, options.rate)
        if link:
            link.seconds_per_byte = options.slow_restore / (options.rows * ROW_BYTES / INSTANCES)
        run.deploy()
        if options.faults and folder.name == "weir":
            if link:
                link.seconds_per_byte = 0
            run.suffer_faults(broker)
        run.finish()
        return run.figures


def measure_kafka_streams(folder: Path, options: argparse.Namespace) -> Figures:
    side_by_side.compile_java(str(folder), HERE / "ScaleOut.java")
    java, *arguments = side_by_side.java(str(folder), "ScaleOut")

    def command_for(servers: str) -> Command:
        # The optimizing compilers of five JVMs would take the cores from the stream threads.
        return lambda port, state: [java, "-XX:TieredStopAtLevel=1", *arguments, str(port), servers, "scale-out",
                                    f"state.dir={state}", "processing.guarantee=exactly_once_v2"]

    return measure(command_for, folder / "kafka-streams", options)


def compare(folder: Path, options: argparse.Namespace) -> None:
    def report(metric: str, value: float, baseline: float | None, against: str = side_by_side.AGAINST) -> None:
        side_by_side.print_row(options.output, "scale-out", metric, (value, "ms"), baseline, against)

    baseline = {} if options.only == "weir" else measure_kafka_streams(folder, options)
    for name, value in baseline.items():
        report(name.replace(".", ".kafka_streams."), value, None)
    if options.only == "kafka-streams":
        return
    figures = measure(lambda servers: weir_command(options.bin_dir, servers), folder / "weir", options)
    for name, value in figures.items():
        if name == "broker_restart.pause":
            report(name, value, figures["broker_restart.duration"], "the outage")
        else:
            report(name, value, baseline.get(name))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench scale-out", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("weir", "kafka-streams"), help="run only this system")
    parser.add_argument("--partitions", type=int, default=48, help="of each topic (default: 48)")
    parser.add_argument("--rows", type=int, default=50_000, help=f"of the table, {ROW_BYTES} bytes each (50000)")
    parser.add_argument("--rate", type=float, default=20, help="orders per second (20)")
    parser.add_argument("--faults", action="store_true", help="for Weir, add a restart of the broker and a kill -9")
    parser.add_argument("--slow-restore", type=float, nargs="?", const=60, default=0, metavar="SECONDS",
                        help="make a quarter of the table take this long to restore (60 if no time is given)")
    parser.add_argument("--upgrade-from", type=Path, metavar="DIR",
                        help="start with the scale_out_bench of this folder, which the rolling deployment replaces")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="leave the logs and the data in this new folder")
    parser.add_argument("--bin-dir", type=Path, default=HERE.parents[1] / "build" / "bin",
                        help="the folder of weir and scale_out_bench")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.partitions < INSTANCES + 1 or min(options.rows, options.rate) < 1 or options.slow_restore < 0:
        parser.error(f"--partitions must be at least {INSTANCES + 1}, --rows and --rate at least 1, "
                     "and --slow-restore not negative")
    if options.keep and options.keep.exists():
        parser.error(f"{options.keep} exists; give --keep a new folder")
    for program in ["weir"] if options.only == "kafka-streams" else ["weir", "scale_out_bench"]:
        if not (options.bin_dir / program).exists():
            parser.error(f"{options.bin_dir} has no program {program}; build that target")
    return options


def main() -> None:
    options = parse_options()
    if reason := kafka.missing():
        sys.exit(f"scale-out: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the other processes end too
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as temporary:
        folder = (options.keep or Path(temporary)).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        try:
            compare(folder, options)
        except (Failed, subprocess.TimeoutExpired) as failure:
            sys.exit(f"scale-out: {failure}")


if __name__ == "__main__":
    main()
