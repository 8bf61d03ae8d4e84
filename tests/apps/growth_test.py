"""The cases of growth_cases.py on a directory and on three nodes."""
import itertools
import tempfile
import unittest
from pathlib import Path

import growth_cases as cases
from nodes import Nodes
from support import BIN, FULL

SETTINGS = {"group.min.session.timeout.ms": 500, "group.initial.rebalance.delay.ms": 0,
            "broker.session.timeout.ms": 6000}


class LogCase(cases.GrowthCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))


class Directory(LogCase):
    def test_the_pipeline_holds_the_directory(self) -> None:
        for number, mode in enumerate(cases.MODES if FULL else [cases.LANES]):
            with self.subTest(mode=mode):
                self.run_case(self.folder / str(number), cases.inputs_and_outputs_grow_under_traffic, mode)


class Cluster(LogCase):
    def start(self) -> Nodes:
        return self.enterContext(Nodes(self.folder, Path(BIN, "weir"), settings=SETTINGS))

    def test_applications_run_through_growth(self) -> None:
        rows = list(zip(cases.SCENARIOS, [cases.EXACT_PROCESSOR, cases.EXACT_LANES, cases.PROCESSOR, cases.PROCESSOR,
                                          cases.LANES, cases.PROCESSOR], strict=True))
        self.run_cases(self.start().bootstrap, list(itertools.product(cases.SCENARIOS, cases.MODES)) if FULL else rows)

    def test_a_stale_record_in_another_task_is_reported(self) -> None:
        self.run_case(self.start().bootstrap, cases.a_stale_record_in_another_task_is_reported, cases.PROCESSOR)

    @unittest.skipUnless(FULL, "needs WEIR_TEST_FULL=1")
    def test_nodes_and_instances_crash(self) -> None:
        nodes = self.start()
        self.run_case(nodes.bootstrap, lambda fleet: cases.nodes_and_instances_crash(fleet, nodes),
                      cases.EXACT_PROCESSOR)
