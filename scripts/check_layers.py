#!/usr/bin/env python3
"""Reads every #include of the tree and refuses a crossing of the layers (docs/internals/architecture.md).

What is refused:
  - an include of a folder that the table does not allow;
  - another folder's internal header, and a quoted path that does not start at the project's root;
  - in a public header: anything but the standard library, <fmt/format.h> and public headers;
  - a third-party library in a folder that must not know it;
  - production code that includes what is for tests;
  - inside log/, operators/ and apps/, an include against the order of their parts;
  - outside tests/, source folders that include each other, directly or through other folders.

Usage: check_layers.py [ROOT]      Prints "file:line: message", exits 1 when there was any.
"""

import graphlib
import itertools
import pathlib
import re
import sys

# folder -> the folders whose public headers it may include
LAYERS = {
    "runtime": set(),
    "log": {"runtime"},
    "state": {"runtime"},
    "operators": {"runtime", "state"},
    "apps": {"runtime", "log", "state", "operators"},
    "bench": {"runtime", "log", "state", "operators"},
    "tests": {"runtime", "log", "state", "operators"},
}
LIBRARIES = ("runtime", "log", "state", "operators")
# Installed libraries above all of those; each has its public headers in apps/lib/NAME/include.
COMPONENTS_IN_APPS = ("registry", "import", "export", "console", "main", "main.h")
SEES_INTERNALS = ("bench", "tests")

# The parts of a library, lowest first. Each may include itself and the parts before it.
ORDERS = {
    "log": [
        "format/record", "format/protocol", "format/metadata",
        "storage/segment", "storage/wal", "storage/remote", "storage/partition", "storage/compaction",
        "storage/tiering",
        "coordinator/runtime", "coordinator/share", "coordinator/group", "coordinator/transaction", "coordinator/api",
        "directory",
        "inspect/dump", "inspect/verify", "inspect/stored", "backup", "s3",
        "client/common", "client/embedded", "client/kafka",
        "cluster/net", "cluster/raft", "cluster/controller", "cluster/replica", "cluster/node",
        "server/broker", "server/security", "server/socket", "server/admin", "server/shared",
    ],
    "operators": ["calendar", "plan", "optimize", "task", "aggregate", "window", "commit", "join", "changes",
                  "instances", "upgrade", "query", "session", "app", "testing"],
}
# The same for apps/, where public headers count too. The programs stand above all of these.
APPS_ORDER = ["lib/input/json", "lib/input/parquet", "lib/input/text", "lib/input", "lib/registry", "lib/export",
              "lib/import", "lib/report", "lib/console", "lib/cli", "lib/main"]
# Public headers of the reader whose paths name the component that offers them to users.
INPUT_HEADERS = {"weir/export/value.h", "weir/main/file_format.h"}
# Folders of log/ that do not include each other in either direction.
INDEPENDENT = {"inspect", "client", "cluster"}

# first part of a third-party path -> (name, the library folders that may include it);
# apps, bench and tests may include all of them.
THIRD_PARTY = {
    "boost/asio": ("Boost.Asio", {"runtime", "log"}),
    "boost/beast": ("Boost.Beast", {"runtime"}),
    "tbb": ("TBB", {"runtime", "log", "state"}),
    "oneapi": ("TBB", {"runtime", "log", "state"}),
    "rocksdb": ("RocksDB", {"state"}),
    "google/protobuf": ("Protocol Buffers", {"state", "operators"}),
    "librdkafka": ("librdkafka", {"log"}),
    "openssl": ("OpenSSL", {"log"}),
    "simdjson": ("simdjson", {"state"}),
    "pcre2": ("PCRE2", {"state"}),
    "curl": ("libcurl", {"state", "log"}),
    "re2": ("RE2", {"log"}),
    "expat": ("Expat", {"log"}),
    "utf8proc": ("utf8proc", {"runtime"}),
    "CLI": ("CLI11", set()),
    "nlohmann": ("nlohmann-json", {"log", "state", "operators"}),
}
PUBLIC_THIRD_PARTY = {"fmt/format.h"}
# The header for applications. It may include every library, and no library may include it.
UMBRELLA = pathlib.Path("operators/include/weir/weir.h")
# Opt-in public headers and the third-party header that each may include.
OPT_IN = {
    **{pathlib.Path(f"state/include/weir/state/json_{name}.h"): "nlohmann/json.hpp"
       for name in ("serde", "document", "shape")},
    pathlib.Path("state/include/weir/state/description.h"): "boost/describe.hpp",
    pathlib.Path("operators/include/weir/operators/asio_session.h"): "boost/asio.hpp",
}

INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"]+)[>"]', re.MULTILINE)
SKIPPED_FOLDERS = {"data", "package", "released", "__pycache__"}


def sources(root):
    for folder in LAYERS:
        for path in sorted((root / folder).rglob("*")):
            relative = path.relative_to(root)
            if path.suffix in (".h", ".cc") and not SKIPPED_FOLDERS.intersection(relative.parts):
                yield relative


def without_comments(text):
    """Blanks out comments, so that an #include in a comment does not count."""
    blank = lambda match: "\n" * match.group().count("\n")
    text = re.sub(r"/\*.*?\*/", blank, text, flags=re.DOTALL)
    return re.sub(r"^[ \t]*//[^\n]*", "", text, flags=re.MULTILINE)


def is_public(relative):
    return "/include/weir/" in relative.as_posix()


def is_for_tests(parts):
    return "testing" in parts or parts[0] in SEES_INTERNALS


