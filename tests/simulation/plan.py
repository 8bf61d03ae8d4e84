"""A scenario as plain data: the log, what runs on it, the settings and the events. A seed generates one."""

import dataclasses
import json
import random
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field

Settings = dict[str, str | int]
API_KEYS = {
    "Produce": 0,
    "Fetch": 1,
    "OffsetCommit": 8,
    "JoinGroup": 11,
    "SyncGroup": 14,
    "InitProducerId": 22,
    "AddPartitionsToTxn": 24,
    "EndTxn": 26,
    "TxnOffsetCommit": 28,
}
NODES = {"directory": 0, "server": 1, "cluster": 3}
FAULTS = ("kill", "pause", "cut", "reset", "fill", "days")
OPERATIONS = ("start", "stop", "restart", "grow", "idle", "watch")
TROUBLES = ("call", "flood", "refuse", "redrive")  # of one session; they are no faults
WAIT_SECONDS_MAX = 3  # of the other sessions, during a `watch`
INSTANCES = {"pipeline": 2, "sessions": 2, "export": 1, "mirror": 1}
FIRST_REJOINING_PIPELINE = 1_000_000_000  # as in program/pipelines.cc
INSTANCES_MAX = INSTANCES | {"pipeline": 4}  # the further ones exist only if an event names them
TRIGGERS = [f"{api} {direction}" for api in API_KEYS for direction in ("request", "response")]


def require(what: str, value: object, known: Collection[str]) -> None:
    if value not in known:
        raise ValueError(f"the {what} {value!r} is none of {', '.join(filter(None, known))}")


@dataclass(frozen=True)
class Event:
    """Events overlap. One is omitted if its target is not in the state for it, so any can be removed from a plan."""

    after: float  # seconds since the previous event began
    action: str  # a method of events.Events
    target: str = ""  # a process such as pipeline-2 or node-1, the `client` or `server` of the trigger, or a workload
    amount: float = 0  # the duration in seconds or days, or which of the workload's topics grows
    trigger: str = ""  # such as "EndTxn request" or "JoinGroup response"; the event waits five seconds for it
    other: str = ""  # the other end of the connections to cut, if not all


@dataclass(frozen=True)
class Plan:
    seed: int  # of the schedule
    log: str
    workloads: list[str]
    pipeline: int | str = 0  # the number of a generated one, or a name from program/pipelines.cc
    producer: str = "weir"  # or librdkafka
    settings: dict[str, Settings] = field(default_factory=dict)  # of the server, the kind of producer and each workload
    events: list[Event] = field(default_factory=list)
    pace: float = 0.25  # seconds between the producers' bursts
    pause_max: float = 0  # seconds; if set, it replaces the bound of pauses.py, and holds with faults too

    def has_faults(self) -> bool:
        """Otherwise it only deploys applications, grows topics and idles. A static member must return."""
        return any(
            event.action in FAULTS
            or event.target.startswith("node")
            or (event.action == "stop" and self.setting(event.target.split("-")[0], "group.instance.id"))
            for event in self.events
        )

    def has(self, action: str) -> bool:
        return any(event.action == action for event in self.events)

    def setting(self, owner: str, name: str) -> str | int | None:
        return self.settings.get(owner, {}).get(name)

    def to_json(self) -> str:
        """With each event on one line."""
        head = {name: value for name, value in vars(self).items() if name != "events"}
        events = (
            json.dumps({name: value for name, value in vars(event).items() if value or name == "after"})
            for event in self.events
        )
        return json.dumps(head)[:-1] + ', "events": [\n  ' + ",\n  ".join(events) + "]}\n"

    @staticmethod
    def from_json(text: str) -> "Plan":
        fields = json.loads(text)
        plan = Plan(**fields | {"events": [Event(**event) for event in fields.get("events", [])]})
        plan.check()
        return plan

    def processes(self) -> list[str]:
        counts = {"node": NODES[self.log], **{name: INSTANCES_MAX[name] for name in self.workloads}}
        return [f"{name}-{number + 1}" for name, count in counts.items() for number in range(count)]

    def instance_count(self, workload: str) -> int:
        named = (name.partition("-") for event in self.events for name in (event.target, event.other))
        numbers = [int(number) for owner, _, number in named if owner == workload and number]
        return max([INSTANCES.get(workload, 2), *numbers])

    def check(self) -> None:
        """A misspelled name must not give a run in which nothing happens."""
        require("log", self.log, NODES)
        require("producer", self.producer, ["weir", "librdkafka"] if NODES[self.log] else ["weir"])
        for name in self.workloads or [""]:
            require("workload", name, INSTANCES)
        for owner in self.settings:
            require("owner of settings", owner, [*self.workloads, self.producer, *["server"] * bool(NODES[self.log])])
        if self.pause_max:
            require("workload of pause_max", "pipeline", self.workloads)
        for event in self.events:
            require("action", event.action, OPERATIONS + TROUBLES + FAULTS)
            require("trigger", event.trigger, ["", *TRIGGERS])
            require("other process", event.other, ["", *self.processes()])
            if event.action == "grow":
                require("target of grow", event.target, self.workloads)
            elif event.action in (*TROUBLES, "watch"):
                require(f"target of {event.action}", event.target, ["sessions"])
                require("workload", event.target, self.workloads)
            elif event.action not in ("idle", "days"):
                targets = ["client", "server"] if event.trigger else self.processes()
                require("target of a trigger" if event.trigger else "target", event.target, targets)

    def simpler(self) -> Iterator["Plan"]:
        """Plans that lack one thing of this one."""
        for name in self.workloads if len(self.workloads) > 1 else []:
            yield dataclasses.replace(
                self,
                workloads=[other for other in self.workloads if other != name],
                settings={owner: given for owner, given in self.settings.items() if owner != name},
                events=[event for event in self.events if not event.target.startswith(name)],
                pause_max=0 if name == "pipeline" else self.pause_max,
            )
        if self.log == "cluster":
            kept = [event for event in self.events if not {event.target, event.other} & {"node-2", "node-3"}]
            yield dataclasses.replace(self, log="server", events=kept)
        for index in reversed(range(len(self.events))):
            yield dataclasses.replace(self, events=self.events[:index] + self.events[index + 1 :])
        for owner, given in self.settings.items():
            for name in given:
                rest = {other: value for other, value in given.items() if other != name}
                yield dataclasses.replace(self, settings=self.settings | {owner: rest})


