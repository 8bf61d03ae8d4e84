#!/usr/bin/env python3
"""The rules of CONTRIBUTING.md that no compiler checks.

Usage: check_style.py [ROOT]      Prints "file:line: message" and each exceeded budget, exits 1 when there was any.
"""

import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

import wrap_markdown

LIBRARIES = ("runtime", "log", "state", "operators")
CODE = LIBRARIES + ("apps", "bench", "tests")
LINES_MAX = 800
DATA_MEMBERS_MAX = 30  # of a class or struct; options can only grow, because they are part of the API
# The classes that have more, with their present numbers. Split a class instead of raising its number.
LARGE_CLASSES = {
    ("log/storage/partition/local_partition.h", "LocalPartition"): 53,
    ("log/storage/segment/segment.h", "Segment"): 31,
    ("log/storage/wal/write_ahead_log.cc", "WriteAheadLog::Core"): 38,
    ("operators/app/app_core.h", "AppCore"): 40,
    ("operators/task/task.h", "Task"): 38,
    ("runtime/lane/dispatcher.h", "Partition"): 38,
    ("runtime/lane/lane_shard.h", "LaneShard"): 31,
    ("runtime/lane/session_engine_impl.h", "SessionEngineImpl"): 46,
    ("state/schemas/json_schema_node.h", "JsonSchemaNode"): 34,
}
# The most lines of C++ and Python in the files whose paths match. "Style" in CONTRIBUTING.md says how to raise one.
LINE_BUDGETS = {
    "the libraries and programs": (r"(runtime|log|state|operators|apps)/", 380_000),
    "runtime/": (r"runtime/", 31_500),
    "log/": (r"log/", 128_500),
    "state/": (r"state/", 35_500),
    "operators/": (r"operators/", 97_000),
    "apps/": (r"apps/", 87_500),
    "the public headers": (r"(runtime|log|state|operators|apps/lib/\w+)/include/", 39_000),
    "tests/": (r"tests/", 200_000),
    "bench/": (r"bench/", 11_500),
}
SETTINGS_BUDGET = 87  # of Weir's own; those with Kafka's names do not count
SETTINGS_PAGE = "docs/reference/settings.md"  # a test compares it with the code
OWN_SETTING = re.compile(r"^\| `(?!session\.timeout\.ms`)((?:weir|session)\.[\w.]+)` \|", re.MULTILINE)
SKIPPED_FOLDERS = {"data", "released", "__pycache__"}
QUOTES_THE_RULES = ("scripts/check_style.py", "tests/scripts/")

# What touches time, disk, randomness and threads for everybody else (the real side of the ports).
REAL_SIDE = ("runtime/io/", "runtime/exec/")
MUTEX_HOME = ("runtime/include/weir/runtime/thread_annotations.h",)


class Ban:
    """A call that must not stand in `folders`, save in files whose path starts with one of `homes`."""

    def __init__(self, pattern, instead, folders=LIBRARIES + ("apps",), homes=REAL_SIDE):
        self.pattern = re.compile(pattern)
        self.instead = instead
        self.folders = folders
        self.homes = homes

    def applies_to(self, path):
        return path.split("/")[0] in self.folders and not path.startswith(self.homes)


