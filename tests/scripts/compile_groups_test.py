"""scripts/compile_groups.py: which files are compiled together, and which never are."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "scripts" / "compile_groups.py"


def unnamed(*lines):
    return "namespace weir {\nnamespace {\n" + "\n".join(lines) + "\n}  // namespace\n}  // namespace weir\n"


class Groups(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)

    def groups(self, files):
        """Sets of files that are compiled together."""
        for name, text in files.items():
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        files = [name for name in files if name.endswith(".cc")]
        printed = subprocess.run([sys.executable, SCRIPT, self.root / "out", "8", *files], cwd=self.root, check=True,
                                 capture_output=True, text=True).stdout.split()
        groups = []
        for path in printed:
            if path in files:
                groups.append({path})
            else:
                lines = pathlib.Path(path).read_text(encoding="utf-8").splitlines()
                groups.append({line.split('"')[1] for line in lines})
        self.assertEqual(sorted(name for group in groups for name in group), sorted(files))
        return groups

    def assertApart(self, one, two):
        self.assertEqual(len(self.groups({"a/one.cc": one, "a/two.cc": two})), 2)

    def assertTogether(self, one, two):
        self.assertEqual(self.groups({"a/one.cc": one, "a/two.cc": two}), [{"a/one.cc", "a/two.cc"}])

    def test_files_of_one_folder_are_compiled_together(self):
        self.assertTogether(unnamed("int one() { return 1; }"), unnamed("int two() { return 2; }"))

    def test_a_name_of_one_that_a_header_of_the_other_declares_keeps_them_apart(self):
        for declared, count in (("void parse(int x);", 2), ("using parse = int;", 2), ("void print(int x);", 1)):
            with self.subTest(declared):
                self.assertEqual(count, len(self.groups({
                    "a/one.cc": unnamed("void parse(long x) {}"), "b/two.cc": '#include "b/two.h"\n',
                    "b/two.h": "#include <weir/log/deep.h>\n",
                    "log/include/weir/log/deep.h": f'#include "b/two.h"\n{declared}\n'})))

    def test_a_name_that_two_files_have_for_themselves_keeps_them_apart(self):
        for line in ("int size() { return 1; }", "constexpr int kSize = 1;", "class Size {};", "struct Size {",
                     "template <class T> T size(T x) {", "using Size = int;"):
            other = line.replace("1", "2").replace("int;", "long;")
            with self.subTest(line):
                self.assertApart(unnamed(line), unnamed(other))

    def test_a_name_of_one_that_the_other_takes_from_a_header_keeps_them_apart(self):
        self.assertApart(unnamed("void parse() {}"), unnamed("void two() { parse(1); }"))

    def test_macros_and_different_usings_keep_files_apart(self):
        self.assertApart("#define LIMIT 1\n", "int limit() { return LIMIT; }\n")
        self.assertApart(unnamed("using a::Name;"), unnamed("using b::Name;"))
        self.assertTogether(unnamed("using a::Name;"), unnamed("using a::Name;"))

    def test_a_variable_called_as_the_other_has_by_a_using_keeps_them_apart(self):
        self.assertApart(unnamed("using a::json;"), unnamed("void two() { int json = 1; }"))
        self.assertTogether(unnamed("using a::Json;"), unnamed("void two() { a::Json x; }"))

    def test_a_namespace_that_is_called_as_its_file_hides_all_but_macros(self):
        def within(name, line):
            return unnamed(line).replace("namespace weir", f"namespace weir::{name}")

        world = "class World {};"
        self.assertTogether(within("one", world), within("two", world))
        self.assertApart(within("other", world), within("other", world))
        self.assertApart(within("one", "") + unnamed(world), within("two", world))
        self.assertApart(within("one", "#define World 1"), within("two", world))
        self.assertEqual(len(self.groups({"a/one.cc": within("one", world), "b/one.cc": within("one", world)})), 2)

    def test_words_in_comments_and_texts_do_not_count(self):
        self.assertTogether(unnamed("int size() { return 1; }"), unnamed('// size\nconst char* const kText = "size";'))

    def test_a_group_has_at_most_the_files_that_were_asked_for(self):
        sizes = [len(group) for group in self.groups({f"a/{i:02}.cc": "" for i in range(20)})]
        self.assertEqual(sizes, [8, 8, 4])


if __name__ == "__main__":
    unittest.main()
