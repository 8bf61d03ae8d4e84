"""A member that JSON cannot hold is one compile error, whose first line names it."""

import os
import pathlib
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRELUDE = """
#include <weir/state/json_serde.h>
#include <map>
#include <variant>
struct Plain { int number; };
struct Nested { int* cursor; };
"""
# The declaration of the member `note`, and the start of its type in the error.
MEMBERS = [("const char* note", "const char"), ("std::variant<int, bool> note", "std::variant<int, bool>"),
           ("std::map<int, std::optional<void*>> note", "std::map<int, std::optional<void"),
           ("char note[4]", "char"), ("const int note", "const int")]


def with_macro(name, member):
    return f"struct {name} {{ int id; {member}; }}; WEIR_JSON({name}, id, note)"


def annotated(name, member):
    return f"struct [[=weir::json]] {name} {{ int id; {member}; }};"


def clang():
    libgcc = pathlib.Path(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True).strip())
    return ["clang++-22", f"--gcc-install-dir={libgcc.parent.resolve()}"]


class Mistakes(unittest.TestCase):
    def errors(self, command, source):
        includes = [f"-I{ROOT / part / 'include'}" for part in ("runtime", "state")]
        done = subprocess.run([*command, "-pedantic-errors", "-fsyntax-only", *includes, "-xc++", "-"], input=source,
                              capture_output=True, text=True, check=False, env={**os.environ, "LC_ALL": "C"})
        return [line for line in done.stderr.splitlines() if "error:" in line]

    def check(self, command, declare, *others):
        """Each of `others` is a member and its error."""
        cases = [(member, f"Order{i}::note has the type {spelled}") for i, (member, spelled) in enumerate(MEMBERS)]
        cases += others
        source = PRELUDE + "".join(
            f"{declare(f'Order{i}', member)}\n"
            f"void write(const Order{i}& order, std::string& out) {{ weir::Serde<Order{i}>::write(order, out); }}\n"
            for i, (member, _) in enumerate(cases))
        errors = self.errors(command, source)
        self.assertEqual(len(errors), len(cases), errors)
        for _, expected in cases:
            self.assertEqual(sum(expected in error for error in errors), 1, (expected, errors))

    def test_the_macro_with_gcc(self):
        self.check(["g++", "-std=c++23"], with_macro, ("Plain note", "::note has the type Plain"))

    def test_the_macro_with_clang(self):
        self.check([*clang(), "-std=c++23"], with_macro, ("Plain note", "::note has the type Plain"))

    def test_the_annotation(self):
        self.check(["g++", "-std=c++26", "-freflection"], annotated,
                   ("std::vector<Nested> note", "Nested::cursor has the type int*"),
                   ("int note : 3", "::note is a reference or a bit-field"),
                   ('[[=weir::json_name("")]] int note', "json_name needs a name"),
                   ('[[=weir::json_name("id")]] int note', "two members have the same name"))

    def test_a_compiler_without_reflection(self):
        errors = self.errors([*clang(), "-std=c++26", "-DWEIR_REFLECT", "-Wfatal-errors"],
                             PRELUDE + annotated("Order", "int note"))
        self.assertEqual(len(errors), 1, errors)
        self.assertIn("weir::reflect needs g++ 16", errors[0])
