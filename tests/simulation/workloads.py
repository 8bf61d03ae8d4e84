"""What runs on the log. Each workload has its own input, its instances and an oracle for its results."""

import json
import random
import signal
import subprocess
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from feeder import PROGRAM, Feeder
from histories import differences, histories
from misplaced import is_reported, misplaced_keys
from plan import Plan, Settings
from report import Failure, Fatal
from servers import BIN, Servers
from service import Service


class Workload:
    """By default, the input numbers the records of each key."""

    name = ""
    groups: tuple[str, ...] = ()
    may_warn: tuple[str, ...] = ()  # texts of warnings that its program or its input calls for

    def __init__(self, plan: Plan, servers: Servers) -> None:
        self.plan, self.servers = plan, servers
        self.rng = random.Random(f"{plan.seed} {self.name}")
        self.settings = plan.settings.get(self.name, {})
        self.inputs = {f"{self.name}.in": 4}  # with their partition counts
        self.outputs: dict[str, int] = {}
        self.misplaced: dict[str, set[str]] = {}  # the keys of each topic that may be out of order
        count = plan.instance_count(self.name)
        self.instances = [self.instance(f"{self.name}-{number + 1}") for number in range(count)]

    def instance(self, name: str) -> Service:
        settings = {"state.dir": name, **self.settings} | (
            {"group.instance.id": name} if "group.instance.id" in self.settings else {}
        )
        return Service(name, lambda incarnation: self.command(incarnation, settings), Path(name))

    def services(self) -> list[Service]:
        """Its instances, and what runs beside them."""
        return self.instances

    def start(self) -> None:
        for topic, partitions in (self.inputs | self.outputs).items():
            self.servers.weir("topic", "create", topic, "--partitions", partitions, "--config", "retention.ms=-1")
        self.instances[0].start()
        time.sleep(0.3)  # in a directory, the producer must not be the holder, because it is never killed
        settings = dict(self.plan.settings.get(self.plan.producer, {}))
        if self.plan.has_faults():  # it aborts some transactions, and repeats few
            settings.pop("transactional.id", None)
        self.feeder = Feeder(self.name, self.servers, self.plan.producer, settings)

    def feed(self, share: float) -> None:
        """`share` of the planned time has passed."""
        (topic,) = self.inputs
        keys = self.rng.sample([f"k{number}" for number in range(24)], self.rng.randint(1, 6))
        now = int(time.time() * 1000)
        if self.feeder.is_transactional and self.rng.random() < 0.5:
            self.feeder.send([(topic, key, -1, now) for key in keys], aborts=True)
        self.feeder.send([(topic, key, len(self.feeder.sent[topic][key]), now) for key in keys])

    def growable_topics(self) -> list[str]:
        return [*self.inputs, *self.outputs]

    def is_exactly_once(self) -> bool:
        return self.settings.get("processing.guarantee") == "exactly_once_v2"

    def offsets(self) -> list[dict[str, Any]]:
        return [row for group in self.groups for row in self.servers.rows("group", "describe", group)]

    def is_done(self) -> bool:
        """Whether all input is processed and committed."""
        rows = self.offsets()
        sent = sum(len(values) for keys in self.feeder.sent.values() for values in keys.values())
        committed = sum(row["currentOffset"] or 0 for row in rows if row["topic"] in self.inputs)
        return committed >= sent and not any(row["lag"] for row in rows)

    def check_input(self) -> None:
        """Every record is stored once, in the order of its key."""
        self.misplaced = {topic: misplaced_keys(self.servers, topic) for topic in self.inputs}
        for topic in self.inputs:
            stored = self.servers.read(topic)
            for failure in differences(
                self.feeder.name, self.feeder.sent[topic], histories(stored), self.misplaced[topic]
            ):
                raise Fatal("stored", failure.subject, failure.text)

    def status_options(self) -> list[str]:
        """How `weir status` can ask its instances."""
        return []

    def on_crash(self, instance: Service) -> None:
        """It may lose its partitions without knowing it."""

    def command(self, incarnation: str, settings: Settings) -> list[object]:
        raise NotImplementedError

    def judge(self) -> Iterator[Failure]:
        """Called once all instances have stopped."""
        raise NotImplementedError


