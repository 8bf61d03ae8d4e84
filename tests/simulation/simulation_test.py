"""Seeds and reduced scenarios of whole deployments, and the simulator's own parts."""

import dataclasses
import itertools
import json
import os
import random
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterable, Iterator
from unittest import mock

import pauses
import simulate
from balance import Snapshot, imbalance
from calls import Call, excess, longest_wait
from histories import differences
from plan import Event, Plan, generate, with_instances
from report import Failure, Report
from simulate import BIN, HERE, UNSUPPORTED, Outcome, simulate_all

FULL = os.environ.get("WEIR_TEST_FULL") == "1"
SEED = int(os.environ.get("WEIR_TEST_SEED") or (random.randrange(10**6) if FULL else 1))
JOBS = len(os.sched_getaffinity(0)) if FULL else 1
SHARD, SHARDS = map(int, os.environ.get("WEIR_TEST_SHARD", "1/1").split("/"))


def in_virtual_time(source: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [BIN / "virtual_time", "1", sys.executable, "-B", "-c", source],
        cwd=HERE,
        env=os.environ | {"WEIR_BIN_DIR": str(BIN), "WEIR_TEST_DATA": "", "PYTHONPATH": str(HERE.parent / "apps")},
        capture_output=True,
        text=True,
        check=False,
    )


def setUpModule() -> None:
    if (done := in_virtual_time("")).returncode == UNSUPPORTED:
        print(f"SKIPPED: {done.stderr}")
        raise unittest.SkipTest(done.stderr)


def schedules(path: str, count: int) -> Iterator[Plan]:
    plan = Plan.from_json((HERE / path).read_text(encoding="utf-8"))
    return (dataclasses.replace(plan, seed=plan.seed + step) for step in range(count))


def share_of(plans: Iterable[Plan]) -> Iterator[Plan]:
    return itertools.islice(plans, SHARD - 1, None, SHARDS)


class Case(unittest.TestCase):
    def assert_pass(self, plans: Iterable[Plan]) -> None:
        for outcome in simulate_all(share_of(plans), JOBS):
            with self.subTest(seed=outcome.plan.seed):
                if outcome.report.failures:
                    self.fail(
                        f"{outcome.line()}\n{outcome.details()}{outcome.plan.to_json()}{outcome.report.log[-4000:]}"
                    )


class Seeds(Case):
    def test_generated_deployments(self) -> None:
        self.assert_pass(map(generate, range(SEED, SEED + (1000 if FULL else 10))))

    def test_four_instances_of_a_pipeline(self) -> None:
        plans = (plan for seed in range(SEED, SEED + 1000) if "pipeline" in (plan := generate(seed)).workloads)
        self.assert_pass(with_instances(plan, 4) for plan in itertools.islice(plans, 200 if FULL else 2))

    def test_three_nodes_with_kills_repeat_their_trace(self) -> None:
        plans = (plan for seed in range(SEED, SEED + 1000) if (plan := generate(seed, "cluster")).has("kill"))
        for plan in share_of(itertools.islice(plans, 20 if FULL else 1)):
            fixed = dataclasses.replace(plan, pipeline=plan.seed)  # see "A seed repeats" in deployment_simulation.md
            first, second = (outcome.report for outcome in simulate_all([fixed, fixed], JOBS))
            with self.subTest(seed=plan.seed):
                self.assertGreater(first.switches, 10_000)
                self.assertEqual((first.trace, first.switches), (second.trace, second.switches))


class Scenarios(Case):
    def test_fixed_faults_stay_fixed(self) -> None:
        for path in sorted(HERE.glob("scenarios/*.json")):
            with self.subTest(path.stem):
                self.assert_pass(schedules(f"scenarios/{path.name}", 20 if FULL else 1))

    def test_a_pause_beyond_its_bound_is_found(self) -> None:
        (plan,) = schedules("scenarios/kill_costs_at_most_15_seconds.json", 1)
        outcome = simulate.simulate(dataclasses.replace(plan, pause_max=5))  # less than a session
        self.assertEqual([failure.kind for failure in outcome.report.failures], ["pause"], outcome.details())


