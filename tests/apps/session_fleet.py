"""Instances of session_program in one group, and the checks of what their handlers recorded."""
import collections
import contextlib
import itertools
import json
import re
import signal
import struct
import subprocess
import tempfile
import time
import uuid
from pathlib import Path

from mirror_cases import java_partition
from raw_client import RawClient, string
from support import BIN, TIMEOUT

PARTITIONS = range(4)
NEVER_MS = 900_000  # the largest transaction timeout, and beyond every deadline of a test
AT_LEAST_ONCE, EXACTLY_ONCE = "at_least_once", "exactly_once_v2"
Group = collections.namedtuple("Group", "state assignor members")  # members: their partition counts
Event = collections.namedtuple("Event", "what instance session sequence generation")


def expected_replies(count):
    """(sequence, state) of a session's first records, when they are handled serially."""
    states = itertools.accumulate(range(count), lambda state, n: (state * 31 + n + 1) % 1_000_000_007, initial=0)
    return list(enumerate(itertools.islice(states, 1, None)))


def violations(events):
    """What a journal shows that the guarantees exclude.

    Between the marks `crash` and `recovered`, an instance may lose a session while its handler is running.
    """
    found, crashed = [], set()
    running = collections.defaultdict(set)  # instances by session
    newest = collections.defaultdict(int)  # the generation of a session's newest owner that has finished a record
    finished = collections.defaultdict(lambda: -1)
    previous = {}  # the last finished record of a session under each owner
    for event in events:
        session, owner = event.session, (event.instance, event.session, event.generation)
        if event.what == "crash":
            crashed.add(event.instance)
        elif event.what == "recovered":
            crashed.discard(event.instance)
        elif event.what == "start":
            if running[session] - crashed:
                found.append(f"{event} overlaps an attempt in {sorted(running[session])}")
            if event.generation < newest[session]:
                found.append(f"{event} follows a record that generation {newest[session]} has finished")
            if event.sequence > finished[session] + 1:
                found.append(f"{event} skips record {finished[session] + 1}")
            if event.sequence <= previous.get(owner, -1):
                found.append(f"{event} follows record {previous[owner]} under the same owner")
            running[session].add(event.instance)
        else:
            running[session].discard(event.instance)
            if event.what == "end":
                newest[session] = max(newest[session], event.generation)
                finished[session] = max(finished[session], event.sequence)
                previous[owner] = event.sequence
    return found


class OpenOffsetCommit:
    """Another client's open transaction, which makes a group's offset for one partition unstable."""

    def __init__(self, fleet, partition):
        self.fleet, self.id = fleet, fleet.id + ".other"
        self.header = string(self.id)
        self.producer = struct.pack(">qh", *self.call(22, self.header + struct.pack(">i", NEVER_MS), "4xhqh"))
        self.call(25, self.header + self.producer + string(fleet.group), "4xh")
        offsets = struct.pack(">i", 1) + string(fleet.input) + struct.pack(">iiq", 1, partition, 0) + string("")
        self.call(28, self.header + string(fleet.group) + self.producer + offsets, f"{18 + len(fleet.input)}xh")

    def abort(self):
        self.call(26, self.header + self.producer + b"\0", "4xh")

    def call(self, key, body, layout):
        """Sends version 0 of a request to each node in turn until the coordinator accepts it."""
        def accepted():
            for address in self.fleet.bootstrap.split(","):
                with contextlib.closing(RawClient(address)) as client:
                    client.find_coordinator(self.id, 1)
                    client.find_coordinator(self.fleet.group, 0)
                    fields = struct.unpack_from(">" + layout, client.call(key, 0, body).data)
                if fields[0] == 0:
                    return fields
            return None

        return self.fleet.wait_until(accepted, f"request {key} is accepted")[1:]


