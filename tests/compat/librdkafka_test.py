"""Weir's own client with the system's librdkafka and with the versions in clients/librdkafka.txt."""
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import time
import unittest

from served import DRIVERS, TIMEOUT, Server, installed

BIN = pathlib.Path(os.environ["WEIR_BIN_DIR"])
VERSIONS = [line.split()[0] for line in (DRIVERS / "librdkafka.txt").read_text().splitlines() if line[0] != "#"]
PRINT_VERSION = """import ctypes, sys
version = ctypes.CDLL(sys.argv[1]).rd_kafka_version_str
version.restype = ctypes.c_char_p
print(version().decode())"""


class Versions(unittest.TestCase):
    def start(self, version, *command, **streams):
        """`version` is None for the system's library."""
        library = {"LD_LIBRARY_PATH": str(installed("librdkafka") / version)} if version else {}
        process = self.enterContext(subprocess.Popen(command, env=os.environ | library, text=True, **streams))
        self.addCleanup(process.kill)
        return process

    def assert_loaded(self, process, version):
        maps = pathlib.Path(f"/proc/{process.pid}/maps").read_text().splitlines()
        [library] = {line.split(maxsplit=5)[5] for line in maps if line.rpartition("/")[2].startswith("librdkafka")}
        loaded = subprocess.check_output([sys.executable, "-c", PRINT_VERSION, library], text=True).strip()
        self.assertEqual(loaded, version or loaded)
        print(f"{process.args[0].name} uses librdkafka {loaded}", flush=True)

    def for_each(self, versions, check):
        installed("librdkafka")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for version, result in [(version, pool.submit(check, version)) for version in versions]:
                with self.subTest(version=version):
                    result.result()

    def run_contract_suite(self, version):
        tests = self.start(version, BIN / "backend_tests", "--gtest_filter=*/server", stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT)
        output = tests.stdout.readline()
        self.assert_loaded(tests, version)
        output += tests.stdout.read()
        self.assertEqual(tests.wait(), 0, output)
        self.assertRegex(output, r"PASSED  \] [1-9]")

    def count_single_lines(self, version):
        with Server() as server:
            server.weir("topic", "create", "lines")
            server.weir("topic", "create", "word-counts")
            application = self.start(version, BIN / "word_count", "--data", server.data, "--quiet",
                                     stdout=subprocess.DEVNULL)
            for count in range(1, 5):
                server.weir("produce", "lines", stdin="word\n")
                deadline = time.monotonic() + TIMEOUT
                while str(count) not in (counts := server.weir("consume", "word-counts", "--value-format", "long")):
                    self.assertLess(time.monotonic(), deadline, f"after {count} lines the counts are {counts!r}")
                    time.sleep(0.1)
                time.sleep(0.3)  # longer than a fetch, so that the application sees the end of the partition
            self.assert_loaded(application, version)
            application.terminate()
            self.assertEqual(application.wait(TIMEOUT), 0)

    def test_contract_suite(self):
        self.for_each(VERSIONS, self.run_contract_suite)  # ctest itself runs it with the system's library

    def test_an_attached_application_counts_lines_that_arrive_one_at_a_time(self):
        self.for_each([None, *VERSIONS], self.count_single_lines)
