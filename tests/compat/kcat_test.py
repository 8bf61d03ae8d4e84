"""kcat against `weir serve`: its own features, security, and a producer that outlives the server."""
import json
import subprocess
import unittest

import served
from secure_server import PASSWORD, SecureServer


def setUpModule():
    served.program("kcat")


def kcat(address, *arguments, **options):
    return served.run("kcat", "-b", address, "-X", "fetch.wait.max.ms=50", *arguments, **options)


class Kcat(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(served.Server())

    def kcat(self, *arguments, stdin=""):
        return kcat(self.server.address, *arguments, stdin=stdin).stdout

    def create(self, topic, partitions=1):
        self.server.weir("topic", "create", topic, "--partitions", str(partitions))

    def test_codecs(self):
        lines = "".join(f"key {i}:{'value ' * 50}\n" for i in range(100))
        for codec in served.CODECS:
            with self.subTest(codec):
                self.create(codec)
                self.kcat("-P", "-t", codec, "-z", codec, "-K:", "-H", "trace=1", stdin=lines)
                self.assertEqual(self.server.stored_codec(codec), codec)
                self.assertEqual(self.kcat("-C", "-t", codec, "-e", "-f", r"%k:%s%h\n"),
                                 lines.replace("\n", "trace=1\n"))

    def test_metadata_and_offsets(self):
        self.create("t", 3)
        self.kcat("-P", "-t", "t", "-p", "2", stdin="a\nb\nc\n")
        metadata = json.loads(self.kcat("-L", "-J", "-t", "t"))
        self.assertEqual([broker["name"] for broker in metadata["brokers"]], [self.server.address])
        self.assertEqual(len(metadata["topics"][0]["partitions"]), 3)
        self.assertEqual(self.kcat("-Q", "-t", "t:2:1"), "t [2] offset 0\n")
        self.assertEqual(self.kcat("-C", "-t", "t", "-p", "2", "-o", "-2", "-e"), "b\nc\n")

    def test_transaction(self):
        self.create("t")
        self.kcat("-P", "-t", "t", "-X", "transactional.id=writer", stdin="a\nb\n")
        self.assertEqual(self.kcat("-C", "-t", "t", "-e", "-X", "isolation.level=read_committed"), "a\nb\n")
        self.assertEqual(self.kcat("-Q", "-t", "t:0:-1"), "t [0] offset 3\n")  # with the commit marker

    def test_group_rebalances_when_a_member_joins_and_when_it_dies(self):
        def member():
            return self.enterContext(served.Process(
                "kcat", "-b", self.server.address, "-u", "-X", "heartbeat.interval.ms=100",
                "-X", "session.timeout.ms=6000", "-X", "auto.offset.reset=earliest", "-G", "group", "t",
                stderr=subprocess.STDOUT))

        def next_line(process, text):
            while text not in (line := process.line()):
                pass
            return line

        def partitions(process):
            return next_line(process, "assigned:").count("t [")

        self.create("t", 2)
        first = member()
        self.assertEqual(partitions(first), 2)
        second = member()
        self.assertEqual((partitions(first), partitions(second)), (1, 1))
        first.child.kill()
        self.assertEqual(partitions(second), 2)
        self.kcat("-P", "-t", "t", stdin="hello\n")
        next_line(second, "hello")

    def test_idempotent_producer_loses_and_duplicates_nothing_when_the_server_is_killed(self):
        self.create("t")
        # -E: kcat would exit when it has no connection.
        producer = self.enterContext(served.Process(
            "kcat", "-b", self.server.address, "-P", "-t", "t", "-E", "-X", "enable.idempotence=true",
            "-X", "batch.num.messages=10", "-X", "reconnect.backoff.max.ms=100"))
        expected = []
        for _ in range(30 if served.FULL else 3):
            first = len(expected)
            expected += map(str, range(first, first + 5000))
            print(*expected[first:], sep="\n", file=producer.child.stdin)
            # The kill follows the first records of the 500 batches, while later ones are in flight.
            self.wait_for_offset(first + 1)
            self.server.kill()
            self.server.start()
        producer.child.stdin.close()
        self.assertEqual(producer.child.wait(served.TIMEOUT), 0)
        self.assertEqual(self.kcat("-C", "-t", "t", "-e").split(), expected)

    def wait_for_offset(self, offset):
        for _ in range(1000):
            if int(self.kcat("-Q", "-t", "t:0:-1").split()[-1]) >= offset:
                return
        self.fail(f"the partition did not reach offset {offset}")


class Security(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(SecureServer())
        cls.server.weir("topic", "create", "secret")

    def as_alice(self, *arguments, mechanism="SCRAM-SHA-256", password=PASSWORD, **options):
        settings = ("security.protocol=SASL_SSL", f"ssl.ca.location={self.server.certificate}",
                    f"sasl.mechanism={mechanism}", "sasl.username=alice", f"sasl.password={password}")
        return kcat(self.server.secure_address, *(f"-X{setting}" for setting in settings), *arguments, **options)

    def test_each_mechanism_over_tls(self):
        for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            with self.subTest(mechanism):
                metadata = json.loads(self.as_alice("-L", "-J", mechanism=mechanism).stdout)
                self.assertEqual([broker["name"] for broker in metadata["brokers"]], [self.server.secure_address])
                self.assertEqual(metadata["topics"], [])
                refused = self.as_alice("-L", "-m", "1", mechanism=mechanism, password="wrong", check=False)
                self.assertNotEqual(refused.returncode, 0)
                self.assertIn("SASL authentication error", refused.stderr)

    def test_a_user_without_acls_cannot_write_or_read(self):
        for mode in ("-P", "-C"):
            denied = self.as_alice(mode, "-t", "secret", stdin="a\n", check=False)
            self.assertIn("Topic authorization failed", denied.stderr)
        self.assertEqual(kcat(self.server.address, "-C", "-t", "secret", "-e").stdout, "")
