"""A wrong function passed to an operator is one compile error that lists the accepted signatures."""

import os
import pathlib
import shutil
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRELUDE = """
#include <weir/operators/stream_builder.h>
using Text = std::string;
extern weir::Topic<int, Text> texts;
extern weir::KvStore<int, long> sums;
extern weir::WindowStore<int, long> window_sums;
extern weir::TimeWindows windows;
extern weir::JoinWindows bounds;
struct Trade { long size; };
struct Bar { long volume; double mean; };
extern weir::Columns<Trade, Bar> columns;
long zero();
long swapped(long sum, const Text& text);
"""
# A statement about the stream `s` or the table `t`, and a part of its error.
MISTAKES = [
    ("s.filter([](const Text& v) { return v; }).to(texts)", "f returns bool and takes (const V&)"),
    ("s.map([](const Text& v) { return v; }).to(texts)", "returns a std::pair of key and value"),
    ("s.map_values([](const Text&) {}).to(texts)", "returns the new value"),
    ("s.flat_map_values([](const Text&) { return 1; })", "returns a range of values"),
    ("s.select_key([](const Text&) {})", "returns the new key"),
    ("s.group_by([](long v) { return v; }).count(sums)", "(const K&, const V&, const RecordContext&)"),
    ("s.group_by_key().aggregate(sums, zero, swapped)", "the aggregate last"),
    ("s.group_by_key().pre_aggregate().aggregate(sums, zero, swapped, std::plus<long>())", "the aggregate last"),
    ("s.group_by_key().windowed_by(windows).aggregate(window_sums, zero, swapped)", "the aggregate last"),
    ("s.group_by_key().cogroup(swapped).aggregate(sums, zero)", "the aggregate last"),
    ("s.group_by_key().reduce([](const Text&, const Text&) { return 1; })", "a reducer takes (const V&, const V&)"),
    ("columns.sum(&Trade::size, &Bar::volume)", "the member of the result comes first"),
    ("columns.mean([](const Trade& v) { return v.size; }, &Bar::mean)", "the member of the result comes first"),
    ("columns.quantile(&Bar::mean, 0.5, &Trade::size)", "quantile(&Row::member, f, fraction"),
    ("columns.count(&Trade::size)", "the member of the result comes first"),
    ("s.left_join(s, bounds, [](const Text& a, const Text&) { return a; })", "(const L&, const R*) in a left join"),
    ("s.join(t, [](const Text&, const Text&) {})", "returns the joined value"),
    ("s.process([] { return 1; })", "returns a std::unique_ptr to a Processor"),
    ('s.in_lanes(weir::Lanes<int, int>{"l"}, [](const auto&, auto&) {})', "returns Outcome or SessionTask"),
    ('s.to(weir::Topic<int, long>{"longs"})', "with the types of the stream"),
    ("t.map_values([](const Text&) {})", "returns the new value"),
    ("t.group_by([](const Text& v) { return v; })", "returns a std::pair of key and value"),
    ("weir::TimeWindows::tumbling(std::chrono::hours(1))", "weir::Grace{duration} or weir::kNoGrace"),
    ("weir::SessionWindows::with_gap(std::chrono::hours(1))", "weir::Grace{duration} or weir::kNoGrace"),
    ('s.count("counts")', "call group_by(f) or group_by_key() first"),
    ("t.for_each([](const Text&) {})", "call to_stream() on the table first"),
]


class OperatorMistakes(unittest.TestCase):
    def check(self, compiler, *options):
        if shutil.which(compiler) is None:
            self.skipTest(f"{compiler} is not installed")
        source = PRELUDE + "".join(f"void f{i}(weir::Stream<int, Text> s, weir::Table<int, Text> t) {{ {call}; }}\n"
                                   for i, (call, _) in enumerate(MISTAKES))
        includes = [f"-I{ROOT / part / 'include'}" for part in ("runtime", "state", "operators")]
        messages = subprocess.run([compiler, "-std=c++23", "-fsyntax-only", *options, *includes, "-xc++", "-"],
                                  input=source, capture_output=True, text=True, check=False,
                                  env={**os.environ, "LC_ALL": "C"}).stderr
        errors = [line for line in messages.splitlines() if "error:" in line]
        self.assertEqual(len(errors), len(MISTAKES), messages)
        for (call, hint), error in zip(MISTAKES, errors, strict=True):
            self.assertIn(hint, error, call)
        self.assertLess(len(messages.splitlines()), 25 * len(MISTAKES), messages)

    def test_gcc(self):
        self.check("g++")

    def test_clang(self):
        libgcc = subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)
        self.check("clang++-22", f"--gcc-install-dir={os.path.dirname(libgcc)}", "-ferror-limit=0")