class Pipeline(Workload):
    """A graph of tests/event_time/graphs, which also has the oracle."""

    name = "pipeline"

    def __init__(self, plan: Plan, servers: Servers) -> None:
        super().__init__(plan, servers)
        self.model = json.loads(self.ask("describe", plan.pipeline))
        self.groups = tuple(self.model["groups"])
        self.inputs, self.outputs = self.model["topics"], dict.fromkeys(self.model["results"], 1)
        self.fed = 0
        self.may_warn = (
            "a join finds no row",
            "receives simultaneous records",  # the generator does not declare that a function is commutative
        )

    def ask(self, question: str, pipeline: int | str, stdin: str = "") -> str:
        return subprocess.run(
            [PROGRAM, question, str(pipeline)], input=stdin, text=True, capture_output=True, check=True
        ).stdout

    def command(self, incarnation: str, settings: Settings) -> list[object]:
        settings = settings | ({} if self.model["has_cache"] else {"statestore.cache.max.bytes": 0})
        return [
            PROGRAM,
            "pipeline",
            self.model["id"],
            *self.servers.options,
            "--http",
            0,
            *(word for name, value in settings.items() for word in ("--config", f"{name}={value}")),
        ]

    def feed(self, share: float) -> None:
        """One by one, because the results are promised for the order of storage across all partitions."""
        end = round(min(share, 1) * len(self.model["inputs"]))
        for record in self.model["inputs"][self.fed : end]:
            if self.feeder.is_transactional and self.rng.random() < 0.2:
                self.feeder.send([record], aborts=True)
            self.feeder.send([record])
        self.fed = end

    def is_exactly_once(self) -> bool:
        return self.settings.get("processing.guarantee") != "at_least_once"

    def judge(self) -> Iterator[Failure]:
        finishing = self.instances[0]
        if "group.instance.id" in self.settings and any(other.starts for other in self.instances[1:]):
            finishing.start()
            time.sleep(60)  # until the other member's session has expired
            finishing.end(signal.SIGTERM)
        finishing.command = lambda name, command=finishing.command: [*command(name), "--finish", "--allow-loss", "late"]
        finishing.start()
        if code := finishing.end(0):
            raise Fatal("exit", finishing.name, f"--finish exited with {code}: {finishing.last_words()}")
        consume = ("-o", "json", "consume", "--isolation-level", "read_committed")
        records = "".join(self.servers.weir(*consume, topic) for topic in self.outputs)
        if verdict := self.ask("judge", self.model["id"], records):
            kind, text = verdict.split(": ", 1)
            # The oracle knows the results of only one order.
            is_reordered = (any(self.misplaced.values()) and is_reported(self.name)) or any(
                misplaced_keys(self.servers, topic) for topic in self.outputs
            )
            if kind == "repeat" or not is_reordered:
                yield Failure(kind, self.name, f"{text}{self.model['text']}")


class Copy(Workload):
    """A command that copies its input exactly once."""

    def copied(self) -> Iterable[dict[str, Any]]:
        raise NotImplementedError

    def is_exactly_once(self) -> bool:
        return True

    def is_done(self) -> bool:
        copied = histories(self.copied())
        return all(len(copied[key]) >= len(values) for key, values in self.feeder.sent[f"{self.name}.in"].items())

    def judge(self) -> Iterator[Failure]:
        (topic,) = self.inputs
        return differences(self.name, self.feeder.sent[topic], histories(self.copied()), self.misplaced[topic])


class Export(Copy):
    name = "export"

    def command(self, incarnation: str, settings: Settings) -> list[object]:
        return [
            BIN / "weir",
            *self.servers.options,
            "export",
            "export.in",
            "--follow",
            "--to-dir",
            "export-1",
            "--commit-interval",
            "2s",
        ]

    def copied(self) -> Iterable[dict[str, Any]]:
        files = sorted(Path("export-1").glob("dt=*/*.jsonl"), key=lambda path: path.name)
        return (json.loads(line) for path in files for line in path.read_text(encoding="utf-8").splitlines())


class Mirror(Copy):
    """Its target is a directory, with another partition count."""

    name = "mirror"

    def command(self, incarnation: str, settings: Settings) -> list[object]:
        return [
            BIN / "weir",
            *self.servers.options,
            "mirror",
            "mirror.in",
            "--follow",
            "--to-data",
            "mirror-1",
            "--partitions",
            3,
        ]

    def copied(self) -> Iterable[dict[str, Any]]:
        done = subprocess.run(
            [
                BIN / "weir",
                "--data",
                "mirror-1",
                "-o",
                "json",
                "consume",
                "mirror.in",
                "--isolation-level",
                "read_committed",
            ],
            capture_output=True,
            text=True,
            check=False,
        )
        return map(json.loads, done.stdout.splitlines())
