"""Clusters of releases 0.2 to 0.6 are upgraded one node at a time, under a foreign client and a pipeline.

It runs only with WEIR_TEST_FULL. It builds each release from the git history, unless a variable such as
WEIR_0_4_PROGRAM names its `weir`.
"""
import os
import pathlib
import socket
import struct
import subprocess
import tempfile

import replication_test
import served

COMMITS = {"0.2": "f2f0b4763fcdb0fb1850da190fe9d15ca9b4da64", "0.3": "e6923ec17e160362ac4cbcc542e2f5da9df46a7b",
           "0.4": "f67c842cde15a8f501b033695fa3e613de17a6df", "0.5": "0ed02aac1cee3c14b10e8da39dbf928217985ed8",
           "0.6": "88b92b7018188941375250a4deda70ad48e7b857"}
ROOT = pathlib.Path(__file__).resolve().parents[2]


def build_release(folder, commit, variable):
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True, check=False)
    if archive.returncode != 0:
        served.skip(f"this clone lacks commit {commit}; fetch the history, or set {variable}")
    subprocess.run(["tar", "-xC", folder], input=archive.stdout, check=True)
    build = pathlib.Path(folder, "build")
    subprocess.run(["cmake", "-S", folder, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=None",
                    "--toolchain", ROOT / "cmake/LocalCompiler.cmake",
                    "-DCMAKE_CXX_FLAGS=-O0 -g0 -w", "-DWEIR_BUILD_TESTS=OFF", "-DWEIR_BUILD_BENCH=OFF",
                    "-DWEIR_WERROR=OFF", "-DWEIR_GROUP_FILES=32", "-DWEIR_PRECOMPILE=ON"], check=True)
    subprocess.run(["cmake", "--build", build, "--target", "weir", "--parallel", "2"], check=True)
    return build / "bin" / "weir"


class MixedNodes(replication_test.Nodes):
    """The nodes in `old` run the earlier release."""

    def __init__(self, folder, old_program):
        super().__init__(folder, served.WEIR)
        self.old_program, self.old = old_program, set(self.ids)

    def start(self, node):
        program = self.old_program if node in self.old else self.program
        super().start(node, command=[program, "serve", "--config", self.config])

    def has_new_features(self, node):
        """Version 3 of ApiVersions names weir.version only if it is finalized."""
        request = struct.pack(">hhih", 18, 3, 1, -1) + b"\0\2t\0021\0"
        host, port = self.address(node).split(":")
        with socket.create_connection((host, int(port)), served.TIMEOUT) as connection:
            connection.sendall(struct.pack(">i", len(request)) + request)
            with connection.makefile("rb") as response:
                return b"weir.version" in response.read(*struct.unpack(">i", response.read(4)))


class RollingUpgradeFrom02(replication_test.Replication):
    release = "0.2"
    test_kills_pauses_and_a_rolling_restart = None

    def setUp(self):
        if not served.FULL:
            served.skip(f"it builds release {self.release}, so it needs WEIR_TEST_FULL=1")
        variable = f"WEIR_{self.release.replace('.', '_')}_PROGRAM"
        self.old_program = os.environ.get(variable) or build_release(
            self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")), COMMITS[self.release], variable)
        self.assertIn(f"{self.release}.0", served.run(self.old_program, "--version").stdout)
        super().setUp()

    def make_cluster(self, folder):
        return MixedNodes(folder, self.old_program)

    def wait_until(self, condition):
        """Tells a lagging group from a hanging transaction and from lost records."""
        try:
            super().wait_until(condition)
        except AssertionError as error:
            state = [self.cluster.run("group", "describe", group).stdout for group in ("shop", "shop-number")]
            state += [f"{topic} {level}: {len(self.weir('consume', topic, '--isolation-level', level, check=False))}"
                      for topic in ("events", "sales", "numbered") for level in ("read_committed", "read_uncommitted")]
            state.append(self.cluster.run("cluster", "status").stdout)
            raise AssertionError("\n".join([str(error), *state])) from None

    def restart(self, node, old, crashes=False):
        self.feed()
        (self.cluster.kill if crashes else self.cluster.stop)(node)
        self.await_writes()
        (self.cluster.old.add if old else self.cluster.old.discard)(node)
        self.cluster.start(node)
        self.cluster.await_healthy()
        self.await_writes()
        if self.cluster.old and self.release == "0.2":
            self.assertFalse(any(map(self.cluster.has_new_features, self.cluster.ids)))

    def upgrade_every_node(self):
        """Returns the node that was upgraded first."""
        cluster = self.cluster
        last = cluster.rows("cluster", "status")[0]["controller"]
        first, second = (node for node in cluster.ids if node != last)
        self.restart(first, old=False)
        self.restart(first, old=True)
        self.restart(first, old=False, crashes=True)
        self.restart(second, old=False)
        # Now a new node becomes the controller, and the old one copies what the new ones wrote.
        self.restart(last, old=True, crashes=True)
        self.weir("topic", "create", "mixed", "--partitions", "3")
        self.await_exact_results()
        self.restart(last, old=False)
        cluster.wait_until(lambda: all(map(cluster.has_new_features, cluster.ids)))
        return first

    def test_nothing_is_lost_and_features_wait_for_the_last_node(self):
        cluster = self.cluster
        first = self.upgrade_every_node()
        cluster.stop(first)
        cluster.old.add(first)
        cluster.start(first)
        self.assertEqual(cluster.processes[first].wait(served.TIMEOUT), 2)
        self.assertIn("run the same release as the other nodes", (self.folder / f"node-{first}.out").read_text())
        cluster.old.clear()
        cluster.start(first)
        cluster.await_healthy()
        self.await_writes()
        self.check_ledger()
        self.finish()


class RollingUpgradeFrom03(RollingUpgradeFrom02):
    release = "0.3"
    test_nothing_is_lost_and_features_wait_for_the_last_node = None

    def test_nothing_is_lost(self):
        self.upgrade_every_node()
        self.check_ledger()
        self.finish()


class RollingUpgradeFrom04(RollingUpgradeFrom03):
    release = "0.4"


class RollingUpgradeFrom05(RollingUpgradeFrom03):
    release = "0.5"


class RollingUpgradeFrom06(RollingUpgradeFrom03):
    release = "0.6"
