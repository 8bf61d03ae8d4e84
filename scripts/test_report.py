#!/usr/bin/env python3
"""Summarizes the last ctest run: the time by label, the slowest, skipped and failed tests, and the totals.

    test_report.py BUILD_DIRECTORY

A shard of a test program is one test for ctest. Here each of its cases counts. The exit code is 1 if a test failed.
"""
import collections
import pathlib
import re
import sys
from typing import NamedTuple

SLOWEST_SHOWN = 20
# The JUnit file has each test's status but truncates its output, which LastTest.log has in full.
STATUS = re.compile(r'<testcase name="([^"]+)"[^>]* status="(\w+)">\s*(?:<skipped message="([^"]*)")?')
TEST = re.compile(r"^\d+/\d+ Test: (\S+)\n(.*?)^<end of output>\nTest time = +([\d.]+) sec", re.MULTILINE | re.DOTALL)
CASE = re.compile(r"^\[ +(OK|SKIPPED|FAILED) +\] ([^\s,]+).* \((\d+) ms\)$", re.MULTILINE)
SHARD = re.compile(r"_tests\.\d+$")
SHARD_END = re.compile(r"^\[=+\] \d+ tests? from .* ran\.", re.MULTILINE)
# tests/support/timed prints it last, with the locale's decimal separator.
CPU_TIME = re.compile(r"CPU time: ([\d.,]+) s user, ([\d.,]+) s system\s*\Z")


class Outcome(NamedTuple):
    name: str
    status: str  # OK, SKIPPED or FAILED
    seconds: float


def statuses_of(junit: str) -> dict[str, str]:
    def status(word: str, reason: str) -> str:
        if word == "run":
            return "OK"
        return "SKIPPED" if reason.startswith("SKIP_") else "FAILED"

    return {name: status(word, reason) for name, word, reason in STATUS.findall(junit)}


def outcomes_of(log: str, junit: str) -> list[Outcome]:
    runs = {name: (output, float(seconds)) for name, output, seconds in TEST.findall(log)}
    outcomes = []
    for name, status in statuses_of(junit).items():
        output, seconds = runs.get(name, ("", 0.0))
        is_shard = SHARD.search(name) is not None
        cases = [Outcome(case, word, int(ms) / 1000) for word, case, ms in CASE.findall(output)] if is_shard else []
        outcomes += cases
        if not is_shard:
            outcomes.append(Outcome(name, status, seconds))
        # A shard can fail without a failed case: by a crash, a timeout, a sanitizer's report or an early exit(0).
        elif (status == "FAILED" or not SHARD_END.search(output)) and all(case.status != "FAILED" for case in cases):
            outcomes.append(Outcome(name, "FAILED", seconds))
    return outcomes


def times_by_label(log: str) -> str:
    """A test's label is the first part of its name. A test that timed out has no CPU time."""
    cpu: dict[str, float] = collections.defaultdict(float)
    elapsed: dict[str, float] = collections.defaultdict(float)
    for name, output, seconds in TEST.findall(log):
        label = name.partition(".")[0]
        times = CPU_TIME.search(output)
        cpu[label] += sum(float(part.replace(",", ".")) for part in times.groups()) if times else 0.0
        elapsed[label] += float(seconds)
    rows = sorted(((cpu[label], elapsed[label], label) for label in cpu), reverse=True)
    rows.append((sum(cpu.values()), sum(elapsed.values()), "all"))
    return "\n".join(["  CPU time     Elapsed  Label", *("{:8.1f} s  {:8.1f} s  {}".format(*row) for row in rows)])


def report(outcomes: list[Outcome]) -> str:
    slowest = sorted(outcomes, key=lambda outcome: outcome.seconds, reverse=True)[:SLOWEST_SHOWN]
    lines = ["The slowest tests:", *(f"{outcome.seconds:8.1f} s  {outcome.name}" for outcome in slowest)]
    names = {status: sorted(outcome.name for outcome in outcomes if outcome.status == status)
             for status in ("OK", "SKIPPED", "FAILED")}
    for status in ("SKIPPED", "FAILED"):
        if names[status]:
            lines += [f"{status.capitalize()}:", *(f"  {name}" for name in names[status])]
    lines.append(f"Tests: {len(names['OK'])} passed, {len(names['FAILED'])} failed, {len(names['SKIPPED'])} skipped")
    return "\n".join(lines)


def main() -> None:
    testing = pathlib.Path(sys.argv[1], "Testing")
    log, junit = (path.read_text(encoding="utf-8", errors="replace")
                  for path in (testing / "Temporary/LastTest.log", testing / "results.xml"))
    outcomes = outcomes_of(log, junit)
    print(times_by_label(log))
    print(report(outcomes))
    sys.exit(any(outcome.status == "FAILED" for outcome in outcomes))


if __name__ == "__main__":
    main()
