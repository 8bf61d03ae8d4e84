"""Tests of scripts/setup and of the other scripts' arguments, with a package manager that only takes notes."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SCRIPTS = ROOT / "scripts"

NOTE_CALL = '#!/bin/sh\necho "$(basename "$0") $*" >>"$CALLS"\n'
DEMO_HEADERS = ["boost/version.hpp", "tbb/version.h", "rocksdb/db.h", "google/protobuf/message.h", "fmt/format.h",
                "zstd.h", "lz4.h", "snappy.h", "zlib.h", "nlohmann/json.hpp", "simdjson.h", "xxhash.h", "lzma.h",
                "bzlib.h", "utf8proc.h", "isa-l/crc.h", "openssl/ssl.h"]
VERSIONS = {"g++": "x86_64-conda-linux-gnu-g++ (conda-forge gcc 16.2.0-7) 16.2.0", "cmake": "cmake version 4.10.0",
            "python3": "Python 3.15.0", "go": "go version go1.27.1 linux/amd64", "javac": "javac 25",
            "mvn": "Apache Maven 3.10.3 (5f519b97)", "node": "v26.10.0"}
DEBIAN_12 = {"g++": "g++ (Debian 12.2.0-14) 12.2.0", "cmake": "cmake version 3.25.1", "python3": "Python 3.9.2"}
# python3 -m venv --clear FOLDER; its pip takes notes in $CALLS.pip.
MAKE_VENV = """[ "$1" = -m ] || exit 0
mkdir -p "$4/bin" && cp "$0" "$4/bin" && cp "$PIP" "$4/bin/pip"
"""
# create --yes --quiet --prefix FOLDER: the new programs are copies of those in $NEW.
CREATE_ENVIRONMENT = NOTE_CALL + """mkdir -p "$5/bin" && cp "$NEW"/* "$5/bin"
printf '#!/bin/sh\\necho "g++ 16.2.0 $*"\\n' >"$5/bin/g++"
chmod +x "$5/bin/g++" && cp "$5/bin/g++" "$5/bin/$(uname -m)-conda-linux-gnu-g++"
"""


def run(command, env=None):
    return subprocess.run([str(part) for part in command], env=env, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False)


class Machine(unittest.TestCase):
    """A PATH whose toolchain, apt-get, sudo, id and dpkg-query are ours; `installed` is what dpkg-query knows."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.calls = self.folder / "calls"
        self.bin = self.folder / "bin"
        self.bin.mkdir()
        for tool in ["bash", "sh", "env", "cat", "sed", "grep", "basename", "dirname", "sort", "cmp", "cp", "mkdir",
                     "chmod", "ln", "rm", "uname"]:
            real = run(["sh", "-c", f"command -v {tool}"]).stdout.strip()
            (self.bin / tool).symlink_to(real)
        self.tool("apt-get", NOTE_CALL)
        self.tool("fake-pip", NOTE_CALL.replace("$CALLS", "$CALLS.pip"))
        self.have_versions(VERSIONS)
        self.be_user(0)
        self.os_release = self.folder / "os-release"
        self.os_release.write_text("VERSION_CODENAME=bookworm\n", encoding="utf-8")

    def tool(self, name, text):
        path = self.bin / name
        path.write_text(text, encoding="utf-8")
        path.chmod(0o755)

    def have_versions(self, versions):
        for name, line in versions.items():
            self.tool(name, f"#!/bin/sh\necho '{line}'\n{MAKE_VENV if name == 'python3' else ''}")

    def be_user(self, uid):
        self.tool("id", f"#!/bin/sh\necho {uid}\n")

    def have(self, installed):
        lines = "".join(f"ii  {package}\n" for package in installed)
        (self.folder / "installed").write_text(lines, encoding="utf-8")
        self.tool("dpkg-query", f"#!/bin/sh\ncat {self.folder}/installed\nexit 1\n")

    def setup(self, *arguments, **variables):
        env = {"PATH": str(self.bin), "CALLS": str(self.calls), "WEIR_OS_RELEASE": str(self.os_release),
               "WEIR_LOCAL_PREFIX": str(self.folder / "local"), "XDG_CACHE_HOME": str(self.folder / "a cache"),
               "PIP": str(self.bin / "fake-pip"), **variables}
        return run([self.bin / "bash", SCRIPTS / "setup", *arguments], env)

    def called(self):
        return self.calls.read_text(encoding="utf-8").splitlines() if self.calls.exists() else []

    def all_packages(self):
        """What a bare machine would install."""
        self.have([])
        self.setup("--check", "--bench", "--compat")
        packages = self.called()[-1].split("--no-install-recommends ")[1].split()
        self.calls.unlink()
        return packages


class Toolchain(Machine):
    def setUp(self):
        super().setUp()
        self.have([])

    def offer_conda(self):
        new = self.folder / "new"
        new.mkdir()
        for name in VERSIONS:
            shutil.copy(self.bin / name, new)
        self.tool("micromamba", CREATE_ENVIRONMENT)
        return str(new)

    def test_old_tools_get_one_message_and_nothing_is_installed(self):
        self.have_versions(DEBIAN_12)
        result = self.setup("--demo")
        self.assertEqual((result.returncode, self.called(), result.stderr.count("setup:")), (1, [], 1))
        for part in ["g++ 16 (found: 12.2.0)", "cmake 4.4 (found: 3.25.1)", "python3 3.15 (found: 3.9.2)",
                     "environment.yml"]:
            self.assertIn(part, result.stderr)

    def test_the_languages_of_the_tests_are_required_only_by_their_options(self):
        self.have_versions({"go": "go version go1.19.8 linux/amd64", "javac": "javac 17.0.9", "node": "v18.19.0"})
        (self.bin / "mvn").unlink()
        self.assertEqual(self.setup().returncode, 0)
        for option, expected in [("--compat", ["javac 25 (found: 17.0.9)", "mvn 3.10 (found: none)"]),
                                 ("--clients", ["go 1.27 (found: 1.19.8)", "node 26 (found: 18.19.0)"]),
                                 ("--check", ["node 26 (found: 18.19.0)"])]:
            result = self.setup(option)
            self.assertEqual((result.returncode, re.findall(r"\S+ \S+ \(found.*", result.stderr)), (1, expected))

    def test_conda_installs_only_the_outdated_tools_and_only_once(self):
        new = self.offer_conda()
        self.have_versions({name: DEBIAN_12[name] for name in ["g++", "cmake"]})
        for _ in range(2):
            result = self.setup("--demo", NEW=new)
            self.assertEqual(result.returncode, 0, result.stderr)
        gcc, cmake = (call for call in self.called() if call.startswith("micromamba"))
        self.assertRegex(gcc, r"--override-channels --channel conda-forge .* gxx_impl_linux-\w+=16 ")
        self.assertTrue(cmake.endswith("--override-channels --channel conda-forge cmake=4.4"), cmake)
        shown = run([self.bin / "sh", "-c", '. "$0" && g++ -c && cmake', SCRIPTS / "environment.sh"],
                    {"PATH": str(self.bin), "XDG_CACHE_HOME": str(self.folder / "a cache")})
        self.assertEqual(shown.stdout, "g++ 16.2.0 --sysroot=/ -c\ncmake version 4.10.0\n")

    def test_stops_if_conda_does_not_provide_the_tool(self):
        self.have_versions(DEBIAN_12)
        for code in (0, 1):
            self.tool("conda", f"#!/bin/sh\nexit {code}\n")
            result = self.setup("--demo")
            self.assertEqual((result.returncode, self.called()), (1, []))
            self.assertIn("g++ 16 (found: ", result.stderr)

    def test_the_python_packages_are_installed_once_and_not_for_the_demo(self):
        calls = self.folder / "calls.pip"
        self.setup("--demo")
        self.assertFalse(calls.exists())
        for _ in range(2):
            self.assertEqual(self.setup().returncode, 0)
        self.assertRegex(calls.read_text(), r"\Apip install .* -r \S*tests/requirements.txt\n\Z")

    def test_a_failed_installation_of_the_python_packages_is_repeated(self):
        self.tool("fake-pip", "#!/bin/sh\nexit 1\n")
        for _ in range(2):
            result = self.setup()
            self.assertEqual(result.returncode, 1)
            self.assertIn("tests/requirements.txt", result.stderr)


class Packages(Machine):
    def test_installs_everything_on_a_bare_machine(self):
        packages = self.all_packages()
        for package in ["binutils", "ninja-build", "ccache", "libboost1.81-dev", "librocksdb-dev", "libtbb-dev",
                        "libprotobuf-dev", "protobuf-compiler", "libfmt-dev", "libgtest-dev", "clang-tidy-22",
                        "clang-format-22", "libclang-rt-22-dev", "llvm-22", "valgrind"]:
            self.assertIn(package, packages)
        self.assertNotRegex(" ".join(packages), r"libboost-dev|g\+\+|cmake|python|jdk|maven")

    def test_the_demo_gets_neither_the_components_libraries_nor_those_of_the_tests(self):
        self.have([])
        self.setup("--demo")
        packages = set(self.called()[-1].split())
        self.assertLessEqual({"librocksdb-dev", "libisal-dev", "libssl-dev"}, packages)
        self.assertEqual(packages & {"libpcre2-dev", "librdkafka-dev", "libpq-dev", "libgtest-dev"}, set())

    def test_newer_distributions_get_their_default_boost(self):
        for codename in ["trixie", "noble"]:
            self.os_release.write_text(f"VERSION_CODENAME={codename}\n", encoding="utf-8")
            chosen = [name for name in self.all_packages() if "boost" in name]
            self.assertEqual(chosen, ["libboost-dev"])

    def test_installs_only_what_is_missing_in_one_line(self):
        packages = self.all_packages()
        self.have([package for package in packages if package not in ("mold", "libtbb-dev")])
        result = self.setup("--check", "--bench", "--compat")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(self.called(), ["apt-get -qq --no-remove update",
                                         "apt-get -qq --no-remove install -y --no-install-recommends mold libtbb-dev"])
        self.assertIn("installing mold libtbb-dev", result.stderr)
        self.assertEqual(result.stdout, "")

    def test_does_nothing_when_nothing_is_missing(self):
        self.have(self.all_packages())
        result = self.setup("--check", "--bench", "--compat")
        self.assertEqual((result.returncode, result.stdout, result.stderr, self.called()), (0, "", "", []))

    def test_a_package_with_a_longer_name_is_not_the_package(self):
        packages = self.all_packages()
        self.have([package for package in packages if package != "git"] + ["git-man"])
        self.setup("--check", "--bench", "--compat")
        self.assertTrue(self.called()[-1].endswith(" git"))

    def test_uses_sudo_only_when_not_root(self):
        self.have([])
        self.be_user(1000)
        self.tool("sudo", NOTE_CALL + 'exec "$@"\n')
        self.assertEqual(self.setup().returncode, 0)
        self.assertTrue(self.called()[0].startswith("sudo env "), self.called())

    def test_without_root_and_sudo_says_what_to_run(self):
        self.have([])
        self.be_user(1000)
        result = self.setup()
        self.assertEqual((result.returncode, self.called()), (1, []))
        self.assertIn("apt-get install binutils ninja-build", result.stderr)

    def test_explains_the_other_boost_and_changes_nothing(self):
        packages = self.all_packages()
        self.have([package for package in packages if package != "libboost1.81-dev"] + ["libboost1.74-dev"])
        result = self.setup()
        self.assertEqual((result.returncode, self.called()), (1, []))
        self.assertIn("libboost1.74-dev is installed", result.stderr)
        self.assertIn("sudo apt-get install libboost1.81-dev", result.stderr)

    def test_says_when_apt_failed(self):
        self.have([])
        self.tool("apt-get", "#!/bin/sh\necho 'E: no network' >&2\nexit 100\n")
        result = self.setup()
        self.assertEqual(result.returncode, 1)
        self.assertIn("E: no network", result.stderr)
        self.assertIn("Debian 12", result.stderr)

    def test_on_another_system_names_the_packages_and_goes_on(self):
        result = self.setup()
        self.assertEqual((result.returncode, self.called()), (0, []))
        self.assertIn("librocksdb-dev", result.stderr)

    def prefix(self, headers):
        for header in headers:
            path = self.folder / "a prefix" / "include" / header
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
        for program in ["ar", "ninja", "pkg-config", "protoc"]:
            self.tool(program, "#!/bin/sh\n")
        return str(self.folder / "a prefix")

    def have_all_but(self, *absent):
        self.have([package for package in self.all_packages() if package not in absent])

    def offer_clang(self):
        self.tool("apt-cache", "#!/bin/sh\necho Package: clang-22\n")

    def test_accepts_dependencies_in_another_prefix(self):
        prefix = self.prefix(DEMO_HEADERS)
        self.offer_clang()
        for change in [lambda: None, lambda: self.have(["libboost1.74-dev"]), lambda: self.be_user(1000),
                       lambda: self.tool("sudo", NOTE_CALL)]:
            change()
            for variables in [{"CONDA_PREFIX": prefix}, {"CMAKE_PREFIX_PATH": f"/nonesuch:{prefix}"},
                              {"WEIR_LOCAL_PREFIX": prefix}]:
                result = self.setup("--demo", **variables)
                self.assertEqual((result.returncode, result.stderr, self.called()), (0, "", []), variables)

    def test_a_prefix_can_add_to_the_installed_packages(self):
        self.have_all_but("libfmt-dev", "valgrind", "mold")
        self.setup("--bench", CMAKE_PREFIX_PATH=self.prefix(["fmt/format.h"]))
        self.assertTrue(self.called()[-1].endswith("recommends valgrind"), self.called())

    def test_ignores_an_unrelated_conda_environment(self):
        self.have_all_but("libfmt-dev", "libpq-dev")
        self.setup(CONDA_PREFIX=self.prefix(["fmt/format.h"]))
        self.assertTrue(self.called()[-1].endswith("recommends libfmt-dev libpq-dev"), self.called())

    def test_names_apt_and_conda_if_it_cannot_complete_a_prefix(self):
        self.have([])
        self.be_user(1000)
        result = self.setup("--demo", CONDA_PREFIX=self.prefix(DEMO_HEADERS[1:]))
        self.assertEqual((result.returncode, self.called()), (1, []))
        self.assertRegex(result.stderr, r"(?s)apt-get install .*libboost.*environment\.yml")

    def test_installs_clang_only_where_apt_has_it(self):
        self.have([])
        self.assertEqual(self.setup("--demo").returncode, 0)
        self.assertNotIn("clang-22", self.called()[-1])
        self.offer_clang()
        for arguments in [["--demo"], [], ["--check"]]:
            self.setup(*arguments)
            self.assertEqual(self.called()[-1].split().count("clang-22"), 1)

    def test_only_the_checks_require_clang(self):
        self.offer_clang()
        for absent in [["clang-22"], ["clang-22", "git"]]:
            self.have_all_but(*absent)
            self.tool("apt-get", NOTE_CALL + 'case "$*" in *clang-22*) exit 100; esac\n')
            self.assertEqual(self.setup().returncode, 0)
            self.assertTrue(self.called()[-1].endswith(f"recommends {absent[-1]}"), self.called())
            self.assertEqual(self.setup("--check").returncode, 1)

    def test_needs_no_root_for_optional_packages(self):
        self.have_all_but("clang-22", "mold", "ccache")
        self.offer_clang()
        self.be_user(1000)
        self.assertEqual((self.setup().returncode, self.called()), (0, []))

    def test_asks_for_no_password_for_clang_alone(self):
        self.have_all_but("clang-22")
        self.offer_clang()
        self.be_user(1000)
        self.tool("sudo", NOTE_CALL + "exit 1\n")
        self.assertEqual((self.setup().returncode, self.called()), (0, ["sudo -n true"]))


class Arguments(unittest.TestCase):
    def test_every_script_has_help(self):
        # The arguments of scripts/bench are those of its program, --help too.
        for script in ["setup", "setup_toolchain", "demo", "test", "check", "debian13", "conda", "conda-package"]:
            result = run([SCRIPTS / script, "--help"])
            self.assertEqual(result.returncode, 0, script)
            self.assertIn(f"scripts/{script}", result.stdout)

    def test_unknown_options_are_usage_errors(self):
        for script in ["setup", "setup_toolchain", "demo", "test", "check", "debian13", "conda", "conda-package",
                       "lint.py", "../.ci/run"]:
            result = run([SCRIPTS / script, "--nonesuch"])
            self.assertEqual((result.returncode, result.stdout), (2, ""), script)
            self.assertIn("--nonesuch", result.stderr)

    def test_demo_names_a_file_that_is_missing_or_no_file(self):
        for path, reason in [("/no/such/file", "no such file"), ("/usr", "not a readable file")]:
            result = run([SCRIPTS / "demo", path])
            self.assertEqual((result.returncode, result.stdout), (2, ""))
            self.assertEqual(result.stderr, f"demo: {path}: {reason}. Give the path of a text: scripts/demo FILE\n")

    def test_an_unknown_part_is_a_usage_error(self):
        for part in ["0", "17", "state"]:
            result = run([SCRIPTS / "test", "--full", part])
            self.assertEqual((result.returncode, result.stderr),
                             (2, f"test: --full has no part '{part}' (known: 1 to 16, alone)\n"))

    def test_the_script_and_the_workflow_know_every_part(self):
        count = int(re.search(r"set\(weir_full_parts (\d+)\)", (ROOT / "cmake/Tests.cmake").read_text("utf-8"))[1])
        parts = [*map(str, range(1, count + 1)), "alone"]
        for part in parts:
            self.assertEqual(run([SCRIPTS / "test", "--full", part, "--help"]).returncode, 0, part)
        self.assertIn(f"part: [{', '.join(parts)}]", (ROOT / ".github/workflows/ci.yml").read_text("utf-8"))

    def test_demo_takes_one_file(self):
        self.assertEqual(run([SCRIPTS / "demo", "/etc/passwd", "/etc/group"]).returncode, 2)


if __name__ == "__main__":
    os.environ.pop("WEIR_DATA", None)
    unittest.main()
