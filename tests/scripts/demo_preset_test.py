"""scripts/test must find everything that scripts/demo has compiled in ccache."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TARGETS = {"weir_runtime", "weir_log", "weir_state", "weir_operators", "weir_cli_base", "weir_word_count"}


def compilations(preset):
    """Maps each command of the demo's libraries, without the build directory, to the group that it compiles."""
    found = {}
    with tempfile.TemporaryDirectory() as build:
        configure = ["cmake", "--preset", preset, "-B", build, "-DWEIR_TEST_PARTS=runtime"]  # all parts take longer
        subprocess.run(configure, cwd=ROOT, stdout=subprocess.DEVNULL, check=True)
        for entry in json.loads(Path(build, "compile_commands.json").read_text()):
            if any(f"CMakeFiles/{target}.dir/" in entry["command"].partition(" -o ")[2] for target in TARGETS):
                group = Path(entry["file"]).read_text() if "/groups/" in entry["file"] else ""
                found[entry["command"].replace(build, "")] = group
    return found


class DemoPreset(unittest.TestCase):
    def test_compiles_a_part_of_release_in_the_same_way(self):
        demo, release = compilations("demo"), compilations("release")
        self.assertEqual(demo.items() - release.items(), set())
        for file, is_in_demo in [("log/storage/segment/segment.cc", True), ("runtime/http/http_endpoint.cc", False)]:
            self.assertIn(file, "".join(release.values()))
            self.assertEqual(file in "".join(demo.values()), is_in_demo, file)


if __name__ == "__main__":
    unittest.main()
