"""The presets of scripts/demo and scripts/test. The latter must find all that the former has compiled in ccache."""

import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TARGETS = {"weir_runtime", "weir_log", "weir_state", "weir_operators", "weir_input_text", "weir_cli_base",
           "weir_result_view",
           "weir_word_count"}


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
    def test_compiles_a_part_of_local_in_the_same_way(self):
        demo, local = compilations("demo"), compilations("local")
        self.assertEqual(demo.items() - local.items(), set())
        for file, is_in_demo in [("log/storage/segment/segment.cc", True), ("runtime/http/http_endpoint.cc", False)]:
            self.assertIn(file, "".join(local.values()))
            self.assertEqual(file in "".join(demo.values()), is_in_demo, file)

    def test_cannot_be_installed(self):
        build = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["cmake", "--preset", "demo", "-B", build, "-DWEIR_GROUP_FILES=0"], cwd=ROOT,
                       stdout=subprocess.DEVNULL, check=True)
        result = subprocess.run(["cmake", "--install", build, "--prefix", build / "prefix"], capture_output=True,
                                text=True, check=False)
        self.assertIn("Use the preset release", " ".join(result.stderr.split()))
        self.assertEqual((result.returncode, (build / "prefix").exists()), (1, False))

    def test_prefers_the_users_compiler_then_clang_then_gcc(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        script = folder / "choose.cmake"
        script.write_text(f'include("{ROOT}/cmake/LocalCompiler.cmake")\nmessage("${{CMAKE_CXX_COMPILER}}")')
        # CMake itself reads $CXX if no compiler is set.
        clang = f"clang++-22;--gcc-install-dir={folder.resolve()}"
        for added, cxx, chosen in [("g++", "", "g++"), ("clang++-22", "", clang), ("c++", "c++", "")]:
            (folder / added).write_text(f"#!/bin/sh\necho {folder}/libgcc.a\n")
            (folder / added).chmod(0o755)
            result = subprocess.run([shutil.which("cmake"), "-P", script], env={"PATH": str(folder), "CXX": cxx},
                                    capture_output=True, text=True, check=True)
            self.assertEqual(result.stderr.strip(), chosen)


if __name__ == "__main__":
    unittest.main()
