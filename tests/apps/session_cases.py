"""What sessions must do through deployments, pauses and outages, on any cluster.

Handlers are driven by files. Timeouts are beyond the tests' deadline unless a case needs them to expire.
"""
import collections
import concurrent.futures
import random
import re
import signal
import threading
import time
import unittest

from mirror_cases import java_partition
from session_fleet import AT_LEAST_ONCE, EXACTLY_ONCE, PARTITIONS, Fleet, OpenOffsetCommit
from support import FULL, SEED

MODES = [(kind, guarantee) for kind in ("processor", "lanes") for guarantee in (AT_LEAST_ONCE, EXACTLY_ONCE)]
PROCESSOR, EXACT_PROCESSOR, LANES, EXACT_LANES = MODES
EXPIRES = {"session.timeout.ms": 5000}


def served(fleet):
    """Settings for an instance with an HTTP endpoint. Such a pipeline does not stop cleanly."""
    return {"kind": "served-lanes"} if fleet.kind == "lanes" else {}


def status(fleet, name):
    return fleet.rows("session", "list", "--http", fleet.address(name), log=False)[0]


def kill(fleet, name):
    fleet.mark("crash", name)
    fleet.signal(name, signal.SIGKILL)
    fleet.await_exit(name, -signal.SIGKILL)


def block_session_of(fleet, name, followers=0):
    """Returns a session whose first record blocks in that instance until the file `gate` is removed."""
    session = fleet.session("slow", fleet.await_balance()[name][0])
    fleet.file("gate").touch()
    fleet.send(*[session] * (1 + followers), gate="gate")
    started = fleet.wait_until(lambda: fleet.events("start", session), f"{session} starts")
    assert started[0].instance == name, started
    return session


def quarantine_outlasts_its_owner(fleet):
    fleet.settings |= {"session.on.exhausted": "quarantine", "session.retry.max.attempts": 2}
    session = fleet.session("s", 0)

    def send_to_quarantine():
        fleet.send(session)
        expected = list(range(1, fleet.sent[session]))
        fleet.wait_until(lambda: fleet.dead_letters().get(session) == expected or fleet.handled(session) != [0],
                         f"records {expected} are dead-lettered")
        assert fleet.handled(session) == [0], fleet.handled(session)

    fleet.start("a")
    fleet.send(session)
    fleet.await_event("end", [session])
    fleet.file(f"down-{session}").touch()
    send_to_quarantine()
    fleet.file(f"down-{session}").unlink()
    send_to_quarantine()
    fleet.stop("a")
    fleet.start("a")
    send_to_quarantine()
    fleet.start("b")
    fleet.await_balance()
    send_to_quarantine()
    fleet.stop("a")
    send_to_quarantine()

    def shown():
        done = fleet.run("session", "show", session, "--group", fleet.group, "--state-dir", fleet.file("state-b"))
        return re.search(rf"(?m)^{session} +{fleet.input} +0 +quarantined +5 +{fleet.input}/0/\d+$", done.stdout)

    fleet.wait_until(shown, "the tool shows the quarantine")

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        sending = pool.submit(fleet.send, session)
        fleet.weir("dlq", "redrive", fleet.dead_letter_topic, "--execute")
        sending.result()
    fleet.send(session)
    fleet.finish()
    assert fleet.handled(session) == list(range(8)), fleet.handled(session)


def resumed_instance_starts_nothing(fleet):
    fleet.start("a")
    fleet.start("b", EXPIRES)
    session = block_session_of(fleet, "b", followers=20)
    fleet.mark("crash", "b")
    fleet.signal("b", signal.SIGSTOP)
    fleet.wait_until(lambda: len(fleet.events("start", session)) == 2, "a takes over")
    fleet.file("gate").unlink()
    fleet.send(session)
    fleet.await_event("end", [session])
    fleet.await_commits()
    fleet.signal("b", signal.SIGCONT)
    fleet.await_balance()
    fleet.finish(may_repeat=True)
    assert [event.sequence for event in fleet.events("start", session) if event.instance == "b"] == [0]


