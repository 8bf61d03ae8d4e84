"""Projects outside the checkout that use Weir. The README's program is built by the recipes of the manual."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import manual
from manual import ROOT

BUILD = Path(os.environ["WEIR_BUILD_DIR"])
PREFIX = Path(os.environ["WEIR_PREFIX"])
COMPONENTS = ["runtime", "log", "kafka", "server", "state", "operators", "testing"]
OPTIONAL_COMPONENTS = ["schemas", "registry_client", "registry", "export", "export_postgres", "import",
                       "import_postgres", "s3", "console", "main"]
SAMPLES = ["averages", "chat_sessions", "console_demo", "nexmark", "orders", "word_count"]
PARQUET = [path.name for path in BUILD.glob("bin/weir-parquet")]


def recipe(heading, language):
    """The first block in that language after a heading of the installation guide."""
    page = ROOT / "docs/guide/install.md"
    start = [line.lstrip("# ") for line in page.read_text().splitlines()].index(heading)
    return next(block.code for block in manual.blocks(page) if block.line > start and block.language == language)


class Project(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / "apps/examples/count_words.cc", self.folder / "main.cc")
        # The build type None has no flags, so it compiles fastest.
        self.environment = {**os.environ, "CMAKE_BUILD_TYPE": "None"}

    def attempt(self, *command, stdin=""):
        return subprocess.run(command, cwd=self.folder, env=self.environment, input=stdin, capture_output=True,
                              text=True, check=False)

    def shell(self, script):
        return self.call("sh", "-ec", script)

    def call(self, *command, stdin=""):
        result = self.attempt(*command, stdin=stdin)
        self.assertEqual(result.returncode, 0, f"{command}\n{result.stdout}{result.stderr}")
        return result.stdout

    def on_a_plain_system(self, program):
        """The command that starts a program without the loader's cache, which may list the compiler's libraries."""
        [loader] = re.findall(r"interpreter: (.*)]", self.call("readelf", "--program-headers", program))
        return ["env", "-u", "LD_LIBRARY_PATH", loader, "--inhibit-cache", self.folder / program]

    def project(self, *lines, prefix=PREFIX):
        """Writes a CMakeLists.txt and returns the command that configures it."""
        head = ["cmake_minimum_required(VERSION 4.4)", "project(user LANGUAGES CXX)"]
        (self.folder / "CMakeLists.txt").write_text("\n".join([*head, *lines]))
        return ["cmake", "-B", "build", f"-DCMAKE_PREFIX_PATH={prefix}"]

    def assert_counts_words(self, program, tool):
        weir = [*self.on_a_plain_system(tool), "--data", "weir-data"]
        for topic in ["lines", "word-counts"]:
            self.call(*weir, "topic", "create", topic)
        self.call(*weir, "produce", "lines", stdin="to be or not to be\n")
        expected = ["be", "2", "not", "1", "or", "1", "to", "2"]
        scan = [*weir, "state", "scan", "my-count", "counts"]
        with subprocess.Popen(self.on_a_plain_system(program), cwd=self.folder, stdin=subprocess.DEVNULL) as app:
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
        self.call("cmake", "--install", "build", "--prefix", "installed")
        for program in ["build/consumer", "installed/bin/consumer"]:
            self.assertEqual(self.call(*self.on_a_plain_system(program)), "key=value\n")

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
        self.environment["LDFLAGS"] = "-Wl,--as-needed"  # as Debian's and conda's compilers do
        components = COMPONENTS + OPTIONAL_COMPONENTS
        # The console shares most dependencies with the others, and the runtime has the fewest.
        alone = [self.user_of(name, name, self.user_of(f"{name}/then", "console")) for name in components]
        later = [self.user_of(f"first/{name}", name) for name in components]
        self.call(*self.project(*alone, self.user_of("first", "runtime", *later)))
        # weir::s3 is linked even if the program does not call it.
        self.call("cmake", "--build", "build", "--target", "first.s3")
        self.assertIn("libweir_s3", self.call("readelf", "--dynamic", "build/first/s3/first.s3"))

    def test_a_subdirectory_may_have_found_a_dependency_itself(self):
        (self.folder / "empty.cc").write_text("int main() {}\n")
        child = self.user_of("first/middle/last", "state")
        middle = self.user_of("first/middle", "runtime", "find_package(nlohmann_json REQUIRED)", child)
        self.call(*self.project(self.user_of("first", "runtime", middle),
                                "add_library(nlohmann_json::nlohmann_json INTERFACE IMPORTED)"))

    def test_the_precompiled_header_is_optional(self):
        """released.programs builds and runs programs with it."""
        self.call(*self.project("set(CMAKE_EXPORT_COMPILE_COMMANDS ON)", "add_executable(my_app main.cc)",
                                recipe("Precompiled header", "cmake"), "add_executable(plain main.cc)",
                                "target_link_libraries(plain PRIVATE weir::weir)"))
        entries = json.loads((self.folder / "build/compile_commands.json").read_text())
        commands = [entry["command"] for entry in entries]
        users = {re.search(r"(\w+)\.dir/", command)[1] for command in commands if "cmake_pch" in command}
        self.assertEqual(users, {"my_app"})
        header = (self.folder / "build/CMakeFiles/my_app.dir/cmake_pch.hxx").read_text()
        self.assertEqual(re.findall("#include <weir/(.*)>", header), ["weir.h", "state/json_serde.h", "main.h"])

    def test_a_project_is_told_once_that_it_is_not_optimized(self):
        del self.environment["CMAKE_BUILD_TYPE"]
        configure = self.project(*["find_package(weir REQUIRED COMPONENTS runtime)"] * 2)
        for build_type, flags, notices in [("", "", 1), ("", "-O1", 0), ("Debug", "", 0), ("Release", "", 0)]:
            result = self.attempt(*configure, f"-DCMAKE_BUILD_TYPE={build_type}", f"-DCMAKE_CXX_FLAGS={flags}")
            self.assertEqual((result.returncode, result.stderr.count("user has no build type")), (0, notices))

    def test_an_unknown_component_and_a_future_version_are_rejected(self):
        for request, reason in [("0.1 REQUIRED COMPONENTS runtime nonesuch", "nonesuch"), ("99.0 REQUIRED", "99.0")]:
            result = self.attempt(*self.project(f"find_package(weir {request})"))
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(reason, result.stderr)

    def test_a_program_needs_only_the_packages_of_the_public_headers(self):
        absent = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ["RocksDB", "Protobuf", "TBB", "PkgConfig"]]
        self.call(*self.project("find_package(weir REQUIRED COMPONENTS main)", "add_executable(my_app main.cc)",
                                "target_link_libraries(my_app PRIVATE weir::main)"), *absent)


class Configuration(Project):
    def test_an_installation_compiles_no_sample_or_example(self):
        self.call("cmake", "-G", "Ninja", "-S", ROOT, "-B", "build", "-DWEIR_BUILD_TESTS=OFF")
        commands = self.call("ninja", "-C", "build", "-t", "commands", "all")
        self.assertIn("apps/weir/main.cc", commands)
        self.assertNotRegex(commands, "apps/(samples|examples)/")
        samples = self.call("ninja", "-C", "build", "-t", "commands", "weir_sample_programs")
        self.assertEqual(sorted(re.findall(r"-c \S*apps/samples/(\w+)/main\.cc", samples)), SAMPLES)

    def test_an_older_compiler_gets_one_message(self):
        old = Path("/usr/bin/g++")
        if not old.exists() or int(self.call(old, "-dumpversion").split(".")[0]) >= 16:
            self.skipTest("the system has no g++ older than 16")
        self.environment["CXX"] = str(old)
        for command in [["cmake", "-S", ROOT, "-B", "weir"], self.project("find_package(weir REQUIRED)")]:
            result = self.attempt(*command)
            self.assertEqual((result.returncode, result.stderr.count("CMake Error")), (1, 1), result.stderr)
            self.assertIn("Weir needs g++ 16", result.stderr)
        result = self.attempt(old, "-std=c++23", "-fsyntax-only", "-xc++", PREFIX / "include/weir/runtime/assert.h")
        self.assertIn("Compile with g++ 16", result.stderr)


class Installation(Project):
    @unittest.skipIf(os.environ.get("WEIR_BUILD_TYPE") == "Debug", "unoptimized code is larger")
    def test_it_is_smaller_than_70_mb_without_arrow_and_the_samples(self):
        files = [path for path in PREFIX.rglob("*") if path.is_file() and path.name not in SAMPLES]
        sizes = [path.stat().st_size for path in files if not path.name.startswith(("libarrow.", "libparquet."))]
        self.assertLess(sum(sizes), 70_000_000)

    def test_a_component_stays_within_the_prefix(self):
        self.environment["DESTDIR"] = str(self.folder / "root")
        for component in ("libraries", "programs", "examples", "development"):
            self.call("cmake", "--install", BUILD, "--component", component, "--prefix", "/prefix")
            self.assertEqual([path.name for path in (self.folder / "root").iterdir()], ["prefix"], component)

    def test_it_has_weir_parquet_if_that_was_built(self):
        if not PARQUET:
            self.skipTest("Arrow is missing; run scripts/setup --parquet")
        started = self.attempt(*self.on_a_plain_system(PREFIX / "bin/weir-parquet"))
        self.assertEqual(started.returncode, 2, started.stderr)

    def test_it_has_every_program_and_no_debug_sections(self):
        programs = sorted((PREFIX / "bin").iterdir())
        self.assertEqual([path.name for path in programs], sorted(["weir", *PARQUET, *SAMPLES]))
        for path in [*programs, *PREFIX.rglob("libweir_*.so")]:
            self.assertFalse(" .debug_" in self.call("readelf", "--sections", "--wide", path), path)

    @unittest.skipUnless(shutil.which("gdb") and os.environ.get("WEIR_BUILD_TYPE") in ("Debug", "RelWithDebInfo"),
                         "needs gdb and a build with debug information")
    def test_gdb_finds_the_debug_component(self):
        (self.folder / "prefix/bin").mkdir(parents=True)
        shutil.copy(PREFIX / "bin/word_count", self.folder / "prefix/bin")
        self.call("cmake", "--install", BUILD, "--component", "libraries", "--prefix", self.folder / "prefix")
        locate = ["gdb", "-nx", "-batch", "-ex", "info line main", "prefix/bin/word_count"]
        self.assertNotIn("main.cc", self.attempt(*locate).stdout)
        self.call("cmake", "--install", BUILD, "--component", "debug", "--prefix", self.folder / "prefix")
        self.assertIn("main.cc", self.call(*locate))
        [library] = self.folder.rglob("libweir_runtime.so.debug")
        self.assertIn(".debug_line", self.call("readelf", "--sections", "--wide", library))

    @unittest.skipUnless(shutil.which("groff"), "needs groff")
    def test_the_man_page_has_every_command_and_option(self):
        result = self.attempt("groff", "-man", "-ww", "-Tutf8", "-P-cbou", "-rLL=1000n",
                              PREFIX / "share/man/man1/weir.1")
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        parts = re.split(r"(?m)^   (weir [-a-z ]+)$", result.stdout)
        sections = {"weir": parts[0], **dict(zip(parts[1::2], parts[2::2], strict=True))}
        surface = self.call(ROOT / "tests/released/0.7/check-surface", BUILD / "bin", "--list")
        for command, option in re.findall(r"(?m)^(weir(?: [a-z][-a-z]*)*)(?: (-\S+))?$", surface):
            self.assertIn(option, sections["weir" if option in ("-h", "--help") else command], command)
        self.assertIn("source <(weir completion bash)", sections["weir completion"])


class DebianPackage(Project):
    @classmethod
    def setUpClass(cls):
        packages = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run(["cpack", "--config", BUILD / "CPackConfig.cmake", "-B", packages,
                        "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none"], check=True)
        cls.packages = list(packages.glob("*.deb"))
        [cls.libraries] = packages.glob("libweir[0-9]*.deb")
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
        for package in [self.libraries, self.programs, self.development]:
            self.call("dpkg-deb", "--extract", package, "root")
        usr = self.folder / "root/usr"
        self.call("bash", "-c", "source root/usr/share/bash-completion/completions/weir && complete -p weir")
        self.assertIn("#compdef weir", (usr / "share/zsh/vendor-completions/_weir").read_text())
        self.assertNotRegex(self.call("readelf", "--sections", "--wide", usr / "bin/weir"), r"\.symtab|\.debug_")
        self.environment["CMAKE_PREFIX_PATH"] = str(usr)
        (self.folder / "CMakeLists.txt").write_text(recipe("find_package", "cmake"))
        self.shell(recipe("find_package", "sh"))
        self.assert_counts_words("build/my_app", usr / "bin/weir")
        self.assertNotRegex(self.call("ldd", "build/my_app"), "libcurl|libpq")

    def test_the_programs_start_with_only_the_libraries_of_the_packages_and_of_debian(self):
        for package in self.packages:
            self.call("dpkg-deb", "--extract", package, "root")
        for name in ["weir", *PARQUET, *SAMPLES]:
            *loader, program = self.on_a_plain_system(f"root/usr/bin/{name}")
            listed = self.attempt(*loader, "--list", program)
            self.assertEqual((listed.returncode, listed.stderr), (0, ""))
            for library in re.findall(r"=> (\S+)", listed.stdout):
                self.assertRegex(library, rf"^(/usr)?/lib|^{self.folder}/root/", name)
        self.assertIn("weir", self.call(*self.on_a_plain_system("root/usr/bin/weir"), "--version"))

    def test_a_server_needs_no_development_files(self):
        programs, development = self.files(self.programs), self.files(self.development)
        self.assertEqual(programs & development, set())
        self.assertEqual([name for name in programs if name.endswith((".h", ".a", ".cmake"))], [])
        self.assertLessEqual({"/usr/lib/systemd/system/weir.service", "/usr/share/weir/monitoring/alerts.yml",
                              "/usr/share/weir/monitoring/dashboard.json"}, programs)
        self.assertIn("/usr/share/weir/examples/cafe.cc", development)
        self.assertIn("librocksdb", self.field(self.libraries, "Depends"))
        for package in [self.programs, self.libraries]:
            self.assertNotIn("-dev", self.field(package, "Depends") + self.field(package, "Recommends"))
        for library in ["libboost", "libfmt-dev", "nlohmann-json3-dev"]:
            self.assertIn(library, self.field(self.development, "Depends"))

    def test_each_package_needs_the_libraries_of_its_version(self):
        name, version = (self.field(self.libraries, field).strip() for field in ["Package", "Version"])
        for package in set(self.packages) - {self.libraries}:
            self.assertIn(f"{name} (= {version})", self.field(package, "Depends"))

    def test_the_samples_have_a_package_of_their_own(self):
        programs, examples = self.files(self.programs), self.files(self.examples)
        self.assertEqual([name for name in programs if "/bin/" in name], ["/usr/bin/weir"])
        self.assertIn("/usr/share/man/man1/weir.1", programs)
        self.assertEqual({name for name in examples if "/bin/" in name}, {f"/usr/bin/{name}" for name in SAMPLES})
        self.assertEqual(examples & (programs | self.files(self.development)), set())

    def test_a_prefix_gets_everything_except_the_service(self):
        installed = {f"/usr/{path.relative_to(PREFIX)}" for path in PREFIX.rglob("*") if path.is_file()}
        packaged = set().union(*map(self.files, self.packages))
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
        self.dpkg("--auto-deconfigure", "--install", self.libraries, self.examples, self.programs)
        self.assertIn("--data", self.call("root/usr/bin/orders", "--help"))

    @unittest.skipUnless(shutil.which("systemd-analyze"), "needs systemd-analyze")
    def test_systemd_accepts_the_unit(self):
        unit = (ROOT / "cmake/debian/weir.service").read_text().replace("/usr/bin/weir", f"{BUILD}/bin/weir")
        (self.folder / "weir.service").write_text(unit)
        result = self.attempt("systemd-analyze", "verify", "./weir.service")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertNotIn("weir.service", result.stderr)


class PkgConfig(Project):
    def setUp(self):
        super().setUp()
        [module] = PREFIX.rglob("weir.pc")
        self.environment["PKG_CONFIG_PATH"] = str(module.parent)

    def test_the_readme_program_counts_words(self):
        self.assertIn(" -O2 ", recipe("pkg-config", "sh"))
        self.shell(recipe("pkg-config", "sh"))
        self.assert_counts_words("my_app", PREFIX / "bin/weir")

    def test_the_command_of_0_7_still_compiles(self):
        (self.folder / "main.cc").write_text("#include <weir/runtime/result.h>\nint main() {}\n")
        self.shell("g++ -std=c++20 -O2 main.cc -o my_app $(pkg-config --cflags --libs weir-main)")

    def test_each_component_has_a_module(self):
        for name in COMPONENTS + OPTIONAL_COMPONENTS:
            self.assertIn(f"-lweir_{name}", self.call("pkg-config", "--libs", f"weir-{name}").split())
        self.assertIn("-lweir_operators", self.call("pkg-config", "--libs", "weir >= 0.5").split())
        self.assertNotIn("rocksdb", self.call("pkg-config", "--libs", "weir-log"))

    def test_a_module_activates_its_component(self):
        self.assertIn("-DWEIR_WITH_REGISTRY_CLIENT", self.call("pkg-config", "--cflags", "weir-registry_client"))
        (self.folder / "main.cc").write_text("int main() {}\n")
        self.shell(recipe("pkg-config", "sh").replace("weir-main", "weir-s3").replace("g++", "g++ -Wl,--as-needed"))
        self.assertIn("libweir_s3", self.call("readelf", "--dynamic", "my_app"))


class Subproject(Project):
    def setUp(self):
        super().setUp()
        self.environment["CMAKE_GENERATOR"] = "Ninja"

    def planned_commands(self):
        return self.call("ninja", "-C", "build", "-t", "commands").splitlines()

    def compiled_targets(self):
        """Generated code counts as part of its library."""
        targets = re.findall(r" -o \S*CMakeFiles/(\w+)\.dir/", "\n".join(self.planned_commands()))
        return {target.removeprefix("weir_") for target in targets if not target.endswith("_proto")}

    def levels(self, target):
        """The options -O that take effect in the files of a target."""
        commands = [command for command in self.planned_commands() if re.search(rf" -o \S*/{target}\.dir/", command)]
        return {["-O0", *re.findall(r" (-O\w*)", command)][-1] for command in commands}


class AddSubdirectory(Subproject):
    def test_the_level_that_a_parent_names_applies_to_every_file(self):
        for lines, levels in [
            ([], {"-O2", "-Og"}),
            (["set(CMAKE_BUILD_TYPE Debug)"], {"-O0"}),
            (["set(CMAKE_CXX_FLAGS -Os)"], {"-Os"}),
            (["set(CMAKE_BUILD_TYPE Release)", "add_compile_options($<$<CONFIG:Release>:-O3>)"], {"-O3"}),
            (["set(CMAKE_BUILD_TYPE Release)", "set(CMAKE_CXX_FLAGS_RELEASE -O2)"], {"-O2"}),
        ]:
            with self.subTest(lines):
                self.call(*self.project(*lines, f"add_subdirectory({ROOT} weir)", "add_executable(app main.cc)",
                                        "target_link_libraries(app PRIVATE weir::log)"), "-DCMAKE_BUILD_TYPE=")
                self.assertEqual(self.levels("weir_log"), levels)

    def test_a_user_of_the_log_needs_builds_and_installs_nothing_else(self):
        # The names of these targets are also those of Weir's programs.
        self.call(*self.project(f"add_subdirectory({ROOT} weir)", "add_executable(orders main.cc)",
                                "add_library(weir INTERFACE)", "target_link_libraries(weir INTERFACE weir::log)",
                                "target_link_libraries(orders PRIVATE weir)", "install(TARGETS weir EXPORT user)",
                                "install(EXPORT user DESTINATION cmake)", prefix=""), "-DWEIR_GROUP_FILES=0",
                  *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ["CLI11", "GTest", "CURL"]))
        self.assertEqual(self.compiled_targets(), {"orders", "runtime", "log"})
        self.call("cmake", "--install", "build", "--prefix", "prefix")
        self.assertEqual([path.name for path in (self.folder / "prefix").rglob("*.*")], ["user.cmake"])

        (self.folder / "CMakeLists.txt").write_text(
            (self.folder / "CMakeLists.txt").read_text().replace("weir::log", "weir::main"))
        result = self.attempt("cmake", "build")
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("weir::main is not available, because CLI11::CLI11 was not found", result.stdout)


class FetchContent(Subproject):
    def test_the_readme_program_counts_words(self):
        # A snapshot of the working tree, so that uncommitted changes are tested too.
        git = ["git", "--git-dir", self.folder / "weir.git", "--work-tree", ROOT]
        self.call("git", "init", "--bare", "--initial-branch=main", "weir.git")
        self.call(*git, "add", "CMakeLists.txt", "LICENSE", "cmake", "scripts", "apps",
                  "runtime", "log", "state", "operators")
        self.call(*git, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--no-gpg-sign", "-mx")
        self.environment.update(GIT_CONFIG_COUNT="1", GIT_CONFIG_KEY_0=f"url.file://{self.folder}/weir.git.insteadOf",
                                GIT_CONFIG_VALUE_0="file:///path/to/weir", GIT_ALLOW_PROTOCOL="file")
        (self.folder / "CMakeLists.txt").write_text(
            re.sub(r"find_package.*\n", recipe("FetchContent", "cmake"), recipe("find_package", "cmake")))
        configure, build = recipe("find_package", "sh").splitlines()
        self.shell(configure)
        self.assertEqual((self.levels("my_app"), self.levels("weir_log")), ({"-O3"}, {"-O2", "-Og"}))

        link = self.planned_commands()[-1]
        linked = set(re.findall(r"libweir_(\w+)\.a", link))
        self.assertEqual(self.compiled_targets(), {"my_app", *linked})
        self.assertEqual(linked & {"testing", "s3", "registry_client", "export_postgres", "import_postgres"}, set())
        if os.environ.get("WEIR_TEST_FULL"):
            self.shell(build)
        else:
            self.link_what_is_already_compiled(link)
        self.assert_counts_words("build/my_app", BUILD / "bin/weir")

    def link_what_is_already_compiled(self, link):
        """The main build has the same object files, but divides the library cli in two."""
        for archive, name in set(re.findall(r"(\S*libweir_(\w+)\.a)", link)):
            libraries = [f"lib/libweir_{part}.so" for part in ([name, "cli_base"] if name == "cli" else [name])]
            objects = re.findall(r"\S+\.o\b", self.call("ninja", "-C", BUILD, "-t", "commands", "-s", *libraries))
            self.call("ar", "qcs", "--thin", self.folder / "build" / archive, *(BUILD / path for path in objects))
        [program] = BUILD.glob("apps/CMakeFiles/count_words.dir/**/count_words.cc.o")
        (self.folder / "build/CMakeFiles/my_app.dir").mkdir(parents=True, exist_ok=True)
        self.shell("cd build\n" + link.replace("CMakeFiles/my_app.dir/main.cc.o", str(program)))
