#!/usr/bin/env python3
"""Runs clang-tidy, ruff, mypy, ESLint and tsc on the files changed since the last landed commit, or the given ones."""

import argparse
import itertools
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from lint_cpp import CppLinter
from lint_js import lint_javascript
from lint_scope import (
    CPP,
    JAVASCRIPT,
    Finding,
    Scope,
    base_commit,
    changed_files,
    git,
    is_lintable,
    is_test_code,
    original,
    scope_of,
)
from python_tools import CACHE, install_tools, run_quietly

ROOT = Path(__file__).resolve().parents[1]
PYTHON_DIAGNOSTIC = re.compile(r"^(.+?\.py):(\d+):(?:\d+:)? (?!note:)(.*)$", re.MULTILINE)


def run_python_tool(tool: str, options: list[str], scopes: list[Scope]) -> Iterator[Finding]:
    if not scopes:
        return
    command = [str(install_tools("lint") / tool), *options, *(scope.path for scope in scopes)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    findings = [Finding(path, int(line), text) for path, line, text in PYTHON_DIAGNOSTIC.findall(result.stdout)]
    if result.returncode != (1 if findings else 0):
        sys.exit(f"{result.stdout}{result.stderr}lint: {tool} failed")
    yield from (finding for finding in findings if any(scope.covers(finding) for scope in scopes))


def lint_python(scopes: list[Scope]) -> Iterator[Finding]:
    yield from run_python_tool("ruff", ["check", "--no-cache", "--output-format=concise"], scopes)
    mypy = ["--strict", "--python-version=3.15", "--allow-untyped-calls", "--follow-imports=silent",
            f"--cache-dir={CACHE / 'mypy'}"]
    yield from run_python_tool("mypy", mypy, [scope for scope in scopes if not scope.path.startswith("tests/")])


def standalone_objects(scopes: list[Scope], base: str) -> list[str]:
    """Ninja's targets that compile the changed public headers and the new source files alone.

    Groups hide missing includes. `scripts/test --full alone` compiles all other files.
    """
    headers = [f"/{scope.path.rpartition('/include/')[2]}.cxx.o" for scope in scopes if "/include/weir/" in scope.path]
    listed = subprocess.check_output(["ninja", "-C", "build-clang", "-t", "targets", "all"], text=True)
    targets = [line.partition(":")[0] for line in listed.splitlines()]
    sources = [scope.path for scope in scopes if scope.path.endswith(".cc") and not is_test_code(scope.path)]
    # "FILE^" is Ninja's syntax for the object file of a source.
    return [*(target for target in targets if target.endswith(tuple(headers))),
            *(f"{ROOT / path}^" for path in sources if original(path, base) is None)]


def lint_cpp(scopes: list[Scope], base: str, jobs: int, deep: bool) -> Iterator[Finding]:
    if scopes:
        run_quietly("cmake", "--preset", "clang")
        run_quietly("cmake", "--build", "--preset", "clang", "--target", "weir_protos",
                    *standalone_objects(scopes, base))
        yield from CppLinter(Path("build-clang"), CACHE / "clang-tidy", deep).lint(scopes, jobs)


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/lint.py", description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE")
    parser.add_argument("--base", metavar="COMMIT", help="the last landed commit (default: origin/main or .ci/landed)")
    parser.add_argument("--all", action="store_true", help="also lint the unchanged libraries and programs")
    parser.add_argument("--deep", action="store_true", help="run the static analyzer at full depth (slow)")
    parser.add_argument("-j", "--jobs", type=int, default=len(os.sched_getaffinity(0)), help="clang-tidy processes")
    options = parser.parse_args()
    for file in options.files:
        if not file.is_file():
            parser.error(f"{file} is not a file")
    paths = [os.path.relpath(file.resolve(), ROOT) for file in options.files]
    os.chdir(ROOT)
    base = base_commit(options.base)
    paths = (paths or changed_files(base)) + (git("ls-files", "-z").split("\0") if options.all else [])
    scopes = [scope for path in sorted(set(paths)) if is_lintable(path) and (scope := scope_of(path, base)).lines != ()]
    python = [scope for scope in scopes if scope.path.endswith(".py")]
    javascript = [scope.path for scope in scopes if scope.path.endswith(JAVASCRIPT)]
    cpp = [scope for scope in scopes if scope.path.endswith(CPP)]
    findings = set()
    for finding in itertools.chain(lint_python(python), lint_javascript(javascript, CACHE / "lint-node"),
                                   lint_cpp(cpp, base, max(1, options.jobs), options.deep)):
        if finding not in findings:
            print(finding, flush=True)
            findings.add(finding)
    print(f"lint: {len(findings)} findings in {len(scopes)} files (base {base[:12]})")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
