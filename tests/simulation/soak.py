"""Runs a deployment with real processes and faults, checks its results, and prints what each process uses."""

import argparse
import collections
import contextlib
import http.client
import json
import os
import random
import re
import secrets
import shutil
import signal
import socket
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from deployment import WORKLOADS, Deployment
from events import Events
from feeder import PROGRAM
from histories import differences, histories
from levels import QUANTITIES, Levels, cpu_seconds
from plan import Event, Plan, Settings
from report import Failure, Fatal
from run import stop_and_judge
from servers import BIN, Servers
from service import Service
from workloads import Workload

FAULT_SECONDS = 30  # between two faults
POLL_SECONDS = 5  # of the console, and between two samples
SETTLE_SECONDS = 40  # until the clients have backed off
IDLE_SECONDS = 30
HTTP = 200  # above a node's port for clients; the console is number 0
PORTS = (1, 2, 3, 101, 102, 103, HTTP, HTTP + 1, HTTP + 2, HTTP + 3)
REQUESTS = re.compile(r'^weir_broker_requests_total\{api="(\w+)"\} (\d+)', re.MULTILINE)


class Counts(Workload):
    """A pipeline whose input has no end."""

    name = "counts"

    def __init__(self, plan: Plan, servers: Servers) -> None:
        super().__init__(plan, servers)
        self.groups, self.outputs = (self.name,), {f"{self.name}.out": 1}

    def command(self, incarnation: str, settings: Settings) -> list[object]:
        settings = settings | {"statestore.cache.max.bytes": 0}
        configs = (word for name, value in settings.items() for word in ("--config", f"{name}={value}"))
        return [PROGRAM, "counts", self.name, *self.servers.options, "--http", 0, *configs]

    def judge(self) -> Iterator[Failure]:
        sent = self.feeder.sent[f"{self.name}.in"]
        expected = {f"r{key}": [str(count + 1) for count in range(len(values))] for key, values in sent.items()}
        return differences(self.name, expected, histories(self.servers.read(f"{self.name}.out", "long")))


class ExactCounts(Counts):
    name = "exact"


WORKLOADS.update(counts=Counts, exact=ExactCounts)