def check_public_include(relative, included):
    """An include of <weir/FOLDER/...>."""
    folder = "apps" if relative == UMBRELLA else relative.parts[0]
    if included == "weir/weir.h":
        return f"<{included}> is for applications, not for {folder}" if folder in LIBRARIES else None
    parts = included.split("/")
    target = parts[1]
    if target in COMPONENTS_IN_APPS:
        if relative.parts[0] == "apps" and included not in INPUT_HEADERS:
            return check_apps_order(relative.as_posix(), f"apps/lib/{target.removesuffix('.h')}/")
        return f"<{included}> stands above {folder}" if folder in LIBRARIES else None
    if target not in LIBRARIES:
        return f"<{included}>: there is no folder {target}"
    if target != folder and target not in LAYERS[folder]:
        allowed = ", ".join(sorted(LAYERS[folder])) or "nothing of ours"
        return f"{folder} may include {allowed}, not {target}"
    if "testing" in parts and not is_for_tests(relative.parts):
        return f"<{included}> is for tests, not for production code"
    return None


def check_quoted(relative, included):
    """An include of "folder/part/x.h"."""
    folder = relative.parts[0]
    parts = included.split("/")
    if len(parts) == 1 and included.endswith(".pb.h"):
        return check_generated(relative, included)
    if is_public(relative):
        return f'a public header includes public headers only, as <weir/...>, not "{included}"'
    if len(parts) < 2 or parts[0] not in LAYERS:
        return f'"{included}": write the path from the project\'s root, or <...> for a library'
    if "/include/weir/" in included:
        return f'"{included}" is a public header: write <{included.partition("/include/")[2]}>'
    if parts[0] != folder and folder not in SEES_INTERNALS:
        return f'"{included}" is internal to {parts[0]}: use its public headers'
    if "testing" in parts and not is_for_tests(relative.parts):
        return f'"{included}" is for tests, not for production code'
    if folder == "apps":
        return check_apps_order(relative.as_posix(), included)
    if folder in ORDERS and parts[0] == folder and len(parts) > 2 and len(relative.parts) > 2:
        return check_order(folder, "/".join(relative.parts[1:-1]), "/".join(parts[1:-1]))
    return None


def check_generated(relative, included):
    """A header that protoc makes from a .proto of the same folder; it stands in the build tree."""
    if is_public(relative):
        return f"public headers stay light: no Protocol Buffers ({included})"
    return check_third_party(relative, f"google/protobuf/{included}")


def check_order(library: str, part: str, target: str) -> str | None:
    order = ORDERS[library]
    unknown = [name for name in (part, target) if name not in order]
    if unknown:
        return f"{library}/{unknown[0]} has no place in the order: add it to ORDERS in scripts/check_layers.py"
    if order.index(target) > order.index(part):
        return f"{library}/{part} stands below {library}/{target} and must not include it ({' <- '.join(order)})"
    folders = {part.split("/")[0], target.split("/")[0]}
    if len(folders) == 2 and folders <= INDEPENDENT:
        return f"{library}/{part} and {library}/{target} are independent and must not include each other"
    return None


def check_apps_order(path: str, included: str) -> str | None:
    ranks = []
    for file in (path, included):
        found = [rank for rank, part in enumerate(APPS_ORDER) if file.startswith(f"apps/{part}/")]
        if not found and file.startswith("apps/lib/"):
            return f"{file} has no place in the order: add its folder to APPS_ORDER in scripts/check_layers.py"
        ranks.append(min(found, default=len(APPS_ORDER)))
    if ranks[1] > ranks[0]:
        order = " <- ".join(APPS_ORDER)
        return f"apps/{APPS_ORDER[ranks[0]]} stands below {included} and must not include it ({order})"
    return None


def check_third_party(relative, included):
    folder = relative.parts[0]
    if is_public(relative):
        if "/" in included and included not in PUBLIC_THIRD_PARTY and included != OPT_IN.get(relative):
            return f"public headers stay light: the standard library and <fmt/format.h>, not <{included}>"
        return None
    for prefix, (name, allowed) in THIRD_PARTY.items():
        if included.startswith(prefix + "/") or included.startswith(prefix + "."):
            if folder in LIBRARIES and folder not in allowed:
                return f"{folder} must not know {name} (<{included}>)"
    return None


def check_include(relative, bracket, included):
    if bracket == '"':
        return check_quoted(relative, included)
    if included.startswith("weir/"):
        return check_public_include(relative, included)
    return check_third_party(relative, included)


def check_cycles(uses: dict[str, dict[str, str]]) -> list[str]:
    """Reports each step of one cycle. uses[folder][target] is the "file:line" of an include of target in folder."""
    try:
        graphlib.TopologicalSorter(uses).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1][::-1]
        return [f"{uses[folder][target]}: folders include each other ({' -> '.join(cycle)}): "
                "move what they share into the lowest one" for folder, target in itertools.pairwise(cycle)]
    return []


def check_tree(root):
    problems = []
    uses: dict[str, dict[str, str]] = {}
    for relative in sources(root):
        text = without_comments((root / relative).read_text(encoding="utf-8"))
        folder = relative.parent.as_posix()
        for match in INCLUDE.finditer(text):
            problem = check_include(relative, match.group(1), match.group(2))
            line = text.count("\n", 0, match.start(2)) + 1
            if problem:
                problems.append(f"{relative}:{line}: {problem}")
            elif match.group(1) == '"' and relative.parts[0] != "tests":
                target = match.group(2).rpartition("/")[0]
                if target != folder:
                    uses.setdefault(folder, {}).setdefault(target, f"{relative}:{line}")
    return problems + check_cycles(uses)


def main():
    root = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else pathlib.Path(__file__).parent.parent)
    problems = check_tree(root)
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
