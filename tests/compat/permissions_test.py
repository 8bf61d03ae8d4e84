"""The manual's table of permissions on Apache Kafka, with a CreateTopicPolicy and tokens from a command."""
import base64
import importlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import kafka
import served
from cluster import Cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("WEIR_TEST_DATA", str(ROOT / "tests/data"))
sys.path.append(str(ROOT / "tests/apps"))
sys.path.append(str(ROOT / "tests/export"))
cases = importlib.import_module("locked_down_cases")
postgres_server = importlib.import_module("postgres_server")


class ClusterWithPolicy(Cluster):
    def __init__(self, folder):
        self.classes = folder
        subprocess.run([served.program("javac"), "-proc:none", "-cp", os.path.join(kafka.JARS, "*"), "-d", folder,
                        ROOT / "tests/compat/FewSettingsPolicy.java"], check=True, timeout=kafka.TIMEOUT)
        super().__init__(folder, users={"unused": "unused"})

    def command(self, properties):
        # The tool that formats the log would not find the class, so the file does not name it.
        words = [*super().command(properties), "--override", "create.topic.policy.class.name=FewSettingsPolicy"]
        words[words.index("-cp") + 1] += os.pathsep + self.classes
        return words


class LockedDown(cases.LockedDownCase):
    @classmethod
    def setUpClass(cls):
        kafka.require()
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-test-"))
        cls.cluster = cls.enterClassContext(ClusterWithPolicy(folder))
        cls.bootstrap = cls.cluster.bootstrap

    def login(self, user):
        parts = [base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=")
                 for part in ({"alg": "none"}, {"sub": user, "exp": 4102444800})]
        self.claims = parts[1]
        pathlib.Path("token").write_text(".".join(parts) + ".\n", "utf-8")
        pathlib.Path(user).write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\ndebug=security\n"
                                      "weir.oauth.token.command=cat token\n", "utf-8")
        return "--bootstrap-server", self.cluster.sasl_bootstrap, "--command-config", user

    def test_a_pipeline(self):
        self.assertRegex(self.check_pipeline(), "refuses a setting.*-repartition.* segment.bytes")

    def test_lanes(self):
        self.check_lanes()

    def test_a_session_processor(self):
        self.assertRegex(self.check_session_processor(),
                         "refuses a setting.*-session-changelog.* message.timestamp.after.max.ms")

    @unittest.skipUnless(postgres_server.find_programs(), postgres_server.MISSING)
    def test_an_import_does_without_a_compaction_lag_and_corrects_a_consumers_topic(self):
        server = postgres_server.Server("wal_level=logical", "fsync=off")
        self.addCleanup(server.close)
        server.sql("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (LIKE t INCLUDING ALL);"
                   "INSERT INTO t VALUES (1); CREATE PUBLICATION weir FOR TABLE t, u")
        self.weir(*self.admin, "topic", "create", f"{self.app}.public.u")
        self.weir(*self.admin, "import", self.app, "--from-postgres", f"host={server.folder} user=weir dbname=postgres")
        self.assertIn(f"topic {self.app}.public.t lacks min.compaction.lag.ms", self.stderr)
        self.assertIn(b'{"id":1}', self.weir(*self.admin, "consume", f"{self.app}.public.t"))
        self.assertIn(b"cleanup.policy=compact", self.weir(*self.admin, "topic", "describe", f"{self.app}.public.u"))

    def test_a_setting_that_a_user_asks_for_is_not_dropped(self):
        self.assert_fails(2, "rules of this platform", arguments=(
            *self.admin, "topic", "create", self.input, "--config", "message.timestamp.after.max.ms=1000"))

    def test_the_token_is_not_logged(self):
        self.weir(*self.login("team"), "-v", "topic", "list")
        self.assertIn("OAUTHBEARER", self.stderr)
        self.assertNotIn(self.claims, self.stderr)
