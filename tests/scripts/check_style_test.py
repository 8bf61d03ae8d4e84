"""Tests of scripts/check_style.py: one file per rule, broken and kept."""

import pathlib
import sys
import tempfile
import unittest
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts"))

import check_style  # noqa: E402


def class_with(members, rest="", head="class Big"):
    return f"int a;\n{head} {{\n{rest}\n" + "".join(f"  int m{i}_;\n" for i in range(members)) + "};\n"


class CheckStyle(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)

    def problems(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
        found = check_style.check_tree(self.root)
        file.unlink()
        return found

    def assert_refused(self, path, text, line, reason):
        found = self.problems(path, text)
        self.assertEqual(len(found), 1, found)
        self.assertTrue(found[0].startswith(f"{path}:{line}: "), found[0])
        self.assertIn(reason, found[0])

    def assert_allowed(self, path, text):
        self.assertEqual(self.problems(path, text), [])

    def test_bans_calls_that_go_around_the_ports(self):
        for code, reason in [
            ("auto t = std::chrono::steady_clock::now();", "Clock"),
            ("int r = rand();", "Rng"),
            ("std::random_device device;", "Rng"),
            ("std::ifstream file(path);", "FileSystem"),
            ("std::filesystem::remove_all(path);", "FileSystem"),
            ("std::this_thread::sleep_for(delay);", "wait on"),
            ("usleep(5);", "wait on"),
            ("thread.detach();", "join"),
            ("volatile int x = 0;", "atomic"),
            ("std::mutex mutex;", "MutexLock"),
            ("std::lock_guard lock(mutex);", "MutexLock"),
            ("throw 1;", "Result"),
            ("assert(x);", "WEIR_ASSERT"),
            ("std::cerr << x;", "WEIR_INFO"),
            ("printf(x);", "WEIR_INFO"),
            ("std::getenv(name);", "settings"),
            ("using namespace std;", "name what you use"),
            ("#include <iostream>", "slow to compile"),
        ]:
            self.assert_refused("log/storage/segment/x.cc", f"int a;\n{code}\n", 2, reason)

    def test_the_real_side_of_the_ports_may(self):
        self.assert_allowed("runtime/io/x.cc", "auto t = std::chrono::steady_clock::now();\n")
        self.assert_allowed("runtime/exec/x.cc", "std::this_thread::sleep_for(delay);\n")

    def test_tests_sleep_neither(self):
        self.assert_refused("tests/log/x_test.cc", "std::this_thread::sleep_for(delay);\n", 1, "manual clock")

    def test_similar_names_are_no_calls(self):
        self.assert_allowed("log/x.cc", "int operand(int x);\nint y = operand(1);\nclock.now();\n"
                                        "static_assert(true);\nWEIR_ASSERT(x);\nfmt::format(x);\nsnprintf(b, 1, f);\n")

    def test_ignores_comments_and_literals(self):
        self.assert_allowed("log/x.cc", '// throw, volatile\n/* std::mutex\n rand() */\nauto s = "throw rand()";\n'
                                        "auto r = R\"(std::cerr << assert(1))\";\nint n = 1'000'000;\nchar c = '\"';\n")

    def test_literals_do_not_move_line_numbers(self):
        self.assert_refused("log/x.cc", 'auto r = R"(a\nb\nc)";\n/* d\n e */\nthrow 1;\n', 6, "Result")

    def test_a_header_starts_with_pragma_once(self):
        self.assert_refused("log/x.h", "\n#pragma once\n", 1, "#pragma once")
        self.assert_refused("log/x.h", "#include <vector>\n#pragma once\n", 1, "#pragma once")

    def test_a_class_with_a_lock_says_how_threads_share_it(self):
        header = "#pragma once\n\n{}class Queue {{\n  {};\n}};\n"
        for member in ["Mutex mutex_", "mutable Mutex mutex_", "std::atomic<int> count_", "CondVar ready_",
                       "std::jthread thread_"]:
            self.assert_refused("log/x.h", header.format("", member), 4, "Threading:")
            self.assert_allowed("log/x.h", header.format("// Threading: thread-safe.\n", member))
            self.assert_allowed("log/x.h", header.format("// Locks: mutex_, never held during I/O.\n", member))

    def test_unfinished_work_needs_an_issue(self):
        self.assert_refused("log/x.cc", "int a;\n// TODO: more\n", 2, "TODO")
        self.assert_refused("log/x.cc", "// FIXME\n", 1, "FIXME")
        self.assert_refused("README.md", "# Weir\n\nXXX\n", 3, "XXX")
        self.assert_allowed("log/x.cc", "// TODO(#12): more\n")

    def test_only_documents_of_the_repository_are_cited(self):
        for citation in ["DESIGN D5", "S 2.12", "session-workers 2", "TIME-7", "docs/absent.md"]:
            self.assert_refused("log/x.cc", f"int a;\n// See {citation}.\n", 2, "not in this repository")
        self.assert_allowed("docs/x.md", "# docs/x.md, KIP-98, KAFKA-1, UTF-8, TLS 1.3, https://a.org/docs/y.md\n")

    def test_a_file_ends_at_800_lines(self):
        self.assert_allowed("log/x.cc", "int a;\n" * 800)
        self.assert_refused("log/x.cc", "int a;\n" * 801, 801, "limit is 800")

    def test_a_class_has_at_most_30_data_members(self):
        for head in ["class Big", "class A::Big final : public B<int>, C", "template <class T = int>\nclass Big",
                     'class WEIR_CAPABILITY("x") Big', "class [[nodiscard]] Big", "struct Big"]:
            self.assert_allowed("log/x.cc", class_with(30, head=head))
            self.assert_refused("log/x.cc", class_with(31, head=head), 2 + head.count("\n"), "Big has 31 data members")
        self.assert_refused("log/x.cc", f"namespace a {{ class Outer {{ {class_with(31)} }}; }}\n", 2, "limit is 30")
        self.assert_allowed("log/x.cc", class_with(31, head="struct Options"))

    def test_counts_each_form_of_data_member(self):
        for count, text in [(1, "private: mutable std::map<int, std::function<void(int, int)>> a_;"),
                            (1, "int a_ WEIR_GUARDED_BY(mutex_) = f(b, c, d);"), (1, "std::atomic<int> a_{0};"),
                            (1, "void f() const { int b; }\nconst B& a_;"), (1, "void (*a_)(int, int) = nullptr;"),
                            (1, "alignas(64) char a_[4] = {1, 2};"), (1, "F a_ = [] { return 1; };"),
                            (1, "#if A\nbool a_ : 1;\n#endif"), (3, "int a_ = 0, *b_, c_{1};")]:
            self.assert_allowed("log/x.cc", class_with(30 - count, text))
            self.assert_refused("log/x.cc", class_with(31 - count, text), 2, "has 31 data members")

    def test_other_declarations_are_no_data_members(self):
        self.assert_allowed("log/x.cc", class_with(30, """
            public: Big(int a, B b = {}) : a_{a}, b_(b) { int c; }
            virtual ~Big() = default; Big& operator=(const Big&) = delete; bool operator<(const Big&) const;
            std::pair<int, int> f(int a = 1) const WEIR_REQUIRES(mutex_); virtual void g() = 0;
            template <class T> void h(T t) { for (;;) {} }
            static constexpr int kA = 1; using B = int; friend class C; class D; enum class E { kA, kB };
            struct F { int a; int b; };  // int c;
            """))

    def test_a_listed_class_has_exactly_its_number_of_data_members(self):
        with mock.patch.dict(check_style.LARGE_CLASSES, {("log/x.cc", "Big"): 40}):
            self.assert_allowed("log/x.cc", class_with(40))
            self.assert_refused("log/x.cc", class_with(41), 2, "limit is 40")
            self.assert_refused("log/x.cc", class_with(39), 2, "lower its number")
            self.assert_refused("log/x.cc", class_with(30), 2, "remove it")
            self.assert_refused("log/y.cc", class_with(40), 2, "limit is 30")

    def exceeded_budgets(self, lines_by_path):
        """Each budget has its own paths, but only ten lines."""
        for path, lines in lines_by_path.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text("#pragma once\n" + "\n" * (lines - 1))
        budgets = {name: (pattern, 10) for name, (pattern, _) in check_style.LINE_BUDGETS.items()}
        with mock.patch.dict(check_style.LINE_BUDGETS, budgets):
            found = check_style.check_tree(self.root)
        for path in lines_by_path:
            (self.root / path).unlink()
        for problem in found:
            self.assertIn(": 11 lines: the budget is 10; delete", problem)
        return [problem.partition(":")[0] for problem in found]

    def test_each_folder_has_a_budget_of_lines(self):
        for folder in ["runtime/", "log/", "state/", "operators/", "apps/", "tests/", "bench/"]:
            total = [] if folder in ("tests/", "bench/") else ["the libraries and programs"]
            files = {f"{folder}a.h": 4, f"{folder}part/b.cc": 6}
            self.assertEqual(self.exceeded_budgets(files), [])
            self.assertEqual(self.exceeded_budgets(files | {f"{folder}c.py": 1}), [*total, folder])

    def test_the_libraries_and_programs_share_a_budget(self):
        self.assertEqual(self.exceeded_budgets({"log/a.cc": 5, "apps/b.cc": 6, "tests/log/c.cc": 9}),
                         ["the libraries and programs"])

    def test_the_public_headers_have_a_budget(self):
        headers = {"log/include/weir/log/internal/a.h": 5, "apps/lib/main/include/weir/main.h": 6}
        self.assertIn("the public headers", self.exceeded_budgets(headers))
        self.assertNotIn("the public headers", self.exceeded_budgets({"log/storage/a.h": 11}))

    def test_data_and_released_programs_are_outside_the_budgets(self):
        files = ["tests/data/a.cc", "tests/released/0.7/programs/b.cc", "log/format/c.proto"]
        self.assertEqual(self.exceeded_budgets(dict.fromkeys(files, 11)), [])

    def test_only_weirs_own_settings_count_and_each_once(self):
        names = ["weir.a", "session.b", "weir.a", "session.timeout.ms", "retention.ms"]
        page = "# Settings\n\n" + "".join(f"| `{name}` | `1` | Unlike `weir.other` |\n" for name in names)
        with mock.patch.object(check_style, "SETTINGS_BUDGET", 2):
            self.assert_allowed("docs/reference/settings.md", page)
            [problem] = self.problems("docs/reference/settings.md", page + "| `weir.c.ms` | | |\n")
        self.assertIn("3 settings of Weir's own: the budget is 2", problem)

    def test_a_page_has_one_title(self):
        self.assert_allowed("docs/x.md", "# A\n\n```sh\n# no title\n```\n\n## B\n")
        self.assert_refused("docs/x.md", "# A\n\n# B\n", 3, "2 titles")
        self.assert_refused("docs/x.md", "text\n", 1, "0 titles")

    def test_prose_ends_at_120_columns(self):
        self.assert_allowed("docs/x.md", "# A\n\n" + "a " * 59 + "bc\n")
        self.assert_refused("docs/x.md", "# A\n\n" + "a " * 60 + "b\n", 3, "120 columns")

    def test_files_with_tests_are_called_so(self):
        self.assert_refused("tests/log/x.cc", "\nTEST(A, B) {}\n", 1, "_test.cc")
        self.assert_allowed("tests/log/x_test.cc", "\nTEST(A, B) {}\n")
        self.assert_allowed("tests/log/builders.cc", "int a;\n")

    def test_the_last_line_ends(self):
        self.assert_refused("log/x.cc", "int a;\nint b;", 2, "no end")

    def test_test_data_is_left_alone(self):
        self.assert_allowed("tests/data/x.md", "FIXME")

    def test_the_tree_keeps_the_rules(self):
        self.assertEqual(check_style.check_tree(ROOT), [])


if __name__ == "__main__":
    unittest.main()