def closing_instance_keeps_its_partition(fleet):
    fleet.start("a")
    fleet.start("b")
    session = block_session_of(fleet, "a", followers=2)
    commits_prefix = (fleet.kind, fleet.guarantee) == EXACT_PROCESSOR
    serving = [partition for partition, owner in fleet.probe().items() if owner == "b" or not commits_prefix]
    fleet.signal("a", signal.SIGTERM)
    # Version 0.2 left the group after 8 seconds, whatever the settings.
    watched_until = time.monotonic() + 10
    while time.monotonic() < watched_until:
        fleet.probe(serving)
        time.sleep(1)
    fleet.await_log("a", rf"(?m)^WARN .*waits for running handlers.*{session}")
    fleet.start("c")
    fleet.wait_until(lambda: len(fleet.describe_group().members) == 3 or len(fleet.events("start", session)) > 1,
                     "c joins")
    assert len(fleet.events("start", session)) == 1, fleet.events("start", session)
    fleet.file("gate").unlink()
    fleet.await_exit("a")
    fleet.finish()
    assert fleet.handled(session) == [0, 1, 2], fleet.handled(session)


def closing_instance_warns_at_its_deadline(fleet):
    fleet.start("a", {"session.rebalance.drain.max.ms": 1000})
    fleet.start("b")
    session = block_session_of(fleet, "a")
    fleet.signal("a", signal.SIGTERM)
    fleet.wait_until(lambda: len(fleet.events("start", session)) == 2, "b takes over")
    fleet.await_log("a", rf"(?m)^(?=.*concurrently).*{session}")


def new_owner_aborts_a_dead_transaction(fleet):
    fleet.start("a")
    fleet.start("b", EXPIRES)
    session = fleet.session("s", fleet.await_balance()["b"][0])
    fleet.await_commits()
    fleet.mark("crash", "b")
    fleet.file("crash-b").touch()
    fleet.send(session, session)
    fleet.await_exit("b", -signal.SIGKILL)
    fleet.probe()
    fleet.send(session)
    fleet.finish(may_repeat=True)


def unstable_offset_delays_one_partition(fleet):
    transaction = OpenOffsetCommit(fleet, 0)
    session = fleet.session("s", 0)
    fleet.send(session)
    fleet.start("a")
    fleet.probe(PARTITIONS[1:])
    fleet.await_log("a", rf"(?im)^(?=.*warn)(?=.*transaction).*{fleet.input}-0")
    if fleet.kind == "processor":
        fleet.wait_until(lambda: [row["partition"] for row in status(fleet, "a")["waiting"]] == [0],
                         "the status shows the waiting partition")
    fleet.stop("a")
    fleet.start("a")
    fleet.probe(PARTITIONS[1:])
    assert not fleet.events("start", session)
    transaction.abort()
    fleet.finish()


def outage_dead_letters_nothing(fleet):
    """The limits are the defaults, 15 attempts and 2 minutes. Only the backoff is shortened."""
    fleet.settings |= {"session.retry.backoff.base.ms": 10, "session.retry.backoff.max.ms": 100}
    sessions = [fleet.session(f"s{n}-", 0) for n in range(40)]  # in one batch, so that they fail together
    fleet.start("a")
    fleet.probe()
    fleet.file("down").touch()
    fleet.send(*sessions, *sessions)

    def is_past_the_limit():
        failures = collections.Counter(event.session for event in fleet.events("fail") if event.sequence == 0)
        return max(failures.values(), default=0) > 20 or any(event.sequence for event in fleet.events("start")
                                                             if event.session in sessions)

    fleet.wait_until(is_past_the_limit, "a record has used up its attempts")
    assert fleet.dead_letters() == {}, fleet.dead_letters()
    fleet.await_log("a", r"(?im)^(?=.*outage).*the dependency is down")
    fleet.file("down").unlink()
    fleet.finish()
    assert fleet.dead_letters() == {}, fleet.dead_letters()


def poisoned_record_is_dead_lettered(fleet):
    fleet.settings |= {"session.retry.backoff.base.ms": 10, "session.retry.backoff.max.ms": 100}
    fleet.start("a")
    fleet.file("down-s").touch()
    fleet.send("s")
    fleet.await_log("a", r"(?im)^(?=.*dead-letter).*the dependency is down")
    fleet.wait_until(lambda: fleet.dead_letters() == {"s": [0]}, "the record is dead-lettered")
    assert len(fleet.events("fail")) == 15, fleet.events("fail")


