"""--explain names each optimization and its reason."""
import subprocess
from pathlib import Path

from main_test import json_lines, readings
from support import BIN, TIMEOUT, Case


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
        self.assertEqual(choices, {"in memory for hottest-repartition": "yes", "held objects for hottest": "yes"})
        self.assertFalse(Path(self.data).exists())

    def test_options_change_the_choices(self):
        _, choices = self.choices("temperatures", "--threads", "2", "--config", "processing.exception.handler=continue")
        self.assertEqual(choices, {"in memory for hottest-repartition": "no", "held objects for hottest": "no"})

    def test_counts_are_combined_only_behind_a_cache(self):
        combined = "combined counts for counts-repartition"
        self.assertEqual(self.choices("count_words")[1][combined], "yes")
        self.assertEqual(self.choices("count_words", "--config", "statestore.cache.max.bytes=0")[1][combined], "no")

    def test_a_run_on_files_shows_its_own_plan(self):
        path = Path(self.folder) / "readings.jsonl"
        path.write_bytes(json_lines(readings(10)))
        plan, choices = self.choices("temperatures", "--read", str(path))
        self.assertNotIn("Sub-topology: 1", plan)
        self.assertEqual(choices, {"input divided by key": "no", "direct calls": "yes",
                                   "packed rows for readings": "yes", "held objects for hottest": "yes"})