# Each group of settings is chosen together.
SERVER_CHOICES: list[Settings] = [
    {"transactional.id.expiration.ms": 10_000, "producer.id.expiration.ms": 10_000},
    {"log.segment.bytes": 1 << 20, "log.roll.ms": 2000, "log.cleaner.backoff.ms": 1000},
    {"group.initial.rebalance.delay.ms": 0},
    {"connections.max.idle.ms": 15_000},
]
GROUP_CHOICES: list[Settings] = [
    {"processing.guarantee": "exactly_once_v2"},
    {"session.timeout.ms": 10_000},
    {"group.instance.id": "static"},
]
CHOICES: dict[str, list[Settings]] = {
    "server": SERVER_CHOICES,
    "librdkafka": [{"linger.ms": 50}, {"retry.backoff.ms": 700}, {"transactional.id": "feeder"}],
    "weir": [{"linger.ms": 50}, {"transactional.id": "feeder"}],
    "pipeline": [
        *GROUP_CHOICES,
        {"processing.guarantee": "at_least_once"},
        {"num.stream.threads": 2},
        {"commit.interval.ms": 1000},
        {"num.standby.replicas": 1},
        {"weir.checkpoint.interval.ms": 500},
        {"weir.store.hot.max.bytes": 4096},
        {"buffered.records.per.partition": 3},
        {"repartition.purge.interval.ms": 1000},
    ],
    "sessions": [*GROUP_CHOICES, {"kind": "lanes"}, {"session.commit.interval.ms": 100}],
}
PACING_CHOICES: list[Settings] = [
    {"session.rate.max": 30},
    {"session.tenant.rate.max": 10},
    {"session.batch.records.max": 5},
    {"session.batch.records.max": 3, "session.batch.wait.ms": 400},
]


def generate(seed: int, log: str = "") -> Plan:
    """Even seeds keep every default. A cluster costs the most CPU time, so it is the rarest."""
    rng = random.Random(seed)
    drawn = rng.choices(list(NODES), (45, 45, 10))[0]
    log = log or drawn
    workloads = [rng.choice(["pipeline", "pipeline", "sessions"])]
    workloads += [name for name in INSTANCES if name not in workloads and rng.random() < 0.15]
    producer = "weir" if log == "directory" else rng.choice(["weir", "librdkafka"])
    owners = [*workloads, *(["server"] if NODES[log] else []), producer]
    settings = {
        owner: {name: value for choice in CHOICES[owner] if rng.random() < 0.4 for name, value in choice.items()}
        for owner in owners
        if owner in CHOICES and seed % 2
    }
    plan = Plan(
        seed,
        log,
        workloads,
        seed if seed % 5 else FIRST_REJOINING_PIPELINE + seed,
        producer,
        settings,
        generate_events(rng, log, workloads),
        rng.choice([0.15, 0.3, 0.45]),
    )
    return with_service_calls(plan) if "sessions" in workloads else plan


