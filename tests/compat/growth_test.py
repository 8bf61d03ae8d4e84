"""Growth of topics with the Java producer on Weir's log, and on Apache Kafka."""
import importlib
import os
import pathlib
import signal
import sys
import tempfile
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


class JavaProducer(cases.GrowthCase):
    def setUp(self) -> None:
        served.program("javac")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))

    def prepare(self, fleet: cases.GrowthFleet) -> None:
        fleet.java = kafka.command(str(ROOT / "tests/compat/GrowthProducer.java"))
        fleet.producer_names = ["java", "librdkafka"]

    def test_on_a_directory(self) -> None:
        self.run_case(self.folder / "data", cases.inputs_and_outputs_grow_under_traffic, cases.EXACT_PROCESSOR)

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
    assert "cannot refuse a producer" in fleet.weir("topic", "grow", fleet.input, "--partitions", "8", "--wait", "0")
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
