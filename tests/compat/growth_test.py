"""Growth of topics with the Java producer on Weir's log, and on Apache Kafka."""
import functools
import importlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import kafka
import served
from cluster import Cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("WEIR_TEST_DATA", str(ROOT / "tests/data"))
sys.path.append(str(ROOT / "tests/apps"))
cases = importlib.import_module("growth_cases")
support = importlib.import_module("support")


def setUpModule() -> None:
    kafka.require()


def stale_producer_loses_nothing(fleet: cases.GrowthFleet, setting: str, idle_seconds: int) -> None:
    """The second round is sent before the growth, but is awaited only after it."""
    fleet.start_pipeline("p")
    topic = fleet.id + ".stale"
    fleet.weir("topic", "create", topic, "--partitions", "4")
    producer = fleet.spawn("java", *fleet.java, fleet.bootstrap, setting, stdout=subprocess.PIPE)
    assert producer.stdin and producer.stdout
    for n in range(4):
        producer.stdin.write("".join(f"{topic} {key} {n} {int(time.time() * 1000)}\n" for key in cases.KEYS))
        producer.stdin.flush()
        if n == 1:
            fleet.grow(topic, 8, "--key-hash", "murmur2")
            time.sleep(idle_seconds)
        print(file=producer.stdin, flush=True)
        assert producer.stdout.readline() == "ok\n", f"the producer has failed in round {n}"
    expected = sorted((key, str(n)) for key in cases.KEYS for n in range(4))
    fleet.wait_until(lambda: sorted((row["key"], row["value"]) for row in fleet.rows("consume", topic)) == expected,
                     "every record is stored once")


class JavaProducer(cases.GrowthCase):
    def setUp(self) -> None:
        served.program("javac")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))

    def prepare(self, fleet: cases.GrowthFleet) -> None:
        fleet.java = kafka.command(str(ROOT / "tests/compat/GrowthProducer.java"))
        fleet.producer_names = ["java", "librdkafka"]

    def test_on_a_directory(self) -> None:
        self.run_case(self.folder / "data", cases.inputs_and_outputs_grow_under_traffic, cases.EXACT_PROCESSOR)

    def test_a_stale_producer_loses_nothing(self) -> None:
        rows = [("acks=0", 0), *[("linger.ms=5000", 0), ("acks=all", 60)] * support.FULL]
        for setting, idle in rows:
            with self.subTest(setting):
                scenario = functools.partial(stale_producer_loses_nothing, setting=setting, idle_seconds=idle)
                self.run_case(self.folder / setting, scenario, cases.PROCESSOR)

    @unittest.skipUnless(support.FULL, "needs WEIR_TEST_FULL=1")
    def test_on_three_nodes(self) -> None:
        nodes = self.enterContext(cases.Nodes(self.folder, pathlib.Path(support.BIN, "weir")))
        self.run_case(nodes.bootstrap, cases.inputs_and_outputs_grow_under_traffic, cases.LANES)


def growths(fleet: cases.GrowthFleet) -> list[tuple[int, str]]:
    return [(step["to"], step["phase"]) for step in fleet.rows("topic", "describe", fleet.input)[0].get("growths", [])]


def producers_switch_during_an_interrupted_growth(fleet: cases.GrowthFleet) -> None:
    cases.start_and_catch_up(fleet)
    command = fleet.spawn("grow", pathlib.Path(support.BIN, "weir"), "--bootstrap-server", fleet.bootstrap, "topic",
                          "grow", fleet.input, "--partitions", "8", "--wait", "3600")
    fleet.await_log("grow", "Announced 8 partitions")
    command.send_signal(signal.SIGINT)
    assert command.wait(support.TIMEOUT) == 1 and "run the command again" in fleet.log("grow")
    assert growths(fleet) == [(8, "announced")]
    fleet.restart_producers()
    fleet.send_rounds(12)
    assert "permission to read topic" in fleet.weir("topic", "grow", fleet.input, "--partitions", "8", "--wait", "0")
    assert growths(fleet) == [(8, "open")]
    fleet.send_rounds(3)
    fleet.grow(fleet.right, 8, "--wait", "0")
    fleet.restart_producers()
    fleet.send_rounds(3)
    cases.split_tasks(fleet)
    fleet.check_all()


def stale_producer_reaches_the_same_state(fleet: cases.GrowthFleet) -> None:
    fleet.producer_names = ["librdkafka"]
    cases.start_and_catch_up(fleet)
    fleet.grow(fleet.input, 8, "--wait", "0")
    fleet.send_rounds(3)
    fleet.check_pipeline()
    fleet.await_event("end", cases.KEYS)
    fleet.restart_producers()
    fleet.send_rounds(7)
    fleet.check_all()


def record_ends_with_its_topic(fleet: cases.GrowthFleet) -> None:
    fleet.send(*cases.KEYS)
    fleet.grow(fleet.input, 8, "--wait", "0")
    assert growths(fleet) == [(8, "open")]
    fleet.weir("topic", "delete", fleet.input)
    fleet.weir("topic", "create", fleet.input, "--partitions", "8")
    fleet.send(*cases.KEYS * 3)
    assert growths(fleet) == []


class OnKafka(cases.GrowthCase):
    def test_applications_run_through_growth(self) -> None:
        cluster = self.enterContext(Cluster(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-"))))
        rows = [(producers_switch_during_an_interrupted_growth, cases.EXACT_PROCESSOR),
                (stale_producer_reaches_the_same_state, cases.LANES), (record_ends_with_its_topic, cases.PROCESSOR)]
        self.run_cases(cluster.bootstrap, rows + [(cases.growth_by_another_tool_is_exact, cases.LANES)] * support.FULL)