def with_service_calls(plan: Plan) -> Plan:
    """Adds limits, batches and troubles. It draws from its own generator, so the rest of a plan is independent."""
    rng = random.Random(f"{plan.seed} calls")
    events = list(plan.events)
    for trouble in rng.sample(TROUBLES, rng.choice([0, 1, 1, 2])):
        events.insert(rng.randint(1, len(events)), Event(0, trouble, "sessions", rng.randint(3, 7)))
    if not plan.has_faults() and rng.random() < 0.6:
        events = watched_trouble(rng, plan) + events
    if "sessions" not in plan.settings:
        return dataclasses.replace(plan, events=events)
    pacing = {name: value for choice in PACING_CHOICES if rng.random() < 0.35 for name, value in choice.items()}
    if events[0].action == "watch":  # this limit is close to the rate of the input
        pacing.pop("session.rate.max", None)
    if not plan.has_faults():  # even a short refusal would exhaust these
        pacing["session.retry.max.attempts"] = 3
    settings = plan.settings | {"sessions": plan.settings["sessions"] | pacing}
    return dataclasses.replace(plan, events=events, settings=settings)


def with_instances(plan: Plan, count: int) -> Plan:
    """Lets the pipeline reach `count` instances. The events of the plan keep their order and their times."""
    rng = random.Random(f"{plan.seed} instances")
    events = list(plan.events)
    for number in range(INSTANCES["pipeline"] + 1, count + 1) if "pipeline" in plan.workloads else []:
        start = rng.randint(0, len(events))
        events.insert(start, Event(0, "start", f"pipeline-{number}"))
        action = rng.choice(["", "stop", "restart", *["kill"] * plan.has("kill")])
        if action and start + 2 <= len(events):
            seconds = 0 if action == "stop" else round(rng.uniform(0, 15 if action == "kill" else 3), 2)
            events.insert(rng.randint(start + 2, len(events)), Event(0, action, f"pipeline-{number}", seconds))
    return dataclasses.replace(plan, events=events)


def watched_trouble(rng: random.Random, plan: Plan) -> list[Event]:
    """At most one deployment overlaps it. A directory's takeover and a static member's absence have their own waits."""
    events = [Event(4, "watch", "sessions", 8), Event(0, rng.choice(["call", "flood"]), "sessions", 7)]
    if NODES[plan.log] and not plan.setting("sessions", "group.instance.id") and rng.random() < 0.7:
        deployment = [Event(1, "start", "sessions-2"), Event(rng.choice([1, 3]), "stop", "sessions-1")]
        return [*events, *deployment, Event(0, "idle"), Event(0, "start", "sessions-1")]
    return [*events, Event(0, "idle")]


def generate_events(rng: random.Random, log: str, workloads: list[str]) -> list[Event]:
    """A third of the plans have no faults, and the others only some kinds."""
    nodes = [f"node-{number + 1}" for number in range(NODES[log])]
    faults = [fault for fault in (*FAULTS, "restart node") if nodes or fault in ("kill", "pause", "fill", "days")]
    chosen = rng.sample(faults, rng.choice([0, 1, 2]))
    events = []
    for _ in range(rng.randint(3, 7)):
        after, workload = round(rng.uniform(0, 3), 2), rng.choice(workloads)
        instance = f"{workload}-{rng.randint(1, 2) if INSTANCES[workload] > 1 else 1}"
        seconds = round(rng.choice([0.5, 3, 15, 15 if rng.random() < 0.7 else 60]) * rng.random(), 2)
        match action := rng.choice(
            ["deploy", "deploy", "restart", "grow", "grow", *chosen * 3, *["idle"] * (rng.random() < 0.3)]
        ):
            case "deploy":
                events += [
                    Event(after, "start", f"{workload}-{INSTANCES[workload]}"),
                    Event(round(rng.uniform(2, 6), 2), "stop", instance),
                ][: rng.randint(1, 2)]
            case "restart":
                events.append(Event(after, action, instance, min(seconds, 3)))
            case "restart node":
                events.append(Event(after, "restart", rng.choice(nodes), seconds))
            case "grow":
                events.append(Event(after, action, workload, rng.choice([0, 0, 1, 2])))
            case "idle" | "days":
                events.append(Event(after, action, amount=25 if action == "idle" else rng.choice([2, 8, 31])))
            case _ if nodes and action != "fill" and rng.random() < 0.5:
                trigger = f"{rng.choice(['Produce', *API_KEYS])} {rng.choice(['request', 'response'])}"
                events.append(Event(after, action, rng.choice(["client", "server"]), seconds, trigger))
            case _:
                target = rng.choice([instance, f"{workload}-1", *nodes[:2]])
                other = rng.choice(["", *nodes]) if action in ("cut", "reset") else ""
                events.append(Event(after, action, target, seconds, other="" if other == target else other))
    return events
