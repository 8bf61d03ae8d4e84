#!/usr/bin/env python3
"""Prints the parts of the preset asan whose layers have changed since the last landed commit, as a CMake list.

Run it in the project's root. A part whose own layer is unchanged is left to scripts/test --preset asan --full.
"""

import json
from pathlib import Path

from lint_scope import base_commit, git

# The folders whose code each part tests. A part that is not listed here always runs.
SUBJECTS = {
    "runtime": ("runtime/", "tests/runtime/"),
    "log": ("log/", "tests/log/"),
    "server": ("log/", "tests/server/"),
    "backend": ("log/", "tests/backend/"),
    "cluster": ("log/", "tests/cluster/"),
    "simulation": ("log/", "tests/cluster/"),
    "state": ("state/", "tests/state/"),
    "operators": ("operators/", "runtime/lane/", "tests/operators/", "tests/event_time/"),
    "streams_cases": ("operators/", "tests/streams_cases/"),
    "components": ("apps/lib/", "log/s3/", "runtime/http", "state/", "tests/avro/", "tests/console/", "tests/debezium/",
                   "tests/export/", "tests/registry/", "tests/s3/", "tests/schemas/"),
}


def main() -> None:
    presets = json.loads(Path("CMakePresets.json").read_text())["configurePresets"]
    [parts] = (preset["cacheVariables"]["WEIR_TEST_PARTS"] for preset in presets if preset["name"] == "asan")
    names = git("diff", "--name-only", "--no-renames", "-z", base_commit(None))
    names += git("ls-files", "--others", "--exclude-standard", "-z")
    changed = [name for name in names.split("\0") if name.endswith((".cc", ".h", ".proto", ".schema"))]
    print(";".join(part for part in parts.split(";")
                   if part not in SUBJECTS or any(name.startswith(SUBJECTS[part]) for name in changed)))


if __name__ == "__main__":
    main()
