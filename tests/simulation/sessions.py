"""The workload of tests/apps/session_program, whose replies hash each session's history."""

import collections
import re
import time
from collections.abc import Iterator
from pathlib import Path

from calls import excess, longest_wait, read_calls
from histories import differences, histories
from misplaced import is_reported, misplaced_keys
from plan import TROUBLES, WAIT_SECONDS_MAX, Plan, Settings
from report import Failure
from servers import BIN, Servers
from service import Service, note
from session_fleet import Event, violations
from workloads import Workload

INPUT, OUTPUT, DEAD_LETTERS, AUDITED = "sessions.in", "sessions.out", "sessions.in.dlq", "audit.out"
REDRIVE = ("dlq", "redrive", DEAD_LETTERS, "--execute")
WORKERS_MAX = 8
FLOOD_RECORDS = 200
SEND_RECORDS_MAX = 40  # so that a write to the feeder's pipe is atomic
TROUBLE_SETTINGS: Settings = {"session.workers": 4, "session.workers.max": WORKERS_MAX, "session.crashes.max": 0}
FLOOD_SETTINGS: Settings = {
    "session.lane.records.max": 8,
    "session.backoff.records.max": 16,
    "session.stash.records.high": 16,
    "session.stash.records.low": 4,
}
AUDIT_SETTINGS: Settings = {
    "application.id": "audit",
    "audits": INPUT,
    "processing.guarantee": "exactly_once_v2",
    "state.dir": "sessions-audit",
}
WARNINGS = {
    "call": "waits for running handlers",
    "refuse": "a service has asked a record to wait",
    "redrive": "records were dead-lettered",
}


def replies_to(sequences: list[int]) -> Iterator[str]:
    state = 0
    for sequence in sequences:
        state = (state * 31 + sequence + 1) % 1_000_000_007
        yield f"{sequence} {state}"


