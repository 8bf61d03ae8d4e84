"""Projects outside the checkout that use Weir: from a prefix, from the .debs and through FetchContent."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ["WEIR_BUILD_DIR"])
PREFIX = Path(os.environ["WEIR_PREFIX"])
COMPONENTS = ["runtime", "log", "kafka", "server", "state", "operators", "testing"]
OPTIONAL_COMPONENTS = ["schemas", "registry_client", "registry", "export", "export_postgres", "s3", "console", "main"]
SAMPLES = ["averages", "chat_sessions", "console_demo", "nexmark", "orders", "word_count"]
README_PROGRAM = "add_executable(count_words count_words.cc)\ntarget_link_libraries(count_words PRIVATE weir::main)"
# The same pipeline with a main() of its own.
PLAIN_PROGRAM = "add_executable(count_words embedded.cc)\ntarget_link_libraries(count_words PRIVATE weir::weir)"


class Project(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / "apps/examples/count_words.cc", self.folder)
        shutil.copy(ROOT / "tests/package/embedded_count_words.cc", self.folder / "embedded.cc")

    def attempt(self, *command, stdin=""):
        return subprocess.run(command, cwd=self.folder, input=stdin, capture_output=True, text=True, check=False)

    def call(self, *command, stdin=""):
        result = self.attempt(*command, stdin=stdin)
        self.assertEqual(result.returncode, 0, f"{command}\n{result.stdout}{result.stderr}")
        return result.stdout

    def project(self, *lines, prefix=PREFIX):
        """Writes a CMakeLists.txt and returns the command that configures it."""
        head = ["cmake_minimum_required(VERSION 3.25)", "project(user LANGUAGES CXX)"]
        (self.folder / "CMakeLists.txt").write_text("\n".join([*head, *lines]))
        return ["cmake", "-B", "build", f"-DCMAKE_PREFIX_PATH={prefix}",
                "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0"]

    def assert_counts_words(self, tool):
        self.call("cmake", "--build", "build", "--parallel", "2")
        weir = [tool, "--data", "weir-data"]
        for topic in ["lines", "word-counts"]:
            self.call(*weir, "topic", "create", topic)
        self.call(*weir, "produce", "lines", stdin="to be or not to be\n")
        expected = ["be", "2", "not", "1", "or", "1", "to", "2"]
        scan = [*weir, "state", "scan", "my-count", "counts"]
        with subprocess.Popen([self.folder / "build/count_words"], cwd=self.folder, stdin=subprocess.DEVNULL) as app:
            for _ in range(600):
                if app.poll() is not None or self.attempt(*scan).stdout.split() == expected:
                    break
                time.sleep(0.1)
            app.terminate()
        self.assertEqual(app.returncode, 0)
        self.assertEqual(self.call(*scan).split(), expected)


class FindPackage(Project):
    def test_a_consumer_builds_and_runs(self):
        self.call("cmake", "-S", ROOT / "tests/package/consumer", "-B", "build", f"-DCMAKE_PREFIX_PATH={PREFIX}")
        self.call("cmake", "--build", "build")
        self.assertEqual(len(list(self.folder.rglob("*.cc.o"))), 1)
        self.assertEqual(self.call("build/consumer"), "key=value\n")

    def user_of(self, path, component, *lines):
        """Writes a directory that finds and links one component, and returns the line that adds it to its parent."""
        (self.folder / path).mkdir(parents=True, exist_ok=True)
        name = path.replace("/", ".")
        (self.folder / path / "CMakeLists.txt").write_text("\n".join([
            f"find_package(weir 0.1 REQUIRED COMPONENTS {component})",
            f"add_executable({name} {self.folder}/empty.cc)",
            f"target_link_libraries({name} PRIVATE weir::{component})", *lines]))
        return f"add_subdirectory({Path(path).name})"

    def test_each_component_is_found_alone_and_in_a_subdirectory(self):
        (self.folder / "empty.cc").write_text("int main() {}\n")
        components = COMPONENTS + OPTIONAL_COMPONENTS
        # The console shares most dependencies with the others, and the runtime has the fewest.
        alone = [self.user_of(name, name, self.user_of(f"{name}/then", "console")) for name in components]
        later = [self.user_of(f"first/{name}", name) for name in components]
        self.call(*self.project(*alone, self.user_of("first", "runtime", *later)))
        # weir::s3 is linked even if the program does not call it, so this needs libcurl.
        self.call("cmake", "--build", "build", "--target", "first.s3")
        self.assertIn("libcurl", self.call("readelf", "--dynamic", "build/first/s3/first.s3"))

    def test_a_subdirectory_may_have_found_a_dependency_itself(self):
        (self.folder / "empty.cc").write_text("int main() {}\n")
        child = self.user_of("first/middle/last", "registry_client")
        middle = self.user_of("first/middle", "runtime", "find_package(CURL REQUIRED)", child)
        self.call(*self.project(self.user_of("first", "runtime", middle),
                                "add_library(CURL::libcurl INTERFACE IMPORTED)"))

    def test_the_precompiled_header_is_optional(self):
        """released.programs builds and runs programs with it."""
        self.call(*self.project("set(CMAKE_EXPORT_COMPILE_COMMANDS ON)", "find_package(weir 0.5 REQUIRED)",
                                PLAIN_PROGRAM, "add_executable(fast embedded.cc)",
                                "target_link_libraries(fast PRIVATE weir::precompiled)"))
        entries = json.loads((self.folder / "build/compile_commands.json").read_text())
        commands = [entry["command"] for entry in entries]
        users = {re.search(r"(\w+)\.dir/", command)[1] for command in commands if "cmake_pch" in command}
        self.assertEqual(users, {"fast"})
        self.assertIn("#include <weir/weir.h>", (self.folder / "build/CMakeFiles/fast.dir/cmake_pch.hxx").read_text())

    def test_an_unknown_component_and_a_future_version_are_rejected(self):
        for request, reason in [("0.1 REQUIRED COMPONENTS runtime nonesuch", "nonesuch"), ("99.0 REQUIRED", "99.0")]:
            result = self.attempt(*self.project(f"find_package(weir {request})"))
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(reason, result.stderr)

    def test_every_object_links_into_a_shared_library(self):
        archives = sorted(PREFIX.rglob("libweir_*.a"))
        self.assertGreaterEqual(len(archives), len(COMPONENTS))
        self.call(os.environ["CXX"], "-shared", "-Wl,-z,text,--whole-archive", *archives, "-Wl,--no-whole-archive")


class Installation(Project):
    @unittest.skipIf(os.environ.get("WEIR_BUILD_TYPE") == "Debug", "unoptimized code is larger")
    def test_it_is_smaller_than_250_mb(self):
        self.assertLess(sum(path.stat().st_size for path in PREFIX.rglob("*") if path.is_file()), 250_000_000)

    def test_it_has_every_program_and_no_debug_sections(self):
        programs = sorted((PREFIX / "bin").iterdir())
        self.assertEqual([path.name for path in programs], sorted(["weir", *SAMPLES]))
        for path in [*programs, *PREFIX.rglob("libweir_*.a")]:
            self.assertFalse(" .debug_" in self.call("readelf", "--sections", "--wide", path), path)

    @unittest.skipUnless(shutil.which("gdb") and os.environ.get("WEIR_BUILD_TYPE") in ("Debug", "RelWithDebInfo"),
                         "needs gdb and a build with debug information")
    def test_gdb_finds_the_debug_component(self):
        (self.folder / "prefix/bin").mkdir(parents=True)
        shutil.copy(PREFIX / "bin/word_count", self.folder / "prefix/bin")
        locate = ["gdb", "-nx", "-batch", "-ex", "info line main", "prefix/bin/word_count"]
        self.assertNotIn("main.cc", self.attempt(*locate).stdout)
        self.call("cmake", "--install", BUILD, "--component", "debug", "--prefix", self.folder / "prefix")
        self.assertIn("main.cc", self.call(*locate))
        [library] = self.folder.rglob("libweir_runtime.a")
        self.assertIn(".debug_line", self.call("readelf", "--sections", "--wide", library))

    @unittest.skipUnless(shutil.which("groff"), "needs groff")
    def test_the_man_page_has_every_released_command_and_option(self):
        result = self.attempt("groff", "-man", "-ww", "-Tutf8", "-P-cbou", "-rLL=1000n",
                              PREFIX / "share/man/man1/weir.1")
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        parts = re.split(r"(?m)^   (weir [-a-z ]+)$", result.stdout)
        sections = {"weir": parts[0], **dict(zip(parts[1::2], parts[2::2], strict=True))}
        surface = (ROOT / "tests/released/0.3/surface.txt").read_text()
        for command, option in re.findall(r"(?m)^(weir(?: [a-z][-a-z]*)*)(?: (-\S+))?$", surface):
            self.assertIn(option, sections["weir" if option in ("-h", "--help") else command], command)
        self.assertIn("source <(weir completion bash)", sections["weir completion"])


class DebianPackage(Project):
    @classmethod
    def setUpClass(cls):
        packages = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run(["cpack", "--config", BUILD / "CPackConfig.cmake", "-B", packages,
                        "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none"], check=True)
        [cls.programs] = packages.glob("weir_*.deb")
        [cls.examples] = packages.glob("weir-examples_*.deb")
        [cls.development] = packages.glob("libweir-dev_*.deb")

    def field(self, package, name):
        return self.call("dpkg-deb", "--field", package, name)

    def files(self, package):
        lines = self.call("dpkg-deb", "--contents", package).splitlines()
        return {line.split()[5].removeprefix(".") for line in lines if not line.startswith("d")}

    def dpkg(self, *arguments):
        """Works on the empty system in ./root. The scripts of a package find it in $DPKG_ROOT."""
        root = self.folder / "root"
        for directory in ["etc", "var/lib/dpkg"]:
            (root / directory).mkdir(parents=True, exist_ok=True)
        self.call("dpkg", f"--root={root}", "--log=dpkg.log", "--force-script-chrootless,depends,confold", *arguments)

    def old_package(self, version, *files):
        control = f"Package: weir\nVersion: {version}\nArchitecture: all\nMaintainer: none\nDescription: none\n"
        for name, text in {"DEBIAN/control": control, **dict.fromkeys(["usr/bin/weir", *files], "")}.items():
            (self.folder / "old" / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / "old" / name).write_text(text)
        self.call("dpkg-deb", "--build", "old", "old.deb")
        return "old.deb"

    def test_the_readme_program_counts_words(self):
        for package in [self.programs, self.development]:
            self.call("dpkg-deb", "--extract", package, "root")
        usr = self.folder / "root/usr"
        self.call("bash", "-c", "source root/usr/share/bash-completion/completions/weir && complete -p weir")
        self.assertIn("#compdef weir", (usr / "share/zsh/vendor-completions/_weir").read_text())
        self.assertNotRegex(self.call("readelf", "--sections", "--wide", usr / "bin/weir"), r"\.symtab|\.debug_")
        self.call(*self.project("find_package(weir 0.5 REQUIRED COMPONENTS main)", README_PROGRAM, prefix=usr))
        self.assert_counts_words(usr / "bin/weir")
        self.assertNotRegex(self.call("readelf", "--dynamic", "build/count_words"), "libcurl|libpq")

    def test_a_server_needs_no_development_files(self):
        programs, development = self.files(self.programs), self.files(self.development)
        self.assertEqual(programs & development, set())
        self.assertEqual([name for name in programs if name.endswith((".h", ".a", ".cmake"))], [])
        self.assertLessEqual({"/usr/lib/systemd/system/weir.service", "/usr/share/weir/monitoring/alerts.yml",
                              "/usr/share/weir/monitoring/dashboard.json"}, programs)
        self.assertIn("/usr/share/weir/examples/cafe.cc", development)
        self.assertIn("librocksdb", self.field(self.programs, "Depends"))
        self.assertNotIn("-dev", self.field(self.programs, "Depends"))
        for library in ["librocksdb-dev", "libcurl4-openssl-dev", "libexpat1-dev", "libpq-dev"]:
            self.assertIn(library, self.field(self.development, "Depends"))

    def test_the_samples_have_a_package_of_their_own(self):
        programs, examples = self.files(self.programs), self.files(self.examples)
        self.assertEqual([name for name in programs if "/bin/" in name], ["/usr/bin/weir"])
        self.assertIn("/usr/share/man/man1/weir.1", programs)
        self.assertEqual({name for name in examples if "/bin/" in name}, {f"/usr/bin/{name}" for name in SAMPLES})
        self.assertEqual(examples & (programs | self.files(self.development)), set())
        self.assertIn("librocksdb", self.field(self.examples, "Depends"))

    def test_a_prefix_gets_everything_except_the_service(self):
        installed = {f"/usr/{path.relative_to(PREFIX)}" for path in PREFIX.rglob("*") if path.is_file()}
        packaged = self.files(self.programs) | self.files(self.examples) | self.files(self.development)
        self.assertEqual(installed - packaged, set())
        self.assertEqual([name for name in installed if "systemd" in name or "sysusers" in name], [])

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("systemd-sysusers"), "needs root and systemd-sysusers")
    def test_an_upgrade_from_0_2_and_a_purge(self):
        root = self.folder / "root"
        self.dpkg("--install", self.old_package("0.2.0", "usr/bin/orders", "usr/include/weir/weir.h"))
        self.dpkg("--auto-deconfigure", "--install", self.development, self.examples, self.programs)
        self.assertIn("#pragma once", (root / "usr/include/weir/weir.h").read_text())
        self.assertRegex((root / "etc/passwd").read_text(), r"(?m)^weir:x:\d{3}:.*:/var/lib/weir:.*nologin$")
        self.assertEqual((root / "etc/default/weir").stat().st_mode & 0o777, 0o600)
        home = (root / "var/lib/weir").stat()
        self.assertIn(f"weir:x:{home.st_uid}:{home.st_gid}:", (root / "etc/passwd").read_text())
        self.assertEqual(home.st_mode & 0o777, 0o750)

        config, data = root / "etc/weir/server.properties", root / "var/lib/weir/log"
        config.write_text("num.partitions=4\n")
        data.mkdir(parents=True)
        self.dpkg("--install", self.programs)
        self.assertEqual(config.read_text(), "num.partitions=4\n")
        self.dpkg("--purge", "weir")
        self.assertEqual((config.exists(), data.exists()), (False, True))

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("systemd-sysusers"), "needs root and systemd-sysusers")
    def test_an_upgrade_from_0_3_keeps_the_samples(self):
        self.dpkg("--install", self.old_package("0.3.0", "usr/bin/orders"))
        self.dpkg("--auto-deconfigure", "--install", self.examples, self.programs)
        self.assertIn("--data", self.call("root/usr/bin/orders", "--help"))

    @unittest.skipUnless(shutil.which("systemd-analyze"), "needs systemd-analyze")
    def test_systemd_accepts_the_unit(self):
        unit = (ROOT / "cmake/debian/weir.service").read_text().replace("/usr/bin/weir", f"{BUILD}/bin/weir")
        (self.folder / "weir.service").write_text(unit)
        result = self.attempt("systemd-analyze", "verify", "./weir.service")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertNotIn("weir.service", result.stderr)


class FetchContent(Project):
    def setUp(self):
        super().setUp()
        # A snapshot of the working tree, so that uncommitted changes are tested too.
        git = ["git", "--git-dir", self.folder / "weir.git", "--work-tree", ROOT]
        self.call("git", "init", "--bare", "--initial-branch=main", "weir.git")
        self.call(*git, "add", "CMakeLists.txt", "LICENSE", "cmake", "scripts", "apps",
                  "runtime", "log", "state", "operators")
        self.call(*git, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--no-gpg-sign", "-mx")
        self.call(*self.project("set(CMAKE_EXPORT_COMPILE_COMMANDS ON)", "include(FetchContent)",
                                f"FetchContent_Declare(weir GIT_REPOSITORY file://{self.folder}/weir.git GIT_TAG main)",
                                "FetchContent_MakeAvailable(weir)", PLAIN_PROGRAM, prefix=""),
                  "-DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON", "-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON",
                  "-DCMAKE_DISABLE_FIND_PACKAGE_CURL=ON")

    def test_only_the_libraries_are_built(self):
        libraries = "|".join([*COMPONENTS, "weir"])
        for entry in json.loads((self.folder / "build/compile_commands.json").read_text()):
            self.assertRegex(entry["command"], rf"CMakeFiles/(count_words|weir_({libraries})\w*)\.dir/")

    @unittest.skipUnless(os.environ.get("WEIR_TEST_FULL"), "compiles the libraries again")
    def test_the_readme_program_counts_words(self):
        self.assert_counts_words(BUILD / "bin/weir")
