"""A cluster of release 0.7 is upgraded one node at a time, under a foreign client and a pipeline.

It runs only with WEIR_TEST_FULL. It builds that release from the git history, unless WEIR_0_7_PROGRAM names its `weir`.
"""
import os
import pathlib
import subprocess
import tempfile

import replication_test
import served

RELEASE, COMMIT, VARIABLE = "0.7", "1857fedce917946e1c8004035816a97c8d7687cc", "WEIR_0_7_PROGRAM"
ROOT = pathlib.Path(__file__).resolve().parents[2]


def build_release(folder):
    archive = subprocess.run(["git", "-C", ROOT, "archive", COMMIT], capture_output=True, check=False)
    if archive.returncode != 0:
        served.skip(f"this clone lacks commit {COMMIT}; fetch the history, or set {VARIABLE}")
    subprocess.run(["tar", "-xC", folder], input=archive.stdout, check=True)
    build = pathlib.Path(folder, "build")
    # CXXFLAGS adds to the options of the toolchain file, whereas CMAKE_CXX_FLAGS would replace them.
    # clang 22 cannot evaluate fmt 9's checks of format strings.
    subprocess.run(["cmake", "-S", folder, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=None",
                    "--toolchain", ROOT / "cmake/LocalCompiler.cmake", "-DWEIR_BUILD_TESTS=OFF",
                    "-DWEIR_BUILD_BENCH=OFF", "-DWEIR_WERROR=OFF", "-DWEIR_GROUP_FILES=32", "-DWEIR_PRECOMPILE=ON"],
                   env=os.environ | {"CXXFLAGS": "-O0 -g0 -w -DFMT_CONSTEVAL="}, check=True)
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


class RollingUpgrade(replication_test.Replication):
    test_kills_pauses_and_a_rolling_restart = None

    def setUp(self):
        if not served.FULL:
            served.skip(f"it builds release {RELEASE}, so it needs WEIR_TEST_FULL=1")
        self.old_program = os.environ.get(VARIABLE) or build_release(
            self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.assertIn(f"{RELEASE}.0", served.run(self.old_program, "--version").stdout)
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

    def test_nothing_is_lost(self):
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
        self.check_ledger()
        self.finish()