BANS = [
    Ban(r"_clock\s*::\s*now\s*\(", "take the time from a Clock"),
    Ban(r"\b(std::)?s?rand\s*\(", "take randomness from a seeded Rng"),
    Ban(r"\bstd::random_device\b", "take randomness from a seeded Rng"),
    Ban(r"\bstd::(basic_)?[io]?fstream\b", "read and write through FileSystem",
        folders=LIBRARIES),
    Ban(r"\bstd::filesystem::(create_\w+|remove\w*|rename|resize_file|copy\w*|permissions|last_write_time)\s*\(",
        "change files through FileSystem", folders=LIBRARIES),
    Ban(r"\b(std::this_thread::sleep_(for|until)|u?sleep|nanosleep)\s*\(",
        "wait on a Clock, an Executor or a CondVar; tests use the manual clock",
        folders=LIBRARIES + ("apps", "tests")),
    Ban(r"\.\s*detach\s*\(\s*\)", "join every thread", folders=CODE, homes=()),
    Ban(r"\bvolatile\b", "use std::atomic or a Mutex", homes=REAL_SIDE),
    Ban(r"\bstd::(recursive_|shared_|timed_)?mutex\b|\bstd::(lock_guard|unique_lock|scoped_lock|condition_variable)\b",
        "use Mutex, MutexLock and CondVar of <weir/runtime/thread_annotations.h>", homes=MUTEX_HOME + REAL_SIDE),
    Ban(r"\bthrow\b(?!;)", "return a Result: errors are values (docs/adr/0001)", folders=LIBRARIES,
        # An allocator's std::bad_alloc; a user's error on the way of a user's exception; Serde::write returns void.
        homes=("state/store/table_memory.cc", "operators/task/task_context.cc", "state/serde/serde.cc")),
    Ban(r"\bassert\s*\(", "use WEIR_ASSERT, which is on in release too", homes=()),
    Ban(r"\bstd::c(out|err|log)\b|\bv?f?printf\s*\(", "libraries speak through WEIR_INFO and its siblings",
        folders=LIBRARIES, homes=("runtime/observe/", "runtime/base/assert.cc",
                                  "runtime/include/weir/runtime/assert.h",
                                  "runtime/base/result.cc")),
    Ban(r"\bgetenv\s*\(", "settings are passed down; only programs read the environment", folders=LIBRARIES,
        # TZDIR locates the system's time zone files, as for the C library.
        # The AWS_* variables configure every S3 client in a process.
        # TMPDIR chooses the place of temporary files.
        homes=("operators/calendar/time_zone.cc", "log/s3/aws_profile.cc", "runtime/io/temporary_directory.cc")),
    Ban(r"\busing\s+namespace\b", "name what you use", folders=CODE, homes=()),
    Ban(r"#\s*include\s*<(iostream|regex)>", "slow to compile and not needed in a library", folders=LIBRARIES, homes=()),
]

# Words that mark unfinished work; an issue number makes the first one a note.
UNFINISHED = re.compile(r"\b(TODO(?!\(#\d+\))|FIXME|XXX)\b")
# Design notes that are not in the repository, their section numbers and their rule ids.
CITATION = re.compile(
    r"\b(DESIGN(\.md| D\d+)|session-workers|streams-features|replication-reliability|kraft-metadata|kafka-protocol"
    r"|kafka-[\d.]+-seen|librdkafka-backend|source-documents|outside-assumptions|aesthetics\.md"
    r"|shared/(reference|faults|fixtures)|[KRS] \d+\.\d+"
    r"|(AGG|BR|CACHE|COG|EOS|ERR|FIN|FK|FWD|GRP|MRG|NAME|PAPI|PUN|REP|SES|SLD|SS|STO?|SUP|TAB|TIME|TOP|TTD?|WIN)"
    r"-\d{1,2})\b")
PAGE = re.compile(r"(?<![\w/.-])docs/[\w/.-]+\.md\b")
SHARED_MEMBER = re.compile(r"^\s+(mutable\s+)?(Mutex|CondVar|std::atomic<.*>|std::jthread|std::thread)\s+\w+_?\b.*;")
LITERAL = re.compile(r'R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])+\'|//[^\n]*|/\*.*?\*/', re.DOTALL)
DIRECTIVE = re.compile(r"^[ \t]*#(?:.*\\\n)*.*", re.MULTILINE)
DECORATION = re.compile(r"\b(?:public|protected|private)\s*:|\[\[.*?\]\]|\b(?:WEIR_\w+|alignas|decltype)\([^()]*\)")
TEMPLATE_ARGUMENTS = re.compile(r"<[^<>]*>")
CLASS_HEAD = re.compile(r"\s*(?:template\s*)?(?:class|struct)\s+([\w:]+)(?:\s+final)?\s*(?::[^:].*)?", re.DOTALL)
NO_DATA = re.compile(r"\b(?:static|using|typedef|friend|template|operator)\b|^\s*(?:(?:class|struct|enum)\b|$)")
POINTER_DECLARATOR = re.compile(r"[^(]*\(\s*[\w:]*\*\s*\w+\)\s*\(")
FURTHER_DECLARATOR = re.compile(r",\s*[*&]?\w+\s*(?=[=,{]|$)")
# What can follow a block within a declaration. The body of a function or of a namespace ends it.
CONTINUATION = re.compile(r"\s*[;,)({]")