def plan_of(seed: int, fault_seconds: float) -> Plan:
    """Segments are short, so that they roll and are cleaned within a run."""
    rng = random.Random(seed)
    targets = ["node-1", "node-2", "node-3", "counts-1", "counts-2", "exact-1", "exact-2", "sessions-1", "export-1"]
    events = [
        Event(FAULT_SECONDS, rng.choice(["kill", "pause", "restart"]), rng.choice(targets), rng.randint(1, 15))
        for _ in range(int(fault_seconds // FAULT_SECONDS))
    ]
    events.insert(len(events) // 2, Event(1, "grow", "counts"))
    settings: dict[str, Settings] = {
        "server": {"log.segment.bytes": 1 << 20, "log.roll.ms": 60_000},
        "exact": {"processing.guarantee": "exactly_once_v2"},
    }
    workloads = ["counts", "exact", "sessions", "export", "mirror"]
    return Plan(seed, "cluster", workloads, settings=settings, events=events, pace=1)


def free_ports() -> int:
    """Below the ephemeral ports, so that no client takes that of a node which is down."""
    for port in random.sample(range(10_000, 32_000), 100):
        with contextlib.suppress(OSError), contextlib.ExitStack() as listeners:
            for offset in PORTS:
                listeners.enter_context(socket.create_server(("127.0.0.1", port + offset)))
            return port
    raise Fatal("run", "soak", "no ports are free between 10000 and 32000")


class Soak(Deployment):
    """Three nodes, seven clients, and a console whose overview is polled."""

    def __init__(self, plan: Plan) -> None:
        super().__init__(plan, [], free_ports())
        self.token = secrets.token_hex(32)
        Path("token").write_text(self.token, encoding="utf-8")
        for number, node in enumerate(self.servers.nodes, 1):
            http_option = ["--http", self.servers.port + HTTP + number]
            node.command = lambda name, command=node.command, more=http_option: [*command(name), *more]
        options = [*self.servers.options, "--listen", self.servers.port + HTTP, "--token-file", "token"]
        self.services["console"] = Service("console", lambda _: [BIN / "weir", "console", *options], Path("console"))

    def start(self) -> None:
        super().start()
        for name in ("counts-2", "exact-2", "console"):
            self.services[name].start()
        self.in_background(self.poll_console)

    def get(self, number: int, path: str) -> str:
        port = self.servers.port + HTTP + number
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
            connection.request("GET", path, headers={} if number else {"Authorization": f"Bearer {self.token}"})
            response = connection.getresponse()
            text = response.read().decode()
        if response.status != 200:
            raise Fatal("command", "console" if number == 0 else f"node-{number}", f"{path}: {response.status} {text}")
        return text

    def poll_console(self) -> None:
        while True:
            time.sleep(POLL_SECONDS)
            self.get(0, "/api/v1/overview")

    def requests(self) -> collections.Counter[str]:
        """Of clients, by API."""
        counts: collections.Counter[str] = collections.Counter()
        for number in range(1, len(self.servers.nodes) + 1):
            for api, count in REQUESTS.findall(self.get(number, "/metrics")):
                counts[api] += int(count)
        return counts

    def settle(self) -> None:
        self.pause_traffic()
        self.await_progress()
        self.sleep(SETTLE_SECONDS)

    def request_rates(self) -> dict[str, float]:
        before, began = self.requests(), time.monotonic()
        self.sleep(IDLE_SECONDS)
        counts = self.requests() - before
        return {api: count / (time.monotonic() - began) for api, count in counts.most_common()}

    def kill_all(self) -> None:
        self.is_disk_full = True  # so that nothing is started again
        feeders = (workload.feeder for workload in self.workloads.values() if hasattr(workload, "feeder"))
        for process in [one.process for one in (*self.services.values(), *feeders) if one.process]:
            process.kill()
            process.wait()


def print_idle_requests(folder: str) -> None:
    """The short form, for virtual time."""
    os.chdir(folder)
    deployment = Soak(plan_of(1, 0))
    deployment.start()
    deployment.sleep(10)
    Events(deployment).run()
    deployment.sleep(2)
    deployment.settle()
    print(json.dumps(deployment.request_rates()), flush=True)
    os._exit(0)  # the supervisor ends the other processes


def run(deployment: Soak, seconds: float) -> None:
    """Slopes are fitted to the second half, in which the processes have recovered from the faults."""
    began, levels = time.monotonic(), Levels()
    deployment.start()
    deployment.sleep(POLL_SECONDS)
    Events(deployment).run()
    deployment.sleep(max(0, began + seconds / 2 - time.monotonic()))
    while time.monotonic() < began + seconds:
        for service in deployment.services.values():
            levels.sample(service)
        deployment.sleep(max(POLL_SECONDS, seconds / 200))
    deployment.settle()
    running = [service for service in deployment.services.values() if service.process]
    before, began = [cpu_seconds(service) for service in running], time.monotonic()
    rates = deployment.request_rates()
    shares = [(cpu_seconds(one) - used) / (time.monotonic() - began) for one, used in zip(running, before, strict=True)]
    print(f"{'process':12}{''.join(f'{name:>20}' for name in QUANTITIES)}{'idle CPU':>12}")
    for service, share in zip(running, shares, strict=True):
        print(f"{service.name:12}{levels.row(service)}{share:12.2%}")
    print(f"idle: {sum(shares):.1%} of a core, and {sum(rates.values()):.1f} requests a second")
    print("".join(f"  {api:24}{rate:6.1f}\n" for api, rate in rates.items()), end="", flush=True)
    stop_and_judge(deployment)


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/soak", description=__doc__)
    parser.add_argument("minutes", type=float, help="of traffic, with faults in the first third; an idle phase follows")
    parser.add_argument("--seed", type=int, default=1, help="chooses the faults and the input")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    os.chdir(folder := tempfile.mkdtemp(prefix="weir-soak-"))
    print(f"logs and data are in {folder}, which is deleted if the run passes", flush=True)
    deployment = Soak(plan_of(arguments.seed, 60 * arguments.minutes / 3))
    try:
        run(deployment, 60 * arguments.minutes)
    except Fatal as fatal:
        deployment.failures.append(fatal.failure)
    finally:
        deployment.kill_all()
    for failure in deployment.failures:
        print(f"FAILED: {failure.kind} ({failure.subject}): {failure.text.strip()[:2000]}")
    if deployment.failures:
        return 1
    shutil.rmtree(folder)
    print("all results are right")
    return 0


if __name__ == "__main__":
    sys.exit(main())