class Idle(unittest.TestCase):
    def test_an_idle_deployment_sends_few_requests(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            done = in_virtual_time(f"import soak; soak.print_idle_requests({folder!r})")
        self.assertEqual(done.returncode, 0, done.stderr)
        requests = json.loads(done.stdout)
        self.assertGreater(requests["Heartbeat"], 1)  # so the counts are real
        self.assertLessEqual(requests["Fetch"], 8, requests)
        self.assertLessEqual(requests["Metadata"], 8, requests)  # no missing topic is polled
        self.assertLessEqual(sum(requests.values()), 56, requests)


def first_pause(*samples: tuple[float, str, int | None, int], grows_at: float = 99) -> float | None:
    """Each sample has its time, a letter for each running instance, the committed offset and the end."""
    judge = pauses.Judge()
    for time, running, offset, end in samples:
        lag = None if offset is None else end - offset
        row = {"group": "g", "topic": "in", "partition": 0, "currentOffset": offset, "logEndOffset": end, "lag": lag}
        if judge.add(pauses.Sample(time, time + 0.5, frozenset(running), time >= grows_at, [row]), 5):
            return time
    return None


def snapshot(*threads: str, state: str = "RUNNING") -> Snapshot:
    """Of an application with 3 and 2 tasks. Each thread is given by the ids of its tasks."""
    tasks = [
        {"task": task, "thread": number} | ({"subTopology": 1} if task[0] == "1" else {})
        for number, ids in enumerate(threads)
        for task in ids.split()
    ]
    return {"state": state, "taskCounts": [3, 2], "threads": [{} for _ in threads], "tasks": tasks}


class Judges(unittest.TestCase):
    def test_a_pause_counts_from_the_end_of_the_sample_that_saw_the_record(self) -> None:
        self.assertEqual(first_pause((0, "a", 3, 4), (5.4, "a", 3, 4), (5.6, "a", 3, 4)), 5.6)
        self.assertEqual(first_pause((0, "a", None, 4), (6, "a", None, 4)), 6)

    def test_a_record_can_wait_too_long_while_its_partition_advances(self) -> None:
        self.assertEqual(first_pause((0, "a", 0, 9), (3, "a", 4, 9), (6, "a", 8, 9)), 6)

    def test_a_steady_lag_or_an_idle_partition_is_no_pause(self) -> None:
        self.assertIsNone(first_pause((0, "a", 0, 4), (4, "a", 4, 8), (8, "a", 8, 12), (12, "a", 12, 16)))
        self.assertIsNone(first_pause((0, "a", 4, 4), (9, "a", 4, 5)))
        self.assertIsNone(first_pause((0, "a", None, 0), (9, "a", None, 0)))

    def test_a_pause_continues_through_a_rolling_deployment_but_not_a_restart(self) -> None:
        self.assertEqual(first_pause((0, "a", 3, 4), (3, "ab", 3, 4), (6, "b", 3, 4)), 6)
        self.assertEqual(first_pause((0, "a", 3, 4), (3, "b", 3, 4), (6, "b", 3, 4), (9, "b", 3, 4)), 9)

    def test_a_growth_starts_the_count_again(self) -> None:
        self.assertIsNone(first_pause((0, "a", 3, 4), (3, "a", 3, 4), (6, "a", 3, 4), grows_at=3))

    def test_the_bound_has_a_commit_interval_for_each_stage(self) -> None:
        plan = Plan(1, "server", ["pipeline"], settings={"pipeline": {"commit.interval.ms": 1000}})
        rows = [{"group": "g", "topic": topic} for topic in ("in", "a-repartition", "a-repartition", "b-repartition")]
        self.assertEqual(pauses.bound(plan, rows), 8)
        self.assertEqual(pauses.bound(dataclasses.replace(plan, pause_max=15), rows), 15)

    def test_each_stage_must_be_even_among_all_threads(self) -> None:
        self.assertIsNone(imbalance({"a": snapshot("0_0 0_1 1_0"), "b": snapshot("0_2 1_1")}))
        self.assertIsNone(imbalance({"a": snapshot("0_0 1_0", "0_1"), "b": snapshot("0_2", "1_1")}))
        self.assertIn("sub-topology 0", imbalance({"a": snapshot("0_0 0_1 0_2"), "b": snapshot("1_0 1_1")}) or "")
        self.assertIn("sub-topology 1", imbalance({"a": snapshot("0_0 1_0 1_1", "0_1"), "b": snapshot("0_2")}) or "")
        self.assertTrue(imbalance({"a": snapshot("0_0 0_1 1_0"), "b": snapshot("0_2 1_1", "")}))

    def test_each_task_must_run_once_in_a_running_instance(self) -> None:
        for other in (snapshot("0_2"), snapshot("0_2 1_0"), snapshot("0_2 1_1", state="REBALANCING"), None):
            with self.subTest(other):
                self.assertTrue(imbalance({"a": snapshot("0_0 0_1 1_0"), "b": other}))

    def test_more_instances_leave_the_rest_of_a_plan_as_it_is(self) -> None:
        for plan in map(generate, range(300)):
            larger = Plan.from_json(with_instances(plan, 4).to_json())
            added = [event for event in larger.events if event.target in ("pipeline-3", "pipeline-4")]
            self.assertEqual([event for event in larger.events if event not in added], plan.events)
            self.assertEqual(larger.instance_count("pipeline"), 4 if "pipeline" in plan.workloads else 2)
            self.assertEqual(with_instances(plan, 2), plan)


class Tools(unittest.TestCase):
    def test_a_year_passes_at_once(self) -> None:
        done = in_virtual_time("import time; time.sleep(366 * 86400); print(time.strftime('%F', time.gmtime()))")
        self.assertEqual(done.stdout, "2024-11-16\n", done.stderr)

    def test_a_deadlock_ends_the_run(self) -> None:
        done = in_virtual_time("import threading; threading.Event().wait()")
        self.assertEqual((done.returncode, done.stderr), (99, "virtual time: every thread waits without a deadline\n"))

    def test_waiting_for_the_output_of_a_child_passes_the_turn(self) -> None:
        done = in_virtual_time("""
import subprocess, time
began = time.monotonic()
print(subprocess.run(["cat"], input=b"x", capture_output=True, timeout=9).stdout)
try:
    subprocess.run(["sleep", "1000"], capture_output=True, timeout=500)
except subprocess.TimeoutExpired:
    print(round(time.monotonic() - began))
""")
        self.assertEqual(done.stdout, "b'x'\n500\n", done.stderr)

    def test_a_cut_delays_and_a_reset_drops(self) -> None:
        done = in_virtual_time("""
import control, os, socket, time
listener = socket.create_server(("127.0.0.1", 80))
client = socket.create_connection(("127.0.0.1", 80))
server, began = listener.accept()[0], time.monotonic()
control.cut(os.getpid(), 0, 30)
client.sendall(b"one")
print(server.recv(9), round(time.monotonic() - began))
client.sendall(b"two")
control.reset(os.getpid(), 0)
server.recv(9)
""")
        self.assertEqual(done.stdout, "b'one' 30\n")
        self.assertIn("ConnectionResetError", done.stderr)

    def test_each_kind_of_difference_is_named(self) -> None:
        for found, kinds in (
            ("abc", []),
            ("abbc", ["repeat"]),
            ("acb", ["order"]),
            ("ab", ["wrong"]),
            ("abcd", ["wrong"]),
        ):
            with self.subTest(found):
                self.assertEqual([one.kind for one in differences("s", {"k": list("abc")}, {"k": list(found)})], kinds)

    def test_a_burst_or_a_steady_excess_breaks_a_rate_limit(self) -> None:
        self.assertEqual(excess([step / 4 for step in range(100)], 4), 0)
        self.assertGreater(excess([step / 4.1 for step in range(100)], 4), 0)
        self.assertGreater(excess([0, 9, 9], 4), 0)

    def test_a_wait_ends_with_the_first_call_that_has_the_record(self) -> None:
        calls = [Call("one", "k", 0, 1, 10), Call("one", "k", 1, 2, 15), Call("two", "k", 2, 1, 30)]
        self.assertEqual(longest_wait(calls, {("k", 0): 0, ("k", 2): 11}), (4, ("k", 2)))

    def test_plans_with_unknown_names_are_refused(self) -> None:
        for seed in range(300):
            self.assertEqual(Plan.from_json(generate(seed).to_json()), generate(seed))
        for event in (Event(0, "kil", "pipeline-1"), Event(0, "kill", "node-2"), Event(0, "grow", "sessions")):
            with self.subTest(event), self.assertRaisesRegex(ValueError, "is none of"):
                Plan.from_json(Plan(1, "server", ["pipeline"], events=[event]).to_json())

    def test_a_failure_is_reduced_to_what_causes_it(self) -> None:
        def fails_with_a_kill_and_a_growth(plan: Plan) -> Outcome:
            fails = plan.has("kill") and plan.has("grow") and plan.setting("pipeline", "b")
            return Outcome(plan, Report([Failure("wrong", "pipeline", "")] if fails else []))

        kill, grow = Event(1, "kill", "pipeline-1"), Event(2, "grow", "pipeline")
        plan = Plan(
            1,
            "cluster",
            ["pipeline", "mirror"],
            settings={"pipeline": {"a": 1, "b": 2}},
            events=[Event(0, "pause", "node-1"), kill, Event(0, "stop", "mirror-1"), grow, Event(0, "idle")],
        )
        with mock.patch("simulate.simulate", fails_with_a_kill_and_a_growth):
            reduced = simulate.reduce(fails_with_a_kill_and_a_growth(plan)).plan
        self.assertEqual(
            Plan.from_json(reduced.to_json()),
            Plan(1, "server", ["pipeline"], settings={"pipeline": {"b": 2}}, events=[kill, grow]),
        )