def tracked_files(root):
    """What git knows or would add; every file below `root` when it is no work tree."""
    command = ["git", "-C", str(root), "ls-files", "--cached", "--others", "--exclude-standard", "-z"]
    try:
        names = subprocess.run(command, capture_output=True, check=True).stdout.decode().split("\0")
    except (OSError, subprocess.CalledProcessError):
        names = [str(path.relative_to(root)) for path in root.rglob("*")]
    for name in sorted(filter(None, names)):
        path = pathlib.PurePosixPath(name)
        if (root / name).is_file() and not SKIPPED_FOLDERS.intersection(path.parts):
            yield path


def code_only(text):
    """Blanks out comments and the contents of literals; line numbers stay."""

    def blank(match):
        found = match.group()
        lines = "\n" * found.count("\n")
        return lines if found.startswith("/") else '""' + lines

    # Digit separators (1'000'000) are no character literals.
    return LITERAL.sub(blank, re.sub(r"(?<=[0-9a-fA-F])'(?=[0-9a-fA-F])", "", text))


def check_bans(path, code):
    bans = [ban for ban in BANS if ban.applies_to(str(path))]
    for number, line in enumerate(code.splitlines(), 1):
        for ban in bans:
            found = ban.pattern.search(line)
            if found:
                yield number, f"{found.group().strip()}: {ban.instead}"


def check_header(path, text, code):
    if not text.startswith("#pragma once\n"):
        yield 1, "#pragma once stands on the first line of a header"
    if path.parts[0] in LIBRARIES and not re.search(r"\b(Threading|Locks):", text):
        for number, line in enumerate(code.splitlines(), 1):
            if SHARED_MEMBER.match(line):
                yield number, "a class that threads share says how in a comment line `Threading: ...` (or `Locks: ...`)"
                break


def bare(declaration: str) -> str:
    """Without access specifiers, attributes and template arguments."""
    declaration, count = DECORATION.sub("", declaration), 1
    while count:
        declaration, count = TEMPLATE_ARGUMENTS.subn("", declaration)
    return declaration


def count_data_members(declaration: str) -> int:
    """`declaration` has `{}` in place of each block."""
    declaration = bare(declaration)
    head = declaration.partition("=")[0]
    if NO_DATA.search(head):
        return 0
    if "(" in head:
        return 1 if POINTER_DECLARATOR.match(head) else 0
    return 1 + len(FURTHER_DECLARATOR.findall(re.sub(r"(?s)\(.*\)", "", declaration)))


def classes_in(code: str) -> Iterator[tuple[int, str, int]]:
    """The line, the name and the number of non-static data members of each class."""
    code = DIRECTIVE.sub(lambda found: "\n" * found.group().count("\n"), code)
    blocks: list[tuple[str, int, list[str]]] = []  # for each open one: its head, its position, the outer statements
    statements = [""]
    for token in re.finditer(r"[{};]|[^{};]+", code):
        if token.group() == "{":
            blocks.append((statements[-1], token.start(), statements))
            statements = [""]
        elif token.group() == "}" and blocks:
            head, start, outer = blocks.pop()
            if ("class" in head or "struct" in head) and (found := CLASS_HEAD.fullmatch(bare(head))):
                yield code.count("\n", 0, start) + 1, found[1], sum(map(count_data_members, statements))
            statements = outer
            statements[-1] = head + "{}" if CONTINUATION.match(code, token.end()) else ""
        elif token.group() == ";":
            statements.append("")
        else:
            statements[-1] += token.group()


def check_classes(path: pathlib.PurePosixPath, code: str) -> Iterator[tuple[int, str]]:
    for line, name, members in classes_in(code):
        if name.endswith(("Options", "Settings", "Config")):
            continue
        allowed = LARGE_CLASSES.get((str(path), name), DATA_MEMBERS_MAX)
        if members > allowed:
            yield line, f"{name} has {members} data members: the limit is {allowed}, move some to a class of their own"
        elif members < allowed and allowed > DATA_MEMBERS_MAX:
            action = "lower its number in" if members > DATA_MEMBERS_MAX else "remove it from"
            yield line, f"{name} has only {members} data members: {action} LARGE_CLASSES of scripts/check_style.py"


