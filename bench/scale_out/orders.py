"""The input of the pipeline in main.cc, and a model of its results. Times are those of time.monotonic()."""
import collections
import json
import random
import subprocess
import threading
import time
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

WINDOW_MS = 10_000
ROW_BYTES = 200
FILLER = "~"  # nothing but the table's rows has it
FREQUENT_CUSTOMERS = 50  # they place half of the orders, so that windows have several
COMMAND_SECONDS_MAX = 300


class Failed(Exception):
    """The run has no figures."""


class Order(NamedTuple):
    sent: float
    total: int  # of its window, including this order


def price_of(customer: int) -> int:
    return 1 + customer % 97


class Model:
    """A cache may skip totals of a window, but each result must follow from the one before it.

    Threading: One thread may add orders while another accepts results and a third one reads.
    """

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.orders: list[tuple[int, int, int]] = []
        self.unreported: dict[str, collections.deque[Order]] = {}  # by window; none is empty
        self.totals: collections.Counter[str] = collections.Counter()
        self.reported: collections.Counter[str] = collections.Counter()
        self.waits: list[tuple[float, float]] = []  # when an order was sent, and when its result was read

    def add(self, customer: int, quantity: int, timestamp: int, now: float) -> None:
        window = f"customer{customer}@{timestamp // WINDOW_MS * WINDOW_MS}"
        with self.lock:
            self.orders.append((customer, quantity, timestamp))
            self.totals[window] += quantity * price_of(customer)
            self.unreported.setdefault(window, collections.deque()).append(Order(now, self.totals[window]))

    def accept(self, window: str, value: str, now: float) -> None:
        total = int(value.split()[0])
        with self.lock:
            orders, before = self.unreported.get(window, collections.deque()), self.reported[window]
            expected = [f"{order.total} {order.total - before}" for order in orders]
            if value not in expected:
                raise Failed(f"the result for {window} after a total of {before} is '{value}', not one of {expected}")
            self.reported[window] = total
            while orders and orders[0].total <= total:
                self.waits.append((orders.popleft().sent, now))
            if not orders:
                del self.unreported[window]

    def accept_lines(self, lines: Iterable[str]) -> None:
        for line in lines:
            window, value = line.rstrip("\n").split("\t")
            self.accept(window, value, time.monotonic())

    def check_complete(self, lines: Iterable[str]) -> None:
        """The lines are the whole output, whatever has been accepted before."""
        fresh = Model()
        for order in self.orders:
            fresh.add(*order, now=0)
        fresh.accept_lines(lines)
        if fresh.unreported:
            raise Failed(f"{len(fresh.unreported)} windows lack their last result, such as {min(fresh.unreported)}")

    def has_results_until(self, moment: float) -> bool:
        with self.lock:
            return all(orders[0].sent > moment for orders in self.unreported.values())

    def longest_pause(self, began: float, ended: float) -> float:
        """The longest part of the period without any result."""
        with self.lock:
            times = [began, *(read for _, read in self.waits if began < read < ended), ended]
        return max(later - earlier for earlier, later in zip(times, times[1:], strict=False))

    def longest_wait(self, began: float, ended: float) -> float:
        """Of the orders that were sent in the period."""
        with self.lock:
            return max((read - sent for sent, read in self.waits if began <= sent < ended), default=0)


class Log:
    """The pipeline's topics, through the `weir` tool."""

    def __init__(self, bin_dir: Path, servers: str) -> None:
        self.tool = [str(bin_dir / "weir"), "--bootstrap-server", servers, "--quiet"]
        self.consume = ["consume", "increases", "--isolation-level", "read_committed", "--print-key"]

    def run(self, *arguments: str, stdin: str = "") -> str:
        done = subprocess.run([*self.tool, *arguments], input=stdin, capture_output=True, text=True,
                              timeout=COMMAND_SECONDS_MAX, check=False)
        if done.returncode != 0:
            raise Failed(f"weir {' '.join(arguments)} exited with {done.returncode}: {done.stderr}")
        return done.stdout

    def prepare(self, partitions: int, rows: int) -> None:
        for topic in ("orders", "customers", "increases"):
            self.run("topic", "create", topic, "--partitions", str(partitions))
        table = (f"customer{row}\t" + f"{price_of(row)} ".ljust(ROW_BYTES, FILLER) + "\n" for row in range(rows))
        self.run("produce", "customers", "--parse-key", stdin="".join(table))


class Feeder:
    """Sends evenly spaced orders. Their key is the customer's card, so each customer's orders keep their order."""

    def __init__(self, log: Log, model: Model, rows: int, rate: float) -> None:
        self.model, self.rows, self.rate = model, rows, rate
        self.process = subprocess.Popen([*log.tool, "produce", "orders", "--input-format", "json"],
                                        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True, bufsize=1)
        self.is_ending = False
        self.thread = threading.Thread(target=self.feed, daemon=True)
        self.thread.start()

    def feed(self) -> None:
        assert self.process.stdin
        rng, due = random.Random(1), time.monotonic()
        while not self.is_ending and self.process.poll() is None:
            customer = rng.randrange(rng.choice([min(FREQUENT_CUSTOMERS, self.rows), self.rows]))
            quantity, timestamp = rng.randint(1, 9), int(time.time() * 1000)
            self.model.add(customer, quantity, timestamp, time.monotonic())
            order = {"key": f"card{customer}", "value": f"customer{customer} {quantity}", "timestamp": timestamp}
            self.process.stdin.write(json.dumps(order) + "\n")
            due += 1 / self.rate
            time.sleep(max(0, due - time.monotonic()))
        self.process.stdin.close()

    def finish(self) -> None:
        self.is_ending = True
        if code := self.process.wait(COMMAND_SECONDS_MAX):
            raise Failed(f"weir produce exited with {code}")
