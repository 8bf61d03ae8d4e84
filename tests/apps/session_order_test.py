"""The cases of session_cases.py on a cluster of three Weir nodes."""
import os
import tempfile
import unittest

from nodes import Nodes
from session_cases import MODES, SessionCase
from session_fleet import Event, expected_replies, violations
from support import BIN, FULL


class Checks(unittest.TestCase):
    def test_replies_hash_the_history(self):
        self.assertEqual(expected_replies(3), [(0, 1), (1, 33), (2, 1026)])

    def test_each_kind_of_violation_is_found(self):
        def found(journal):
            rows = (line.split() for line in journal.split(","))
            return violations([Event(what, name, "s", int(n), int(generation)) for what, name, n, generation in rows])

        handled = "start a 0 1,end a 0 1,start a 1 1,"
        self.assertEqual(found(handled + "end a 1 1,start b 2 2"), [])
        self.assertEqual(found(handled + "crash a 0 0,start b 0 2,end b 0 2,start b 1 2"), [])
        for journal, word in ((handled + "start b 1 2", "overlaps"),
                              (handled + "crash a 0 0,start b 1 2,end b 1 2,end a 1 1,start a 2 1", "generation 2"),
                              (handled + "end a 1 1,start a 3 1", "skips"),
                              (handled + "end a 1 1,start a 0 1", "same owner")):
            with self.subTest(word):
                self.assertRegex("\n".join(found(journal)), word)


class ClusterCase(SessionCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-"))
        settings = {"group.min.session.timeout.ms": 500, "group.initial.rebalance.delay.ms": 0,
                    "broker.session.timeout.ms": 6000}
        self.nodes = self.enterContext(Nodes(folder, os.path.join(BIN, "weir"), settings=settings))


class Operations(ClusterCase):
    def test_deployments_pauses_and_outages(self):
        self.run_cases(self.nodes.bootstrap)


class Turmoil(ClusterCase):
    @unittest.skipUnless(FULL, "needs WEIR_TEST_FULL=1")
    def test_instances_and_nodes_come_and_go(self):
        self.run_turmoil(self.nodes, self.nodes.ids, MODES)
