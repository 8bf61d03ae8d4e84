"""weir serve and weir user."""
import json
import signal
import subprocess
import urllib.request
from pathlib import Path

from raw_client import RawClient, batch
from support import TIMEOUT, Case

USAGE, NOT_FOUND = 2, 3


class ServeCase(Case):
    def file(self, name: str, **settings: object) -> str:
        path = Path(self.folder, name)
        path.write_text("".join(f"{key.replace('_', '.')}={value}\n" for key, value in settings.items()), "utf-8")
        return str(path)

    def serve(self, *arguments: str) -> str:
        """Starts self.server and returns its first address."""
        self.server = self.enterContext(subprocess.Popen(
            self.command("weir", "serve", *arguments), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(self.server.kill)
        line = self.server.stdout.readline()
        self.assertRegex(line, r"^listening on 127\.0\.0\.1:\d+\n$")
        return line.split()[-1]

    def client(self, address: str, *arguments: str, stdin: bytes = b"", code: int = 0) -> bytes:
        done = subprocess.run([self.command("weir")[0], "--bootstrap-server", address, *arguments], input=stdin,
                              capture_output=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout


class Serve(ServeCase):
    def test_describe_shows_an_inherited_retention(self):
        address = self.serve("--listen", "0", "--config", self.file("server", log_retention_hours=720))
        self.client(address, "topic", "create", "inherits")
        self.client(address, "topic", "create", "own", "--config", "retention.ms=1000")
        self.assertIn(b"Inherited: retention.ms=2592000000\n", self.client(address, "topic", "describe", "inherits"))
        self.assertNotIn(b"Inherited", self.client(address, "topic", "describe", "own"))
        described = json.loads(self.weir("topic", "describe", "inherits", "-o", "json"))
        self.assertEqual(described["inherited"], {"retention.ms": "2592000000"})

    def test_names_a_configured_memory_budget(self):
        self.serve("--listen", "0", "--config", self.file("server", weir_memory_max_bytes=100_000_000))
        self.assertEqual(self.server.stderr.readline(),
                         'weir: memory budget bytes=100000000 origin="weir.memory.max.bytes"\n')

    def test_serves_until_a_signal_and_closes_cleanly(self):
        config = self.file("server", log_cleaner_enable="false")
        address = self.serve("--listen", "0", "--http", "0", "--config", config)
        health = self.server.stderr.readline().split()[-1] + "/health"
        self.assertRegex(self.server.stderr.readline(), r'^weir: memory budget bytes=\d+ origin="half of the ')
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(health, timeout=TIMEOUT) as answer:
            self.assertEqual(answer.read(), b"ok\n")
        self.client(address, "topic", "create", "t")
        self.client(address, "produce", "t", stdin=b"hello\n")
        self.server.send_signal(signal.SIGTERM)
        self.assertEqual(self.server.communicate(timeout=TIMEOUT), ("", ""))
        self.assertEqual(self.server.returncode, 0)
        self.assertTrue(Path(self.data, "log/.kafka_cleanshutdown").exists())
        self.assertFalse(Path(self.data, "wal/socket").exists())
        self.assertEqual(self.weir("consume", "t"), b"hello\n")

    def test_the_socket_of_a_killed_server_disturbs_nothing(self):
        self.client(self.serve("--listen", "0"), "topic", "create", "t")
        self.server.kill()
        self.server.wait()
        self.weir("log", "verify")
        self.weir("log", "seal")
        backup = str(Path(self.folder, "backup"))
        subprocess.run(["cp", "-RLp", self.data, backup], check=True)
        self.weir("log", "recover", backup)
        self.client(self.serve("--listen", "0"), "topic", "describe", "t")

    def test_a_producer_of_old_records_is_known_after_a_restart(self):
        address = self.serve("--listen", "0")
        self.client(address, "topic", "create", "t", "--partitions", "1")
        client = RawClient(address)
        retried = batch(b"once", client.init_producer(), 0, age_ms=30 * 3_600_000)
        for stop in (signal.SIGKILL, signal.SIGTERM, signal.SIGKILL):
            self.assertEqual(client.produce(retried), 0)
            client.close()
            self.assertEqual(self.client(address, "consume", "t"), b"once\n")
            self.server.send_signal(stop)
            self.server.wait(TIMEOUT)
            address = self.serve("--listen", "0")
            client = RawClient(address)
        client.close()

    def test_mistakes_are_reported_before_the_directory_is_created(self):
        self.assert_fails(USAGE, "max.conections", arguments=(
            "serve", "--listen", "0", "--config", self.file("server", max_conections=1)))
        self.assert_fails(USAGE, "[HOST:]PORT", arguments=("serve", "--listen", "port"))
        self.assertFalse(Path(self.data).exists())

    def test_users_take_effect_on_a_running_server(self):
        users = str(Path(self.folder, "users"))
        self.weir("user", "add", "alice", "--file", users, stdin=b"one\n")
        address = self.serve("--config", self.file("server", listeners="SASL_PLAINTEXT://127.0.0.1:0",
                                                   weir_sasl_users_file=users))
        as_bob = ("topic", "list", "--command-config", self.file(
            "client", security_protocol="SASL_PLAINTEXT", sasl_mechanism="SCRAM-SHA-512", sasl_username="bob",
            sasl_password="two words"))
        self.client(address, *as_bob, code=1)
        self.weir("user", "add", "bob", "--file", users, stdin=b"two words\r\n")
        self.client(address, *as_bob)
        self.weir("user", "delete", "alice", "--file", users)
        self.assertEqual(json.loads(self.weir("user", "list", "--file", users, "-o", "json")), {"user": "bob"})
        self.assert_fails(NOT_FOUND, "alice", arguments=("user", "delete", "alice", "--file", users))
        self.assert_fails(USAGE, "password", arguments=("user", "add", "carol", "--file", users))
