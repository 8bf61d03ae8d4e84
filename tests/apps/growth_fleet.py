"""Producers, a pipeline and session instances on topics that grow, and the results that they must give."""
import collections
import concurrent.futures
import contextlib
import select
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from session_fleet import Fleet, expected_replies
from support import BIN, TIMEOUT

PROGRAM = Path(BIN, "growth_program")
KEYS = [f"k{n}" for n in range(24)]
START = (int(time.time()) - 86400) // 5 * 5000  # of event time, at the start of a window
Rows = list[tuple[int, ...]]


def time_of(round_number: int) -> int:
    return START + 1000 * round_number


def expected_results(rounds: int) -> dict[str, Rows]:
    """What each operator of growth_program gives for one key, in a serial run.

    In round n, the key gets the value 1000 + n on the right, and half a second later the value n on the left.
    """
    pairs: Rows = [(n, 1000 + n) for n in range(rounds)]
    return {"history": [(n + 1, state) for n, state in expected_replies(rounds)],
            "window": [(time_of(n), 5) for n in range(0, rounds - 5, 5)],
            "table": pairs, "pair": pairs,
            "timer": [(time_of(n) + 2200, n + 3) for n in range(rounds - 3)]}


class GrowthFleet(Fleet):
    """The inputs start with four partitions. With `data`, the pipeline holds that directory and serves the others."""

    def __init__(self, bootstrap: str, kind: str, guarantee: str, data: Path | None = None) -> None:
        super().__init__(bootstrap, kind, guarantee)
        self.data = data
        self.right, self.application = self.id + ".right", self.id + "-p"
        self.producer_names = ["weir", "librdkafka"]
        self.java: list[str] = []
        self.partitioner = "murmur2_random"
        self.producers: list[subprocess.Popen[str]] = []
        self.rounds = 0

    def __enter__(self) -> "GrowthFleet":
        super().__enter__()
        for topic in (self.right, self.application + ".results"):
            self.weir("topic", "create", topic, "--partitions", "4")
        return self

    def run(self, *arguments: str, stdin: str = "", log: bool = True) -> subprocess.CompletedProcess[str]:
        if self.data and log:
            return super().run("--data", str(self.data), *arguments, stdin=stdin, log=False)
        return super().run(*arguments, stdin=stdin, log=log)

    def spawn(self, name: str, *command: object, stdout: int | None = None) -> subprocess.Popen[str]:
        with open(self.file(f"{name}.out"), "ab") as output:
            process = self.stack.enter_context(subprocess.Popen(
                list(map(str, command)), stdin=subprocess.PIPE, stdout=stdout or output, stderr=output, text=True))
        self.stack.callback(process.kill)
        return process

    def start_pipeline(self, name: str, settings: dict[str, object] | None = None) -> None:
        settings = {"application.id": self.application, "processing.guarantee": self.guarantee,
                    "state.dir": self.file(f"state-{name}"), "session.timeout.ms": self.settings["session.timeout.ms"],
                    **(settings or {})}
        role = "pipeline" if self.bootstrap else "holder"
        self.processes[name] = self.spawn(name, PROGRAM, self.data or self.bootstrap, role, self.id,
                                          *(f"{key}={value}" for key, value in settings.items()))
        self.bootstrap = self.bootstrap or self.await_log(name, r"listening on (\S+)\n")[1]

    def restart_producers(self) -> None:
        for producer in self.producers:
            producer.communicate(timeout=TIMEOUT)
        # While Weir's producer waits for a growth, librdkafka is idle, and a single broker cannot make it refresh.
        refresh = ["topic.metadata.refresh.interval.ms=100"] if self.data and "weir" in self.producer_names else []
        commands: dict[str, list[object]] = {
            "weir": [PROGRAM, self.data or self.bootstrap, "weir", self.id],
            "librdkafka": [PROGRAM, self.bootstrap, "librdkafka", self.id, f"partitioner={self.partitioner}",
                           "enable.idempotence=true", *refresh],
            "java": [*self.java, self.bootstrap]}
        self.producers = [self.spawn(name, *commands[name], stdout=subprocess.PIPE) for name in self.producer_names]

    def send_rounds(self, count: int) -> None:
        """The producers take turns on each key."""
        if not self.producers:
            self.restart_producers()
        for n in range(self.rounds, self.rounds + count):
            producer = self.producers[n % len(self.producers)]
            assert producer.stdin and producer.stdout
            for topic, value, timestamp in ((self.right, 1000 + n, time_of(n) - 500), (self.input, n, time_of(n))):
                producer.stdin.write("".join(f"{topic} {key} {value} {timestamp}\n" for key in KEYS) + "\n")
                producer.stdin.flush()
                assert select.select([producer.stdout], [], [], TIMEOUT)[0], f"round {n} is not acknowledged"
                assert producer.stdout.readline() == "ok\n", f"a producer has failed in round {n}"
            self.sent.update(KEYS)
            self.rounds += 1

    @contextlib.contextmanager
    def traffic(self) -> Iterator[None]:
        """Sends rounds before, during and after the block."""
        done = threading.Event()

        def keep_sending() -> None:
            while not done.wait(0.1):
                self.send_rounds(1)

        self.send_rounds(3)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            sending = pool.submit(keep_sending)
            try:
                yield
            finally:
                done.set()
                sending.result()
        self.send_rounds(7)

    def grow(self, topic: str, partitions: int, *options: str) -> None:
        self.weir("topic", "grow", topic, "--partitions", str(partitions), *options)

    def results(self, application: str) -> dict[str, dict[str, Rows]]:
        found: dict[str, dict[str, Rows]] = {key: collections.defaultdict(list) for key in KEYS}
        records = self.rows("consume", application + ".results", "--isolation-level", "read_committed")
        for record in records:
            operator, *numbers = record["value"].split()
            found[record["key"]][operator].append(tuple(map(int, numbers)))
        return found

    def check_pipeline(self, application: str = "") -> None:
        """Waits for the results of all rounds so far, and compares them with those of a serial run."""
        expected = expected_results(self.rounds)

        def is_complete() -> dict[str, dict[str, Rows]] | None:
            found = self.results(application or self.application)
            for key, results in found.items():
                for operator, rows in expected.items():
                    got = results[operator]
                    # A record cache omits some updates of the aggregate.
                    wanted = sorted(set(rows) & set(got)) if operator == "history" else rows[:len(got)]
                    assert got == wanted, (f"{operator} of {key} gives {[row for row in got if row not in rows][:3]} "
                                           f"instead of {[row for row in wanted if row not in got][:3]}: {got}")
            is_done = all(found[key][operator][-1:] == rows[-1:] for key in KEYS for operator, rows in expected.items())
            return found if is_done else None

        self.wait_until(is_complete, "the pipeline has given all results")

    def check_all(self) -> None:
        """Stops all instances."""
        self.check_pipeline()
        assert any(record["partition"] >= 4 for record in self.rows("consume", self.input)), "no key has moved"
        holder = self.processes.pop("p") if self.data else None  # the others need it to stop cleanly
        self.finish()
        assert holder is None or holder.poll() is None, "the holder has exited"
