"""Runs clang-tidy on groups of files and remembers, by content, which files were clean.

Much of clang-tidy's time goes into the standard library's headers, so the sources of a target are linted together.
They are concatenated rather than included, because the analyzer and several checks look at the main file only.
"""

import hashlib
import json
import os
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from compile_groups import Source, grouped, headers_of, text_of
from lint_scope import Finding, Scope, git, is_test_code

TIDY = "clang-tidy-22"
GROUP_FILES_MAX = 24
DIAGNOSTIC = re.compile(r"^(.+?):(\d+):\d+: (?:fatal )?(?:error|warning): (.*)$", re.MULTILINE)
# A preprocessor directive resets readability-duplicate-include.
SEPARATOR = "#undef WEIR_NEXT_FILE"


@dataclass(frozen=True)
class Command:
    target: str
    flags: tuple[str, ...]


def read_commands(build: Path) -> dict[str, Command]:
    commands: dict[str, Command] = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        # clang-tidy cannot load another version's precompiled header; it reads that header's source instead.
        words = shlex.split(re.sub(r"-Xclang -include-pch -Xclang .+?\.pch\S*", "", entry["command"]))
        output = words.index("-o")
        flags = tuple(word for word in words[1:output] if word != "-Werror")
        if not Path(entry["file"]).is_relative_to(build.resolve()):
            commands.setdefault(os.path.relpath(entry["file"]), Command(words[output + 1].split(".dir/")[0], flags))
    return commands


def is_failure(finding: Finding) -> bool:
    """Whether clang-tidy could not analyze the code. This is reported whichever line it is on."""
    return finding.line == 0 or "[clang-diagnostic-error]" in finding.text


class CppLinter:
    def __init__(self, build: Path, cache: Path, deep: bool) -> None:
        self.commands = read_commands(build)
        self.cache = cache
        self.analyzer_mode = "deep" if deep else "shallow"
        inputs = [".clang-tidy", __file__, *git("ls-files", "*.proto").split()]
        version = subprocess.check_output([TIDY, "--version"], text=True)
        self.configuration = [version, self.analyzer_mode, *map(text_of, inputs)]
        cache.mkdir(parents=True, exist_ok=True)

    def lint(self, scopes: list[Scope], jobs: int) -> Iterator[Finding]:
        hosted = self._assign_hosts([scope for scope in scopes if not self._marker(scope).exists()])
        groups = self._group(list(hosted))
        with ThreadPoolExecutor(jobs) as pool:
            for group, findings in zip(groups, pool.map(self._lint_group, groups), strict=True):
                if failures := list(filter(is_failure, findings)):
                    yield from failures
                    continue
                for scope in (scope for path in group for scope in hosted[path]):
                    if own := list(filter(scope.covers, findings)):
                        yield from own
                    else:
                        self._marker(scope).touch()

    def _command(self, path: str) -> Command:
        """A file that no target compiles, such as a header, gets the flags that see the most directories."""
        if path in self.commands:
            return self.commands[path]
        flags = (command.flags for command in self.commands.values())
        return Command(path, max(flags, key=lambda words: sum(word.startswith("-I") for word in words)))

    def _marker(self, scope: Scope) -> Path:
        flags = [flag.replace(str(Path.cwd()), "") for flag in self._command(scope.path).flags]
        texts = [text_of(path) for path in [scope.path, *sorted(headers_of(scope.path))]]
        return self.cache / hashlib.sha256(repr((self.configuration, scope, flags, texts)).encode()).hexdigest()

    def _assign_hosts(self, scopes: list[Scope]) -> dict[str, list[Scope]]:
        """Maps each file to compile to the scopes it checks. A header is checked by one source that includes it."""
        hosted = {scope.path: [scope] for scope in scopes if scope.path.endswith(".cc")}
        included = {path: headers_of(path) for path in self.commands}
        for header in (scope for scope in scopes if scope.path.endswith(".h")):
            # The choice does not depend on what is cached, so neither do the findings in templates.
            ranked = [(Path(path).stem != Path(header.path).stem, is_test_code(path), -len(headers), path)
                      for path, headers in included.items() if header.path in headers]
            hosted.setdefault(min(ranked)[-1] if ranked else header.path, []).append(header)
        return hosted

    def _group(self, paths: list[str]) -> list[list[str]]:
        """The largest group comes first, so that the cores finish together."""
        targets: dict[Command, list[Source]] = {}
        for path in sorted(paths):
            targets.setdefault(self._command(path), []).append(Source(path))
        groups = [group for sources in targets.values() for group in grouped(sources, GROUP_FILES_MAX)]
        return sorted(([source.path for source in group] for group in groups), key=len, reverse=True)

    def _lint_group(self, paths: list[str]) -> list[Finding]:
        findings = self._run_tidy(paths)
        if len(paths) > 1 and any(map(is_failure, findings)):  # the files may only clash with each other
            middle = len(paths) // 2
            return self._lint_group(paths[:middle]) + self._lint_group(paths[middle:])
        return findings

    def _run_tidy(self, paths: list[str]) -> list[Finding]:
        lines: list[tuple[str, int, str]] = []
        for path in paths:
            text = text_of(path) if path.endswith(".cc") else f'#include "{Path(path).resolve()}"'
            lines += [(path, number, line) for number, line in enumerate([*text.split("\n"), SEPARATOR], 1)]
        # Each assertion of a test doubles the analyzer's paths.
        checks = ["--checks=-clang-analyzer-*"] if all(map(is_test_code, paths)) else []
        with tempfile.NamedTemporaryFile("w", suffix=".cc", encoding="utf-8") as unit:
            print(*(line for _, _, line in lines), sep="\n", file=unit, flush=True)
            result = subprocess.run(
                [TIDY, "--quiet", "--config-file=.clang-tidy", *checks, unit.name, "--", *self._command(paths[0]).flags,
                 "-Xclang", "-analyzer-config", "-Xclang", f"mode={self.analyzer_mode}"],
                capture_output=True, text=True, errors="replace", check=False)
        findings = []
        for file, row, message in DIAGNOSTIC.findall(result.stdout):
            path, number = lines[int(row) - 1][:2] if file == unit.name else (os.path.relpath(file), int(row))
            findings.append(Finding(path, number, message.replace(",-warnings-as-errors", "")))
        if result.returncode < 0 or (result.returncode > 0 and not findings):
            findings.append(Finding(paths[0], 0, f"{TIDY} failed:\n{result.stdout}{result.stderr}"))
        return findings
