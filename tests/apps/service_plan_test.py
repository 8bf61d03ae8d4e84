"""An application with a single input task stores no repartition, until it needs one."""
import subprocess
from pathlib import Path

from main_test import json_lines, maxima, readings
from support import BIN, TIMEOUT, Case, log_bytes, wait_until

ROWS = readings(3000)
SKIPPING = ("--config", "deserialization.exception.handler=continue")


class SingleTask(Case):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "readings")

    def process(self, rows, *options):
        self.weir("produce", "readings", "--key-field", "celsius", stdin=json_lines(rows))
        self.run_program("temperatures", "--until-end", *options)

    def has_topic(self):
        return b"temperatures-hottest-repartition" in self.weir("app", "describe", "temperatures", "-o", "json")

    def assert_exact(self):
        self.run_program("temperatures", "--finish")
        output = self.weir("consume", "hourly-maxima", "--value-format", "double")
        self.assertEqual(sorted(map(float, output.split())), sorted(maxima(ROWS).values()))

    def test_a_kill_and_other_settings_keep_the_plan(self):
        self.weir("produce", "readings", stdin=json_lines(ROWS[:1000]))
        with subprocess.Popen(self.command("temperatures"), stderr=subprocess.DEVNULL) as program:
            wait_until(lambda: log_bytes(self.data, "temperatures-hottest-changelog") > 0)
            program.kill()
        self.process(ROWS[1000:], "--threads", "2", *SKIPPING)
        self.assertFalse(self.has_topic())
        self.assert_exact()

    def test_an_application_keeps_the_topic_that_it_has(self):
        self.process(ROWS[:1000], *SKIPPING)
        self.process(ROWS[1000:])
        self.assertTrue(self.has_topic())
        self.assert_exact()

    def test_a_split_after_a_growth_adds_the_topic_and_keeps_windows_closed(self):
        self.process(ROWS[:1000])
        self.weir("topic", "grow", "readings", "--partitions", "4", "--key-hash", "murmur2")
        self.process(ROWS[1000:2000])
        self.assertFalse(self.has_topic())
        for rows in ([ROWS[0] | {"celsius": 99}], ROWS[2000:]):
            self.process(rows, "--config", "weir.upgrade.accept=split:readings")
        self.assertTrue(self.has_topic())
        self.assert_exact()

    def test_an_input_that_returns_with_more_partitions_needs_a_restart(self):
        self.process(ROWS[:1000])
        self.weir("produce", "readings", stdin=json_lines(ROWS[1000:1100]))
        program = self.enterContext(subprocess.Popen(self.command("temperatures"), stderr=subprocess.PIPE, text=True))
        self.addCleanup(program.kill)
        wait_until(lambda: b'"lag":0' in self.weir("group", "describe", "temperatures", "-o", "json"))
        self.weir("topic", "delete", "readings", "--yes")
        self.weir("topic", "create", "readings", "--partitions", "3")
        self.assertIn("start it again to add that topic", program.communicate(timeout=TIMEOUT)[1])
        self.process(ROWS[1100:])
        self.assert_exact()


class Explain(Case):
    def choices(self, program, *options):
        place = [] if "--read" in options else ["--data", self.data]
        text = subprocess.run([Path(BIN) / program, "--explain", *place, *options], capture_output=True, text=True,
                              check=True, timeout=TIMEOUT).stdout
        plan, choices = text.split("Optimizations:\n")
        return plan, dict(line.strip().split(";")[0].split(": ") for line in choices.splitlines())

    def test_a_service_names_the_route_of_each_repartition_and_creates_nothing(self):
        plan, choices = self.choices("temperatures")
        self.assertIn("Sub-topology: 1", plan)
        self.assertEqual(choices, {"direct calls for hottest-repartition": "yes",
                                   "in memory for hottest-repartition": "yes",
                                   "omitted values for hottest-repartition": "no"})
        self.assertFalse(Path(self.data).exists())

    def test_options_change_the_choices(self):
        _, choices = self.choices("temperatures", "--threads", "2", *SKIPPING)
        self.assertEqual((choices["direct calls"], choices["in memory for hottest-repartition"]), ("no", "no"))
        self.assertEqual(self.choices("temperatures", "--partitions", "4")[1]["direct calls"], "no")

    def test_a_run_on_files_shows_its_own_plan(self):
        path = Path(self.folder) / "readings.jsonl"
        path.write_bytes(json_lines(ROWS))
        plan, choices = self.choices("temperatures", "--read", str(path))
        self.assertNotIn("Sub-topology: 1", plan)
        self.assertEqual(choices, {"input divided by key": "no", "direct calls": "yes",
                                   "packed rows for readings": "yes"})
