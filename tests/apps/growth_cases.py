"""What pipelines and sessions must do while their topics grow, on any log. No instance may exit."""
import concurrent.futures
import contextlib
import itertools
import signal
import struct
import time
import unittest
from collections.abc import Callable
from pathlib import Path

from growth_fleet import KEYS, GrowthFleet
from mirror_cases import java_partition
from nodes import Nodes
from raw_client import RawClient, string
from session_fleet import AT_LEAST_ONCE, EXACTLY_ONCE
from support import TIMEOUT

Mode = tuple[str, str]
Scenario = Callable[[GrowthFleet], None]
MODES = list(itertools.product(("processor", "lanes"), (AT_LEAST_ONCE, EXACTLY_ONCE)))
PROCESSOR, EXACT_PROCESSOR, LANES, EXACT_LANES = MODES


def start_and_catch_up(fleet: GrowthFleet, instances: int = 1) -> None:
    for pipeline, sessions in ("pa", "qb")[:instances]:
        fleet.start_pipeline(pipeline)
        fleet.start(sessions)
    fleet.send_rounds(7)
    fleet.check_pipeline()
    fleet.await_event("end", KEYS)


def inputs_and_outputs_grow_under_traffic(fleet: GrowthFleet) -> None:
    start_and_catch_up(fleet, instances=1 if fleet.data else 2)
    with fleet.traffic():
        fleet.grow(fleet.input, 12)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(lambda row: fleet.grow(*row), [(fleet.right, 8), (fleet.application + ".results", 8),
                                                         (fleet.output, 3, "--key-hash", "murmur2")]))
    fleet.check_all()


def stopped_applications_catch_up(fleet: GrowthFleet) -> None:
    """Also with a new application that replays both growths, and with more tasks."""
    start_and_catch_up(fleet)
    fleet.stop("p")
    fleet.stop("a")
    with fleet.traffic():
        fleet.grow(fleet.input, 8)
        fleet.grow(fleet.right, 16)
        fleet.grow(fleet.input, 16)
    fleet.start_pipeline("p")
    fleet.start("a")
    fleet.weir("topic", "create", fleet.id + "-new.results")
    fleet.start_pipeline("new", {"application.id": fleet.id + "-new"})
    fleet.check_pipeline(fleet.id + "-new")
    fleet.stop("new")
    split_tasks(fleet)
    fleet.check_all()


def split_tasks(fleet: GrowthFleet) -> None:
    fleet.check_pipeline()
    fleet.stop("p")
    fleet.start_pipeline("p", {"weir.upgrade.accept": f"split:{fleet.input}"})
    fleet.send_rounds(7)
    fleet.check_pipeline()
    counts = [fleet.rows("topic", "describe", topic)[0]["partitions"]
              for topic in (fleet.input, fleet.application + "-history-changelog")]
    assert len(counts[0]) == len(counts[1]), "the application has kept its tasks"


def a_stale_record_in_another_task_is_reported(fleet: GrowthFleet) -> None:
    """The inputs grow while they are empty, so each partition gets its own task."""
    for topic in (fleet.input, fleet.right):
        fleet.grow(topic, 8)
    start_and_catch_up(fleet)
    key = next(key for key in map("stale{}".format, itertools.count()) if java_partition(key, 8) >= 4)

    def send(count: int) -> None:
        fleet.weir("produce", fleet.input, "--key-separator", "=", "--partition", str(java_partition(key, count)),
                   stdin=f"{key}=0\n")

    send(4)
    fleet.await_log("p", "earlier partition count; its records reach another task")
    fleet.await_log("a", "a producer still uses an earlier partition count")
    send(8)
    assert fleet.processes["p"].wait(TIMEOUT) != 0
    assert "A key must stay in one partition" in fleet.log("p")


def keys_placed_by_crc32_keep_their_order(fleet: GrowthFleet) -> None:
    fleet.producer_names, fleet.partitioner = ["librdkafka"], "consistent_random"
    start_and_catch_up(fleet)
    with fleet.traffic():
        fleet.grow(fleet.input, 8)
    assert fleet.rows("topic", "describe", fleet.input)[0]["config"]["weir.key.hash"] == "crc32"
    fleet.check_all()


def growth_by_another_tool_is_exact(fleet: GrowthFleet) -> None:
    """The pipeline has a backlog on both sides of the growth, and the sessions run through it."""
    start_and_catch_up(fleet)
    fleet.stop("p")
    fleet.send_rounds(7)
    fleet.run("topic", "alter", fleet.input, "--config", "weir.key.hash=none")  # Kafka has no such setting
    with contextlib.closing(RawClient(fleet.bootstrap.split(",")[0])) as client:  # CreatePartitions
        body = struct.pack(">i", 1) + string(fleet.input) + struct.pack(">iii?", 8, -1, 30_000, False)
        reply = client.call(37, 0, body)
    assert struct.unpack_from(">h", reply.data, 8 + len(string(fleet.input))) == (0,)
    fleet.wait_until(lambda: len(fleet.rows("topic", "describe", fleet.input)[0]["partitions"]) == 8, "it has grown")
    fleet.restart_producers()
    fleet.send_rounds(12)
    fleet.start_pipeline("p")
    fleet.check_all()


