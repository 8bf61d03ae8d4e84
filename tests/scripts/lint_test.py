"""Tests of the linter's choice of files and lines, and of its grouping and cache, in a small repository."""

import contextlib
import json
import shutil
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts"))

import compile_groups  # noqa: E402
from lint_cpp import TIDY, CppLinter  # noqa: E402
from lint_scope import base_commit, changed_files, git, scope_of  # noqa: E402


def write(path, text):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


def commit(files):
    for path, text in files.items():
        write(path, text)
    git("add", ".")
    git("-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--no-gpg-sign", "-mx")
    return git("rev-parse", "HEAD").strip()


class Repository(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        git("init", "--initial-branch=main", str(self.folder / "origin"))
        self.enterContext(contextlib.chdir(self.folder / "origin"))
        self.landed = commit({".clang-tidy": (ROOT / ".clang-tidy").read_text(), ".gitignore": "build\n",
                              "log/old.cc": "int OldName();\n", "tests/old_test.cc": "int OldName();\n"})
        commit({".ci/landed": self.landed})

    def enter_clone(self):
        git("clone", "--quiet", ".", "../clone")
        self.enterContext(contextlib.chdir("../clone"))


class ChangedFiles(Repository):
    def test_every_commit_counts_without_a_remote_and_in_a_fresh_clone(self):
        commit({"log/a.cc": ""})
        commit({"bench/b.h": "", "tests/released/0.1/c.cc": "", "log/old.cc": "int OldName();  // why\n"})
        self.assertEqual(changed_files(base_commit(None)), ["bench/b.h", "log/a.cc"])
        self.enter_clone()
        write("new.py", "")
        self.assertEqual(changed_files(base_commit(None)), ["bench/b.h", "log/a.cc", "new.py"])

    def test_a_branch_is_compared_with_origin(self):
        commit({"log/a.cc": ""})
        self.enter_clone()
        commit({"log/b.cc": ""})
        self.assertEqual(changed_files(base_commit(None)), ["log/b.cc"])

    def test_an_unknown_base_is_an_error(self):
        write(".ci/landed", "1" * 40)
        self.assertRaisesRegex(SystemExit, "unshallow", base_commit, None)


@unittest.skipUnless(shutil.which(TIDY), "scripts/setup --check installs clang-tidy")
class ClangTidy(Repository):
    def lint(self):
        compile_groups.text_of.cache_clear()
        compile_groups.includes_of.cache_clear()
        write("build/compile_commands.json", json.dumps([
            {"file": str(path), "command": f"c++ -I{Path.cwd()} -o {path.parent.name}.dir/x.o -c {path}"}
            for path in Path.cwd().rglob("*.cc")]))
        scopes = [scope_of(path, self.landed) for path in changed_files(self.landed)]
        findings = CppLinter(Path("build"), self.folder / "cache", deep=False).lint(scopes, jobs=1)
        return sorted(f"{finding.path}:{finding.line}" for finding in findings)

    def test_findings_have_their_own_file_and_line_and_are_not_cached(self):
        commit({"log/a.h": "#pragma once\nint InHeader();\n", "bench/unused.h": "int Unused();\n",
                "log/a.cc": '#include "log/a.h"\n',
                "log/b.cc": '#include "log/a.h"\nint read() {\n  int* none = nullptr;\n  return *none;\n}\n',
                "tests/old_test.cc": "int OldName();\nint NewName();\n"})
        for _ in range(2):
            self.assertEqual(self.lint(), ["bench/unused.h:1", "log/a.h:2", "log/b.cc:4", "tests/old_test.cc:2"])

    def test_a_clean_result_serves_another_clone_until_a_header_changes(self):
        commit({"log/a.h": "int get();\n", "log/a.cc": '#include "log/a.h"\nint use() { return get(); }\n'})
        self.assertEqual(self.lint(), [])
        self.enter_clone()
        with mock.patch.object(CppLinter, "_run_tidy", side_effect=AssertionError):
            self.assertEqual(self.lint(), [])
        write("log/a.h", "void get();\n")
        self.assertEqual(self.lint(), ["log/a.cc:2"])

    def test_files_that_clash_are_linted_separately(self):
        commit({"log/a.cc": "int main() {}\n", "log/b.cc": "int main() {}\nint BadName();\n"})
        self.assertEqual(self.lint(), ["log/b.cc:2"])


if __name__ == "__main__":
    unittest.main()
