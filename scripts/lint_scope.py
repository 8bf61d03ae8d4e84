"""Which files and lines scripts/lint.py reports on. Paths are relative to the repository, the current directory."""

import functools
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

LANDED = Path(".ci/landed")
CPP = (".cc", ".h")
JAVASCRIPT = (".js", ".cjs", ".d.ts")
EXCLUDED = ("tests/data/", "tests/released/", "cmake/precompiled.cc")  # the last has no code
HUNK = re.compile(r"^@@ -\S+ \+(\d+)(?:,(\d+))? @@", re.MULTILINE)
LITERAL_OR_COMMENT = re.compile(r'("(?:\\.|[^"\\\n])*")|//(?!.*NOLINT).*|#include.*')


@dataclass(frozen=True)
class Finding:
    path: str
    line: int
    text: str

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: {self.text}"


@dataclass(frozen=True)
class Scope:
    path: str
    lines: tuple[range, ...] | None = None  # None: the whole file

    def covers(self, finding: Finding) -> bool:
        return finding.path == self.path and (self.lines is None or any(finding.line in part for part in self.lines))


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout


def exists(revision: str) -> bool:
    return subprocess.run(["git", "cat-file", "-e", revision], capture_output=True, check=False).returncode == 0


def base_commit(requested: str | None) -> str:
    """The last landed commit. In a fresh clone origin/main is HEAD and says nothing, so it is also kept in a file."""
    if requested is None and exists("origin/main"):
        fork = git("merge-base", "HEAD", "origin/main")
        if fork != git("rev-parse", "HEAD"):
            return fork.strip()
    base = requested or LANDED.read_text().strip()
    if not exists(f"{base}^{{commit}}"):
        sys.exit(f"lint: commit {base} is not in this clone; run git fetch --unshallow, fix {LANDED} or pass --base")
    return base


def is_test_code(path: str) -> bool:
    return path.startswith(("tests/", "bench/"))


def is_lintable(path: str) -> bool:
    return path.endswith((*CPP, *JAVASCRIPT, ".py")) and not path.startswith(EXCLUDED) and Path(path).is_file()


def code_of(text: str) -> list[str]:
    return LITERAL_OR_COMMENT.sub(r"\1", text).split()


@functools.cache
def renames(base: str) -> dict[str, str]:
    """The former path of each file that was moved."""
    fields = git("diff", "--find-renames", "--diff-filter=R", "--name-status", "-z", base).split("\0")
    return dict(zip(fields[2::3], fields[1::3], strict=True))


def original(path: str, base: str) -> str | None:
    """The file as of `base`, in git's notation; None if it is new."""
    revision = f"{base}:{renames(base).get(path, path)}"
    return revision if exists(revision) else None


def changed_files(base: str) -> list[str]:
    """Committed or not, except C++ files that were only moved or in which only comments and includes changed."""
    names = git("diff", "--name-only", "-z", base) + git("ls-files", "--others", "--exclude-standard", "-z")
    return [
        path for path in filter(is_lintable, sorted(names.split("\0")))
        if not path.endswith(CPP) or (before := original(path, base)) is None
        or code_of(git("show", before)) != code_of(Path(path).read_text(encoding="utf-8"))
    ]


def scope_of(path: str, base: str) -> Scope:
    """All of a new file, of JavaScript and of production C++; otherwise the changed lines."""
    if path.endswith(JAVASCRIPT):
        return Scope(path)
    if not (is_test_code(path) or path.endswith(".py")) or (before := original(path, base)) is None:
        return Scope(path)
    hunks = HUNK.findall(git("diff", "--no-ext-diff", "--no-color", "-U0", before, "--", path))
    return Scope(path, tuple(range(int(first), int(first) + int(count or 1)) for first, count in hunks))