def check_code(path, text):
    code = code_only(text)
    yield from check_bans(path, code)
    yield from check_classes(path, code)
    if path.suffix == ".h":
        yield from check_header(path, text, code)
    lines = text.count("\n")
    if lines > LINES_MAX:
        yield lines, f"{lines} lines: the limit is {LINES_MAX}, cut it in two"
    if path.parts[0] == "tests" and path.suffix == ".cc" and path.parts[1:2] in [(name,) for name in LIBRARIES]:
        if re.search(r"^\s*(TEST|TEST_F|TEST_P|TYPED_TEST)\(", code, re.MULTILINE) and not path.stem.endswith("_test"):
            yield 1, "a file with tests is called ..._test.cc"


def check_markdown(text):
    titles, fenced = [], False
    for number, line in enumerate(text.splitlines(), 1):
        if line.lstrip().startswith("```"):
            fenced = not fenced
        elif not fenced and line.startswith("# "):
            titles.append(number)
    if len(titles) != 1:
        yield (titles[1] if titles else 1), f"{len(titles)} titles (`# ...`): a page has one"
    for number in wrap_markdown.long_lines(text):
        yield number, f"longer than {wrap_markdown.COLUMNS_MAX} columns: run scripts/wrap_markdown.py on this page"


def check_text(path, text):
    """Rules for every text file."""
    if not str(path).startswith(QUOTES_THE_RULES):
        for number, line in enumerate(text.splitlines(), 1):
            found = UNFINISHED.search(line)
            if found:
                yield number, f"{found.group()}: finish it, or write an issue and name it: TODO(#12)"
    if text and not text.endswith("\n"):
        yield text.count("\n") + 1, "the last line has no end"


def check_citations(root: pathlib.Path, text: str) -> Iterator[tuple[int, str]]:
    missing_pages = [found for found in PAGE.finditer(text) if not (root / found.group()).exists()]
    for found in [*CITATION.finditer(text), *missing_pages]:
        line = text.count("\n", 0, found.start()) + 1
        yield line, f"{found.group()} is not in this repository: state the rule, or cite a KIP or a page in docs/"


def check_file(root, path):
    if path.suffix not in (".h", ".cc", ".md", ".py", ".txt", ".cmake", ".proto", ".json", ".in", "") or path.name == "LICENSE":
        return
    try:
        text = (root / path).read_text(encoding="utf-8")
    except UnicodeDecodeError:
        yield 1, "not UTF-8"
        return
    yield from check_text(path, text)
    if not str(path).startswith(QUOTES_THE_RULES):
        yield from check_citations(root, text)
    if path.suffix in (".h", ".cc"):
        yield from check_code(path, text)
    if path.suffix == ".md":
        yield from check_markdown(text)


def check_budgets(root: pathlib.Path, paths: list[pathlib.PurePosixPath]) -> Iterator[str]:
    remedy = 'or raise {} in scripts/check_style.py as "Style" in CONTRIBUTING.md describes'
    lines = {str(path): (root / path).read_bytes().count(b"\n")
             for path in paths if path.suffix in (".h", ".cc", ".py")}
    for name, (pattern, budget) in LINE_BUDGETS.items():
        used = sum(count for path, count in lines.items() if re.match(pattern, path))
        if used > budget:
            yield (f"{name}: {used:,} lines: the budget is {budget:,}; delete what is no longer needed, "
                   + remedy.format("LINE_BUDGETS"))
    if (page := root / SETTINGS_PAGE).exists():
        used = len(set(OWN_SETTING.findall(page.read_text(encoding="utf-8"))))
        if used > SETTINGS_BUDGET:
            yield (f"{SETTINGS_PAGE}: {used} settings of Weir's own: the budget is {SETTINGS_BUDGET}; remove one, "
                   + remedy.format("SETTINGS_BUDGET"))


def check_tree(root):
    paths = list(tracked_files(root))
    problems = [f"{path}:{line}: {problem}" for path in paths for line, problem in check_file(root, path)]
    return [*problems, *check_budgets(root, paths)]


def main():
    root = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else pathlib.Path(__file__).parent.parent)
    problems = check_tree(root)
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