def key_moving(parent: int, child: int) -> str:
    keys = (f"s{n}" for n in itertools.count())
    return next(key for key in keys if (java_partition(key, 4), java_partition(key, 8)) == (parent, child))


def stuck_session_holds_only_its_family(fleet: GrowthFleet) -> None:
    stuck, sibling, other = key_moving(0, 0), key_moving(0, 4), key_moving(1, 5)
    fleet.start("a")
    fleet.file("gate").touch()
    fleet.send(stuck, gate="gate")
    fleet.send(sibling, other)
    fleet.await_event("end", [sibling, other])
    fleet.grow(fleet.input, 8, "--key-hash", "murmur2")
    fleet.send(sibling, other)
    fleet.await_event("end", [other])
    fleet.await_log("a", rf"{fleet.input}-4 waits until {fleet.input}-0 is finished")
    assert fleet.handled(sibling) == [0], fleet.handled(sibling)
    fleet.file("gate").unlink()
    fleet.finish()


def quarantine_is_redriven_after_growth(fleet: GrowthFleet) -> None:
    fleet.settings |= {"session.on.exhausted": "quarantine", "session.retry.max.attempts": 2}
    session = key_moving(0, 4)
    fleet.start("a")
    fleet.send(session)
    fleet.await_event("end", [session])
    fleet.file(f"down-{session}").touch()
    fleet.send(session, session)
    fleet.wait_until(lambda: fleet.run("topic", "describe", fleet.dead_letter_topic).returncode == 0
                     and fleet.dead_letters().get(session) == [1, 2], "the session is quarantined")
    fleet.file(f"down-{session}").unlink()
    fleet.grow(fleet.input, 8, "--key-hash", "murmur2")
    fleet.send(session)
    fleet.wait_until(lambda: fleet.dead_letters().get(session) == [1, 2, 3], "the quarantine has followed its key")
    fleet.weir("dlq", "redrive", fleet.dead_letter_topic, "--execute")
    fleet.await_event("end", [session])
    fleet.send(session)
    fleet.finish()


def nodes_and_instances_crash(fleet: GrowthFleet, nodes: Nodes) -> None:
    """Each node is killed once, at a different time after a growth is announced."""
    fleet.settings["session.timeout.ms"] = 6000
    start_and_catch_up(fleet)
    fleet.weir("topic", "alter", fleet.input, "--config", "weir.key.hash=murmur2")
    with fleet.traffic(), concurrent.futures.ThreadPoolExecutor(1) as pool:
        for node, partitions, delay in zip(nodes.ids, (8, 16, 32), (0, 0.4, 0.8), strict=True):
            growing = pool.submit(fleet.grow, fleet.input, partitions)
            fleet.wait_until(lambda count=partitions: len(nodes.rows("topic", "describe", fleet.input)[0]["partitions"])
                             == count, "the growth is announced")
            time.sleep(delay)
            nodes.kill(node)
            fleet.signal("p", signal.SIGKILL)
            fleet.await_exit("p", -signal.SIGKILL)
            fleet.start_pipeline("p")
            growing.result()
            nodes.start(node)
            nodes.await_healthy()
    fleet.check_all()


SCENARIOS: list[Scenario] = [
    inputs_and_outputs_grow_under_traffic, stopped_applications_catch_up, keys_placed_by_crc32_keep_their_order,
    growth_by_another_tool_is_exact, stuck_session_holds_only_its_family, quarantine_is_redriven_after_growth]


class GrowthCase(unittest.TestCase):
    def prepare(self, fleet: GrowthFleet) -> None:
        """For a subclass that adds a producer."""

    def run_case(self, location: str | Path, scenario: Scenario, mode: Mode) -> None:
        """`location` is a list of servers, or a directory for the pipeline to hold."""
        fleet = GrowthFleet("", *mode, location) if isinstance(location, Path) else GrowthFleet(location, *mode)
        with fleet:
            try:
                self.prepare(fleet)
                scenario(fleet)
            except Exception as error:
                raise AssertionError(f"{error}\n{fleet.diagnostics()}") from error

    def run_cases(self, bootstrap: str, rows: list[tuple[Scenario, Mode]]) -> None:
        """Concurrently, because they mostly wait."""
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            results = [pool.submit(self.run_case, bootstrap, *row) for row in rows]
        for (scenario, mode), result in zip(rows, results, strict=True):
            with self.subTest(scenario.__name__, mode=mode):
                result.result()