class Sessions(Workload):
    """Each trouble gets a session of its own. With redrives, a second group audits the input."""

    name = "sessions"
    groups = ("sessions-lanes",)

    def __init__(self, plan: Plan, servers: Servers) -> None:
        super().__init__(plan, servers)
        self.outputs = {OUTPUT: 1}
        self.may_warn = tuple(text for trouble, text in WARNINGS.items() if plan.has(trouble))
        if plan.has("grow") and any(map(plan.has, ("call", "flood", "refuse"))):  # a child waits for its parent
            self.may_warn += ("partition is waiting; `weir session list`",)
        self.journal, self.calls = Path("journal"), Path("calls")
        self.journal.touch()
        self.calls.touch()
        self.troubles: dict[str, str] = {}  # by session
        self.watches: list[tuple[float, float]] = []
        self.owes_redrive = False
        folder = Path("sessions-audit")
        self.audit = Service(folder.name, lambda name: self.program(folder, name, AUDIT_SETTINGS), folder)

    def program(self, folder: Path, incarnation: str, settings: Settings) -> list[object]:
        words = (f"{name}={value}" for name, value in {"kind": "processor", **settings}.items())
        return [BIN / "session_program", self.servers.location, folder, incarnation, *words]

    def command(self, incarnation: str, settings: Settings) -> list[object]:
        if any(map(self.plan.has, TROUBLES)):
            settings = TROUBLE_SETTINGS | ({"transaction": "bulk"} if self.is_exactly_once() else {}) | settings
        if self.plan.has("flood"):
            settings = FLOOD_SETTINGS | settings
        return self.program(Path(), incarnation, {"application.id": self.name, **settings})

    def services(self) -> list[Service]:
        return [*self.instances, self.audit]

    def start(self) -> None:
        super().start()
        if self.plan.has("redrive"):
            self.servers.weir("topic", "create", AUDITED, "--partitions", 1, "--config", "retention.ms=-1")
            self.audit.start()

    def status_options(self) -> list[str]:
        logs = (one.output() for one in self.instances if one.process)
        return [f"--app-address={address}" for log in logs for address in re.findall(r"serving (\S+)", log)]

    def on_crash(self, instance: Service) -> None:
        with self.journal.open("a", encoding="utf-8") as journal:
            journal.write(f"crash {instance.incarnation} - 0 0\n")

    def trouble(self, kind: str, seconds: float) -> None:
        now = time.time()
        key = f"{kind}-{self.plan.seed + len(self.troubles)}"  # so the partition depends on the seed
        self.troubles[key] = kind
        note(f"{kind} of session {key} {seconds}")
        for instance in self.instances if kind == "call" else []:
            instance.busy_until = max(instance.busy_until, now + seconds)
        mark = f":{kind}={int((now + seconds) * 1000)}"
        marks = [mark] * FLOOD_RECORDS if kind == "flood" else ["", mark, ""]
        records = [(INPUT, key, f"{sequence}{text}", int(now * 1000)) for sequence, text in enumerate(marks)]
        for first in range(0, len(records), SEND_RECORDS_MAX):
            self.feeder.send(records[first : first + SEND_RECORDS_MAX])
        time.sleep(seconds)
        if kind == "redrive":
            done = self.servers.run(*REDRIVE)
            note(f"the redrive exits with {done.returncode} {done.stdout.strip()} {done.stderr.strip()}")
            self.owes_redrive = True

    def watch(self, seconds: float) -> None:
        self.watches.append((time.time(), time.time() + seconds))
        time.sleep(seconds)

    def sessions_with(self, *kinds: str) -> set[str]:
        return {key for key, kind in self.troubles.items() if kind in kinds}

    def is_done(self) -> bool:
        """Repeats a redrive, which may have met a fault or preceded the dead letter. That must repeat no record."""
        if not super().is_done():
            return False
        if self.owes_redrive and DEAD_LETTERS in self.servers.weir("topic", "list"):
            self.servers.weir(*REDRIVE)
        self.owes_redrive = False
        return not self.plan.has("redrive") or all(map(self.has_all_replies, (OUTPUT, AUDITED)))

    def has_all_replies(self, topic: str) -> bool:
        answered = {(row["key"], row["value"].split()[0]) for row in self.servers.read(topic)}
        return len(answered) >= sum(map(len, self.feeder.sent[INPUT].values()))

    def judge(self) -> Iterator[Failure]:
        unordered = self.misplaced[INPUT] if is_reported(self.name) else set()
        yield from self.judge_journal(unordered)
        yield from self.judge_replies(OUTPUT, unordered, self.sessions_with("redrive"))
        if self.plan.has("redrive"):
            for failure in self.judge_replies(AUDITED, unordered, set()):
                yield Failure("wrong", self.audit.name, failure.text)
        yield from self.judge_limits()
        yield from self.judge_isolation()

    def judge_journal(self, unordered: set[str]) -> Iterator[Failure]:
        """A lease can expire during a slow call. A redriven record is late, but overlaps no other."""
        excused = unordered | (self.sessions_with("call", "flood") if self.plan.has_faults() else set())
        redriven = self.sessions_with("redrive")
        lines = map(str.split, self.journal.read_text(encoding="utf-8").splitlines())
        events = [Event(*line[:3], int(line[3]), int(line[4])) for line in lines if line[2] not in excused]
        found = violations([event for event in events if event.session not in redriven])
        found += [text for text in violations(events) if "overlaps" in text] if redriven else []
        if found:
            yield Failure("order", self.name, found[0])

    def judge_replies(self, topic: str, unordered: set[str], redriven: set[str]) -> Iterator[Failure]:
        replies, expected = histories(self.servers.read(topic)), {}
        moved = misplaced_keys(self.servers, topic)
        for key, values in self.feeder.sent[INPUT].items():
            sent, found = list(range(len(values))), [int(reply.split()[0]) for reply in replies[key]]
            if key in unordered or (key in redriven and (key in moved or len(found) > len(sent))):
                # The states depend on an order that is unknown.
                expected[key], replies[key] = sorted(map(str, sent)), sorted(map(str, found))
            else:
                expected[key] = list(replies_to(found if key in redriven and found == [0, 2, 1] else sent))
        return differences(self.name, expected, replies, moved)

    def judge_limits(self) -> Iterator[Failure]:
        """A fault can hold up calls that were admitted, which then begin together."""
        times = collections.defaultdict(list)
        for call in read_calls(self.calls):
            times["session.rate.max", call.instance].append(call.time)
            times["session.tenant.rate.max", f"{call.session} in {call.instance}"].append(call.time)
            if call.records > int(self.settings.get("session.batch.records.max") or 1):
                yield Failure("batch", self.name, f"{call} has too many records")
                return
        for (setting, caller), began in times.items():
            rate = float(self.settings.get(setting, 0))
            if rate and (calls := excess(began, rate)) > WORKERS_MAX * self.plan.has_faults():
                yield Failure("rate", self.name, f"{caller} exceeds {setting} by {calls:.1f} calls")

    def judge_isolation(self) -> Iterator[Failure]:
        calls = read_calls(self.calls)
        for key in [] if self.plan.has_faults() else sorted(self.sessions_with("call")):
            runs = [call for call in calls if call.session == key and call.first <= 1 < call.first + call.records]
            if len(runs) > 1:
                yield Failure("twice", self.name, f"the long call ran as {runs}")
        for begin, end in self.watches:
            stored = {
                (key, int(value)): moment
                for moment, (_, key, value, _) in self.feeder.acknowledgments()
                if key not in self.troubles and begin <= moment <= end
            }
            if stored and (longest := longest_wait(calls, stored))[0] > WAIT_SECONDS_MAX:
                seconds, record = longest
                since = time.strftime("%T", time.gmtime(stored[record]))
                yield Failure("wait", self.name, f"record {record} waited for {seconds:.1f} s from {since}")