class Fleet:
    """`kind` is processor or lanes. `with` creates the topics and finally kills all instances."""

    program = Path(BIN, "session_program")

    def __init__(self, bootstrap, kind, guarantee):
        self.bootstrap, self.kind, self.guarantee = bootstrap, kind, guarantee
        self.id = "f" + uuid.uuid4().hex[:8]
        self.group, self.input, self.output = self.id + "-lanes", self.id + ".in", self.id + ".out"
        self.dead_letter_topic = self.input + ".dlq"
        # No timeout expires unless a case shortens it.
        self.settings = {"session.timeout.ms": NEVER_MS // 3, "transaction.timeout.ms": NEVER_MS,
                         "session.rebalance.drain.max.ms": NEVER_MS, "session.workers.max": 64,
                         "session.commit.interval.ms": 100, "session.crashes.max": 0,
                         "default.api.timeout.ms": 60_000}
        self.processes = {}
        self.sent = collections.Counter()

    def __enter__(self):
        self.stack = contextlib.ExitStack()
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.file("journal").touch()
        self.file("client.properties").write_text("default.api.timeout.ms=60000\n")
        for topic, partitions in ((self.input, len(PARTITIONS)), (self.output, 1)):
            self.weir("topic", "create", topic, "--partitions", str(partitions))
        return self

    def __exit__(self, *_):
        self.stack.close()

    def file(self, name):
        return self.folder / name

    def run(self, *arguments, stdin="", log=True):
        location = ["--bootstrap-server", self.bootstrap, "--command-config", "client.properties"] if log else []
        return subprocess.run([Path(BIN, "weir"), *location, *arguments], input=stdin, text=True, cwd=self.folder,
                              capture_output=True, timeout=2 * TIMEOUT, check=False)

    def weir(self, *arguments, **keywords):
        done = self.run(*arguments, **keywords)
        assert done.returncode == 0, f"weir {arguments} exited with code {done.returncode}: {done.stderr}"
        return done.stdout

    def rows(self, *arguments, **keywords):
        return [json.loads(line) for line in self.weir("-o", "json", *arguments, **keywords).splitlines()]

    def wait_until(self, condition, what):
        deadline, pause = time.monotonic() + TIMEOUT, 0.05
        while not (result := condition()):
            assert time.monotonic() < deadline, f"timed out waiting until {what}"
            for name, process in self.processes.items():
                assert process.poll() is None, f"instance {name} exited with code {process.returncode}"
            time.sleep(pause)
            pause = min(1.5 * pause, 0.5)
        return result

    def start(self, name, settings=None):
        """An instance that is started again under the same name has the same state directory."""
        settings = {"kind": self.kind, "application.id": self.id, "processing.guarantee": self.guarantee,
                    "state.dir": self.file(f"state-{name}"), **self.settings, **(settings or {})}
        command = [self.program, self.bootstrap, self.folder, name, *(f"{k}={v}" for k, v in settings.items())]
        with open(self.file(f"{name}.out"), "wb") as output:
            process = self.stack.enter_context(subprocess.Popen(command, stdout=output, stderr=output))
        self.stack.callback(process.kill)
        self.processes[name] = process

    def signal(self, name, number):
        self.processes[name].send_signal(number)

    def await_exit(self, name, code=0):
        actual = self.processes.pop(name).wait(TIMEOUT)
        assert actual == code, f"instance {name} exited with code {actual}"

    def stop(self, name):
        self.signal(name, signal.SIGTERM)
        self.await_exit(name)

    def log(self, name):
        return self.file(f"{name}.out").read_text(errors="replace")

    def await_log(self, name, pattern):
        return self.wait_until(lambda: re.search(pattern, self.log(name)), f"{name} logs {pattern}")

    def address(self, name):
        return self.await_log(name, r"serving (\S+)\n")[1]

    def diagnostics(self):
        logs = "".join(f"\n== {path.name}\n{path.read_text(errors='replace')[-3000:]}"
                       for path in sorted(self.folder.glob("*.out")))
        return f"{logs}\n== journal\n{self.file('journal').read_text()[-1000:]}"

    @staticmethod
    def session(label, partition):
        keys = (f"{label}{n}" for n in itertools.count())
        return next(key for key in keys if java_partition(key, len(PARTITIONS)) == partition)

    def send(self, *sessions, gate=""):
        """Produces the next record of each session, in one call. Their handlers block while the file `gate` exists."""
        lines = []
        for session in sessions:
            lines.append(f"{session}={self.sent[session]} {gate}\n")
            self.sent[session] += 1
        self.weir("produce", self.input, "--parse-key", "--key-separator", "=", stdin="".join(lines))

    def mark(self, what, name):
        with open(self.file("journal"), "a", encoding="utf-8") as journal:
            journal.write(f"{what} {name} - 0 0\n")

    def events(self, what=None, session=None):
        rows = (line.split() for line in self.file("journal").read_text().split("\n")[:-1])
        return [Event(*row[:3], int(row[3]), int(row[4])) for row in rows
                if what in (None, row[0]) and session in (None, row[2])]

    def handled(self, session):
        return [event.sequence for event in self.events("end", session)]

    def await_event(self, what, sessions):
        """Waits for an event of each session's last record, and returns the instances that recorded them."""
        def instances():
            last = {event.session: event.instance for event in self.events(what)
                    if event.sequence == self.sent[event.session] - 1}
            return all(session in last for session in sessions) and [last[session] for session in sessions]

        return self.wait_until(instances, f"the journal has the {what} of the last records of {sessions}")

    def probe(self, partitions=PARTITIONS):
        """Has a new record handled in each partition, and returns {partition: instance}."""
        sessions = [self.session("probe", partition) for partition in partitions]
        self.send(*sessions)
        return dict(zip(partitions, self.await_event("end", sessions), strict=True))

    def describe_group(self):
        lines = self.run("group", "describe", self.group, "--members").stdout.splitlines()
        state, assignor = lines[1].split()[1:3] if lines else ("", "")
        return Group(state, assignor, [line.count(self.input + "-") for line in lines[4:]])

    def await_balance(self):
        """Waits until the running instances share the partitions evenly, and returns {instance: partitions}."""
        def is_balanced():
            state, _, counts = self.describe_group()
            return (state == "Stable" and len(counts) == len(self.processes)
                    and sum(counts) == len(PARTITIONS) and max(counts) - min(counts) <= 1)

        def owned():
            owners = self.probe() if is_balanced() else {}
            return set(owners.values()) == set(self.processes) and {
                name: [partition for partition in owners if owners[partition] == name] for name in self.processes}

        return self.wait_until(owned, f"{list(self.processes)} share the partitions")

    def await_commits(self):
        def is_committed():
            lines = self.run("-o", "json", "group", "describe", self.group).stdout.splitlines()
            rows = [json.loads(line) for line in lines]
            return len(rows) == len(PARTITIONS) and not any(row["lag"] for row in rows)

        self.wait_until(is_committed, "all records are committed")

    def read(self, topic):
        """{session: [the numbers in each value]}"""
        values = collections.defaultdict(list)
        for record in self.rows("consume", topic, "--isolation-level", "read_committed"):
            values[record["key"]].append(tuple(map(int, record["value"].split())))
        return values

    def dead_letters(self):
        records = self.read(self.dead_letter_topic)
        return {session: [value[0] for value in values] for session, values in records.items()}

    def finish(self, may_repeat=False):
        """Stops the instances, then compares the journal and the replies with a serial run."""
        self.await_event("end", list(self.sent))
        for name in list(self.processes):
            self.signal(name, signal.SIGTERM)
        for name in list(self.processes):
            self.await_exit(name)
        found = violations(self.events())
        assert not found, "\n".join(found[:10])
        # A transaction's markers are written after its commit has returned.
        self.wait_until(lambda: self.has_all_replies(self.read(self.output)), "every record has a reply")
        for session, replies in self.read(self.output).items():
            expected = expected_replies(self.sent[session])
            if may_repeat and self.guarantee == AT_LEAST_ONCE:
                assert replies[-1] == expected[-1], f"the last reply of {session} is an old one: {replies}"
                replies = list(dict.fromkeys(replies))
            assert replies == expected, f"the replies of {session} are {replies}, not {expected}"

    def has_all_replies(self, replies):
        return all(len({reply[0] for reply in replies[session]}) == count for session, count in self.sent.items())
