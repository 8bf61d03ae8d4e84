#!/usr/bin/env python3
"""Writes files that include several source files each, so that the templates they share are compiled once.

    compile_groups.py FOLDER COUNT FILE...      FILEs relative to the project's root; prints what to compile

CMake asks at each configuration (cmake/BuildSpeed.cmake). A group has at most COUNT files. Files share one only
if no name that one of them has for itself (in an unnamed namespace, by a using, as a macro) occurs in
another or is declared by a header that the other brings, so that each file means the same as when it is compiled alone.
What stands in a namespace that is called as its file, as in tests, is out of the others' sight.
"""
import functools
import pathlib
import re
import sys

INCLUDE = re.compile(r'^#include (?:"(.+)"|<(weir/(?:(\w+)/)?.+)>)', re.MULTILINE)
WORD = re.compile(r"[A-Za-z_]\w*")
UNQUALIFIED = re.compile(r"(?<![\w.:>])[A-Za-z_]\w*")
COMMENT_OR_TEXT = re.compile(r"//.*|\"(?:[^\"\\\n]|\\.)*\"")
# Declarations start in column 0: the formatter does not indent namespaces.
USING = re.compile(r"^using ([\w:]+)::(\w+);")
ALIAS = re.compile(r"^(?:using|namespace) (\w+) = (.*)")
MACRO = re.compile(r"^#define (\w+)")
TYPE = re.compile(r"^(?:template <.*> ?)?(?:class|struct|union|enum(?: class)?|concept) (\w+)")
VARIABLE = re.compile(r"^(?:static |inline |constinit |thread_local )*(?:constexpr|const|std::atomic<\w+>) [^={(;]*?(\w+)(?:\[\w*\])*(?:\(| =|\{|;|$)")
FUNCTION = re.compile(r"^(?:template <.*> ?)?[A-Za-z_][^(=]*?[ &*](\w+)\(")
NO_NAMES = re.compile(r"^(?:TEST|INSTANTIATE_|static_assert|namespace|return|#(?!define))")


def declared_name(line):
    if NO_NAMES.match(line):
        return None
    return next((found[1] for pattern in (TYPE, VARIABLE, FUNCTION) if (found := pattern.match(line))), None)


@functools.cache
def text_of(path):
    return pathlib.Path(path).read_text(encoding="utf-8", errors="replace")


@functools.cache
def includes_of(path):
    # <weir/weir.h> names no library; it is stored with the topmost one.
    paths = (internal or f"{root}{library or 'operators'}/include/{public}"
             for internal, public, library in INCLUDE.findall(text_of(path)) for root in ("", "apps/lib/"))
    return {path for path in paths if pathlib.Path(path).is_file()}


def headers_of(path):
    """All of the project's that it includes, through others too."""
    headers = set()
    new = includes_of(path)
    while new:
        headers |= new
        new = set().union(*map(includes_of, new)) - headers
    return headers


@functools.cache
def names_of(header):
    lines = COMMENT_OR_TEXT.sub("", text_of(header)).splitlines()
    return {alias[1] if (alias := ALIAS.match(line)) else declared_name(line) for line in lines}


class Source:
    def __init__(self, path):
        text = text_of(path)
        code = COMMENT_OR_TEXT.sub("", text)
        self.path = path
        self.headers = headers_of(path)
        self.words = set(WORD.findall(code))
        self.unqualified = set(UNQUALIFIED.findall(code))
        self.own = {}  # name -> what it stands for; None: something that no other file may name
        stem = pathlib.Path(path).stem
        is_unnamed = is_hidden = False
        for line, bare in zip(text.splitlines(), code.splitlines()):
            if line.startswith("namespace ") and line.endswith(f"::{stem} {{"):
                is_hidden = True
                self.own[stem] = None
            elif line.startswith("}  // namespace ") and line.endswith(f"::{stem}"):
                is_hidden = False
            elif line == "namespace {":
                is_unnamed = True
            elif line == "}  // namespace":
                is_unnamed = False
            elif not is_hidden or MACRO.match(bare):
                self._take(bare, is_unnamed)

    def _take(self, line, is_unnamed):
        if using := USING.match(line):
            self.own[using[2]] = using[1].split("::")[-1]
        elif alias := ALIAS.match(line):
            self.own[alias[1]] = alias[2]
        elif macro := MACRO.match(line):
            self.own[macro[1]] = None
        elif is_unnamed and (name := declared_name(line)):
            self.own[name] = None

    def clashes_with(self, other):
        return self._disturbs(other) or other._disturbs(self)

    def _disturbs(self, other):
        for name in self.own.keys() & other.words:
            meaning = self.own[name]
            if meaning is None or other.own.get(name, meaning) != meaning:
                return True
            if name not in other.own and name in other.unqualified:  # a variable of that name
                return True
        return any(self.own.keys() & names_of(header) for header in other.headers - self.headers)


def grouped(sources, files_max):
    """First fit, in the order of paths: neighbours use the same templates. Sizes play no part, so that an edit
    moves no file."""
    groups = []
    for source in sources:
        for group in groups:
            if len(group) < files_max and not any(source.clashes_with(other) for other in group):
                group.append(source)
                break
        else:
            groups.append([source])
    return groups


def write_if_changed(path, text):
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")


def main():
    out = pathlib.Path(sys.argv[1])
    sources = [Source(path) for path in sorted(sys.argv[3:])]
    for number, group in enumerate(grouped(sources, int(sys.argv[2]))):
        if len(group) == 1:
            print(group[0].path)
            continue
        path = out / f"group_{number}.cc"
        write_if_changed(path, "".join(f'#include "{source.path}"\n' for source in group))
        print(path)


if __name__ == "__main__":
    main()