def other_sessions_run_during_a_revocation(fleet):
    slow = [fleet.session("slow", partition) for partition in PARTITIONS]
    fleet.start("a")
    fleet.file("gate").touch()
    fleet.send(*slow, gate="gate")
    fleet.await_event("start", slow)
    fleet.start("b")

    def staying():
        rows = status(fleet, "a")["partitions"]
        found = [row["partition"] for row in rows if "hand_over" not in row["paused"]]
        return len(found) == 2 and found

    if fleet.guarantee == EXACTLY_ONCE:  # it commits only a prefix, so the revoked partitions pause
        fleet.probe(fleet.wait_until(staying, "a hands over two partitions"))
    else:
        fleet.await_log("a", "keeping partitions until their handlers return")
        assert set(fleet.probe().values()) == {"a"}
    fleet.file("gate").unlink()
    fleet.await_balance()
    fleet.finish()


def group_of_version_0_2_is_upgraded_one_at_a_time(fleet):
    sessions = [f"s{n}" for n in range(12)]
    for name in "ab":
        fleet.start(name, {"assignor": "range"})
    fleet.await_balance()
    for name in "ab":
        fleet.send(*sessions)
        fleet.stop(name)
        fleet.send(*sessions)
        fleet.start(name)
        fleet.await_balance()
    fleet.wait_until(lambda: fleet.describe_group().assignor == "cooperative-sticky", "the group cooperates")
    fleet.send(*sessions)
    fleet.finish()


def tool_sees_the_group_or_says_what_it_misses(fleet):
    def unseen(*arguments, **keywords):
        rows = fleet.rows("session", "list", *arguments, **keywords)
        return [row for row in rows if row["group"] == fleet.group][0]["unseenPartitions"]

    def numbers(rows):
        return [row["partition"] for row in rows]

    for name in "ab":
        fleet.start(name, served(fleet))
    owned = fleet.await_balance()
    fleet.await_commits()
    session, idle = block_session_of(fleet, "a"), fleet.session("idle", owned["b"][0])
    a, b = (("--http", fleet.address(name)) for name in "ab")
    stuck = rf"(?m)^{session} +{fleet.input} +{owned['a'][0]} +\d+ +running "

    # An instance that is slow to answer returns its previous status.
    fleet.wait_until(lambda: numbers(unseen(*a, log=False)) == owned["b"], "b's partitions are not seen")
    fleet.wait_until(lambda: unseen(*a, *b, log=False) == [], "all partitions are seen")
    partial = fleet.weir("session", "list", *a, log=False)
    assert "Not seen: no current status of 2 partitions" in partial
    assert "has died, has weir.http.pages=probes, or has a token" in partial
    fleet.wait_until(lambda: [row["lag"] for row in unseen(*b)] == [1, 0], "the log shows the lag of a's partitions")
    assert all(row["clientId"] and row["host"] for row in unseen(*b))
    assert numbers(unseen()) == list(PARTITIONS)
    assert f"Group: {fleet.group}\tState: unknown" in fleet.weir("session", "list", "--group", fleet.group)

    wrong = fleet.run("session", "show", *b, session, log=False)
    assert wrong.returncode == 3 and f"{fleet.input}-{owned['a'][0]}" in wrong.stderr, wrong
    assert "not assigned to this instance" in wrong.stdout and "no unfinished record" not in wrong.stdout, wrong
    assert fleet.run("session", "show", session, "--group", fleet.group).returncode == 3
    fleet.wait_until(lambda: re.search(stuck, fleet.run("session", "show", session, *a, *b, log=False).stdout),
                     "the owner shows the session")
    fleet.wait_until(lambda: "has no unfinished record" in fleet.weir("session", "show", idle, *b, log=False),
                     "the owner knows that the session is idle")
    group = fleet.id if fleet.kind == "lanes" else fleet.group
    fleet.wait_until(
        lambda: re.search(stuck, fleet.weir("session", "list", "--group", group, "--state-dir", fleet.file("state-a"))),
        "the status file has the session")


