"""Settings from the environment, the packaged configuration, and the generated page."""
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from unittest import mock

from serve_test import USAGE, ServeCase
from support import BIN, TIMEOUT, Case

ROOT = Path(__file__).resolve().parents[2]


class Environment(ServeCase):
    def setenv(self, **variables):
        self.enterContext(mock.patch.dict(os.environ, variables))

    def stop(self):
        """Returns all that the server printed after its first address."""
        self.server.terminate()
        output = "".join(self.server.communicate(timeout=TIMEOUT))
        self.assertEqual(self.server.returncode, 0, output)
        return output

    def test_a_variable_overrides_the_file_and_a_flag_overrides_both(self):
        config = self.file("server", log_retention_ms=1000, log_retention_bytes=2000, weir_http_listen="nonsense")
        self.setenv(WEIR_CFG_LOG_RETENTION_MS="3000", WEIR_CFG_LOG_RETENTION_BYTES="",
                    WEIR_CFG_LISTENERS="PLAINTEXT://127.0.0.1:0", WEIR_CFG_WEIR_HTTP_LISTEN="nonsense")
        self.client(self.serve("--config", config, "--http", "0"), "topic", "create", "t")
        described = json.loads(self.weir("topic", "describe", "t", "-o", "json"))
        self.assertEqual(described["inherited"], {"retention.ms": "3000", "retention.bytes": "2000"})
        self.assertIn("/metrics", self.stop())

    def test_a_mistake_names_the_variable(self):
        for variable, value, advice in [("WEIR_CFG_NUM_PARTITONS", "4", '"num.partitions"'),
                                        ("WEIR_CFG_num_partitions", "4", "WEIR_CFG_NUM_PARTITIONS"),
                                        ("WEIR_CFG_HTTP_LISTEN", "0", "WEIR_CFG_WEIR_HTTP_LISTEN"),
                                        ("WEIR_CFG_LOG_DIRS", "/data", "--data"),
                                        ("WEIR_CFG_NUM_PARTITIONS", "many", "not a number"),
                                        ("WEIR_CFG_LOG_RETENTION_MS", "long", "not a number"),
                                        ("WEIR_CFG_WEIR_CONSOLE_SCANS_MAX", "0", "out of range"),
                                        ("WEIR_CFG_LISTENERS", "PLAINTEXT://127.0.0.1:0", "both --listen and")]:
            with self.subTest(variable), mock.patch.dict(os.environ, {variable: value}):
                self.assert_fails(USAGE, variable, advice, arguments=["serve", "--listen", "0"])
        self.assertFalse(Path(self.data).exists())

    def test_passwords_are_never_printed(self):
        self.setenv(WEIR_CFG_SSL_KEY_PASSWORD="s3cret", WEIR_INTER_BROKER_PASSWORD="s3cret")
        self.serve("--listen", "0", "--verbose")
        output = self.stop()
        self.assertIn("rename it to WEIR_CFG_WEIR_INTER_BROKER_PASSWORD", output)
        self.setenv(WEIR_CFG_SSL_KEY_PASWORD="s3cret")
        self.assert_fails(USAGE, "WEIR_CFG_SSL_KEY_PASWORD", arguments=["serve", "--listen", "0"])
        self.assertNotIn("s3cret", output + self.stderr)

    def test_the_variables_of_a_kubernetes_service_are_ignored(self):
        for service in ["WEIR", "WEIR_SERVER", "WEIR_CONSOLE", "WEIR_HTTP"]:
            self.setenv(**{f"{service}_{name}": "tcp://127.0.0.1:9092"
                           for name in ["PORT", "PORT_9092_TCP", "SERVICE_HOST", "SERVICE_PORT"]})
        self.serve("--listen", "0")
        self.assertRegex(self.stop(), r"\Aweir: memory budget .*\n\Z")

    def test_the_packaged_file_listens_on_loopback(self):
        config = ROOT / "cmake/debian/server.properties"
        self.assertEqual(re.findall(r"^[^#\n].*", config.read_text("utf-8"), re.MULTILINE),
                         ["listeners=PLAINTEXT://127.0.0.1:9092"])
        self.setenv(WEIR_CFG_LISTENERS="PLAINTEXT://127.0.0.1:0")
        self.serve("--config", str(config))
        self.assertRegex(self.stop(), r"\Aweir: memory budget .*\n\Z")


class Names(Case):
    def names(self):
        listed = map(json.loads, self.weir("config", "list", "-o", "json").splitlines())
        return {setting["name"] for setting in listed if setting["kind"] in ("server", "log", "http", "console")}

    def test_every_setting_has_a_variable(self):
        self.assertEqual([name for name in self.names() if not re.fullmatch(r"[a-z0-9.]+", name)], [])

    def test_the_packaged_examples_are_settings(self):
        properties = (ROOT / "cmake/debian/server.properties").read_text("utf-8")
        environment = (ROOT / "cmake/debian/weir.default").read_text("utf-8")
        variables = re.findall(r"^#WEIR_CFG_(\w+)=", environment, re.MULTILINE)
        examples = re.findall(r"^#(\S+?)=", properties, re.MULTILINE)
        examples += [variable.lower().replace("_", ".") for variable in variables]
        self.assertGreater(len(examples), 10)
        self.assertEqual(set(examples) - self.names(), set())

    def test_the_page_is_current(self):
        done = subprocess.run([sys.executable, "-B", ROOT / "scripts/generate_settings.py", "--check", f"{BIN}/weir"],
                              capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