def reset_applies_nothing_twice(fleet):
    fleet.settings |= {"session.on.exhausted": "block"}
    stuck, session = fleet.session("stuck", 0), fleet.session("s", 0)
    reset = ("group", "reset", fleet.group, "--topic", fleet.input, "--partition", "0", "--execute")
    fleet.file(f"down-{stuck}").touch()
    fleet.send(stuck, session, session, session)
    fleet.start("a")
    fleet.await_event("end", [session])
    fleet.stop("a")
    fleet.weir(*reset, "--to-offset", "1")
    fleet.start("a")
    fleet.send(session)
    fleet.await_event("end", [session])
    fleet.stop("a")
    # The default transaction of a processor commits nothing above a stuck record.
    if (fleet.kind, fleet.guarantee) != EXACT_PROCESSOR:
        assert fleet.handled(session) == [0, 1, 2, 3], fleet.handled(session)
    first, *_, last = fleet.events("end", session)
    assert first.generation < last.generation, (first, last)
    for command in ((*reset, "--to-earliest"), ("group", "delete", fleet.group)):
        refused = fleet.run(*command)
        assert refused.returncode == 2 and "applied twice" in refused.stderr, refused


def spare_instance_leaves_at_once(fleet):
    for name in "abcd":
        fleet.start(name)
    fleet.await_balance()
    fleet.start("e")
    fleet.wait_until(lambda: sorted(fleet.describe_group().members) == [0, 1, 1, 1, 1], "one instance has no partition")
    (spare,) = set(fleet.processes) - set(fleet.probe().values())
    fleet.stop(spare)
    fleet.await_balance()
    fleet.finish(may_repeat=True)  # the rebalances can refuse a commit


def families_follow_a_growth(fleet):
    sessions = [f"s{n}" for n in range(48)]

    def owners():
        fleet.send(*sessions)
        return fleet.await_event("end", sessions)

    def shares():
        found = {(java_partition(session, 4), name) for session, name in zip(sessions, owners(), strict=True)}
        return sorted(collections.Counter(name for _, name in found).values())

    fleet.start("a")
    fleet.start("b")
    fleet.await_balance()
    before = owners()
    slow = next(session for session in sessions if java_partition(session, 12) == 4)
    fleet.file("gate").touch()
    fleet.send(slow, gate="gate")
    fleet.weir("topic", "grow", fleet.input, "--partitions", "12", "--wait", "1")
    fleet.send(*sessions)
    fleet.await_event("end", [session for session in sessions if java_partition(session, 12) not in (4, 8)])
    assert fleet.handled(slow) == [0], fleet.handled(slow)
    fleet.file("gate").unlink()
    assert owners() == before
    generations = {(event.session, event.generation) for event in fleet.events("end") if event.session in sessions}
    assert len(generations) == len(sessions), "a family was assigned again"
    fleet.start("c")
    fleet.start("d")
    fleet.wait_until(lambda: shares() == [1, 1, 1, 1], "each instance has one family")
    fleet.finish(may_repeat=True)  # the rebalances can refuse a commit


# Each case, and the modes in which it runs without WEIR_TEST_FULL.
CASES = {
    spare_instance_leaves_at_once: [PROCESSOR],
    quarantine_outlasts_its_owner: [PROCESSOR, EXACT_LANES],
    closing_instance_keeps_its_partition: [EXACT_PROCESSOR, LANES],
    resumed_instance_starts_nothing: [PROCESSOR, EXACT_LANES],
    new_owner_aborts_a_dead_transaction: [EXACT_PROCESSOR, EXACT_LANES],
    unstable_offset_delays_one_partition: [PROCESSOR, EXACT_LANES],
    tool_sees_the_group_or_says_what_it_misses: [PROCESSOR, LANES],
    families_follow_a_growth: [PROCESSOR, EXACT_LANES],
    reset_applies_nothing_twice: [PROCESSOR, EXACT_LANES],
    closing_instance_warns_at_its_deadline: [PROCESSOR],
    outage_dead_letters_nothing: [PROCESSOR],
    poisoned_record_is_dead_lettered: [LANES],
    other_sessions_run_during_a_revocation: [PROCESSOR],
    group_of_version_0_2_is_upgraded_one_at_a_time: [PROCESSOR],
}
# Lanes have always been cooperative.
PROCESSORS_ONLY = (other_sessions_run_during_a_revocation, group_of_version_0_2_is_upgraded_one_at_a_time)


class Turmoil:
    """Three instances under load, while instances and nodes come and go. `nodes` has kill() and start()."""

    def __init__(self, fleet, nodes, node_ids):
        self.fleet, self.nodes, self.node_ids = fleet, nodes, list(node_ids)
        self.random = random.Random(SEED)
        self.names = (f"i{n}" for n in range(1000))
        self.busy = [f"busy{n}" for n in range(24)]
        self.slow = [fleet.session(label, partition) for label in ("slow", "slower") for partition in PARTITIONS]
        fleet.settings |= {"session.timeout.ms": 10_000}

    def run(self):
        for _ in range(3):
            self.fleet.start(next(self.names))
        self.fleet.await_balance()
        actions = [self.add_and_stop, self.kill, self.pause, self.kill_node] * 2
        self.random.shuffle(actions)
        for action in actions:
            action(self.random.choice(sorted(self.fleet.processes)))
            self.fleet.await_balance()
        self.fleet.finish(may_repeat=True)

    def block(self):
        self.fleet.file("gate").touch()
        self.fleet.send(*self.slow * 3, gate="gate")
        self.fleet.wait_until(
            lambda: all(self.fleet.events("start", session)[-1:] and
                        self.fleet.events("start", session)[-1].sequence == self.fleet.sent[session] - 3
                        for session in self.slow), "the slow sessions block")

    def under_load(self, action):
        """Runs `action` while records arrive, until all of them are handled."""
        done = threading.Event()

        def feed():
            while not done.wait(0.2):
                self.fleet.send(*self.busy * 2)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            self.fleet.send(*self.busy)
            feeding = pool.submit(feed)
            try:
                action()
            finally:
                done.set()
            feeding.result()
        self.fleet.await_event("end", self.busy + self.slow)

    def add_and_stop(self, name):
        def action():
            self.fleet.start(next(self.names))
            self.fleet.wait_until(lambda: len(self.fleet.describe_group().members) == 4, "an instance joins")
            self.fleet.signal(name, signal.SIGTERM)
            closing = self.fleet.processes.pop(name)
            time.sleep(self.random.uniform(0, 3))
            self.fleet.file("gate").unlink()
            self.fleet.processes[name] = closing
            self.fleet.await_exit(name)

        self.block()
        self.under_load(action)

    def kill(self, name):
        def action():
            time.sleep(self.random.uniform(0, 1))
            kill(self.fleet, name)
            self.fleet.file("gate").unlink()
            self.fleet.start(next(self.names))
            self.fleet.probe()

        self.block()
        self.under_load(action)

    def pause(self, name):
        """The signal comes while all handlers block: nothing can prevent an attempt that is about to start."""
        def action():
            self.fleet.file("gate").unlink()
            self.fleet.await_event("end", self.slow)
            self.fleet.signal(name, signal.SIGCONT)
            self.fleet.await_balance()

        self.block()
        self.fleet.mark("crash", name)
        self.fleet.signal(name, signal.SIGSTOP)
        self.under_load(action)
        self.fleet.mark("recovered", name)

    def kill_node(self, _):
        """Any instance may lose its membership while the coordinator moves."""
        node = self.random.choice(self.node_ids)

        def action():
            self.nodes.kill(node)
            self.fleet.file("gate").unlink()
            self.fleet.probe()
            self.nodes.start(node)
            self.fleet.await_balance()

        self.block()
        for name in self.fleet.processes:
            self.fleet.mark("crash", name)
        self.under_load(action)
        for name in self.fleet.processes:
            self.fleet.mark("recovered", name)


class SessionCase(unittest.TestCase):
    def run_case(self, bootstrap, case, mode):
        with Fleet(bootstrap, *mode) as fleet:
            try:
                case(fleet)
            except Exception as error:
                raise AssertionError(f"{error}\n{fleet.diagnostics()}") from error

    def run_cases(self, bootstrap):
        """Concurrently, because they mostly wait."""
        rows = [(case, mode) for case, modes in CASES.items() for mode in (MODES if FULL else modes)
                if mode[0] == "processor" or case not in PROCESSORS_ONLY]
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            results = [(case, mode, pool.submit(self.run_case, bootstrap, case, mode)) for case, mode in rows]
        for case, mode, result in results:
            with self.subTest(case.__name__, mode=mode):
                result.result()

    def run_turmoil(self, nodes, node_ids, modes):
        for mode in modes:
            with self.subTest(mode=mode, seed=SEED):
                self.run_case(nodes.bootstrap, lambda fleet: Turmoil(fleet, nodes, node_ids).run(), mode)
