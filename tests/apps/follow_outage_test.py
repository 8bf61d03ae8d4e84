"""Services on a server that is not running yet, and --finish beside another instance. Needs virtual time."""
import json
import os
import pathlib
import socket
import subprocess
import time

from support import BIN, TIMEOUT, Case, wait_until

WAITING = "waiting for the log to become available"


class OutageCase(Case):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "lines")
        self.weir("produce", "lines", stdin=b"1\n")
        reserved = self.enterContext(socket.socket())  # refuses connections until the server listens on its port
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{reserved.getsockname()[1]}"
        self.properties = pathlib.Path(self.folder, "client.properties")
        self.properties.write_text("default.api.timeout.ms=500\n")

    def start(self, command, **streams):
        process = self.enterContext(subprocess.Popen(command, text=True, cwd=self.folder, **streams))
        self.addCleanup(process.kill)
        return process

    def client(self, line):
        program, *arguments = line.split()
        return self.start([os.path.join(BIN, program), *arguments, "--bootstrap-server", self.address,
                           "--command-config", self.properties], stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def serve(self, *arguments):
        return self.start(self.command("weir", "serve", *(arguments or ("--listen", self.address))),
                          stdout=subprocess.DEVNULL)

    def assert_ends(self, process, code, message=""):
        errors = process.communicate(timeout=TIMEOUT)[1]
        self.assertEqual(process.returncode, code, errors)
        self.assertIn(message, errors)

    def stored(self, topic, data=None):
        command = [os.path.join(BIN, "weir"), "--data", data or self.data, "-o", "json", "consume", topic]
        lines = subprocess.run(command, capture_output=True, timeout=TIMEOUT, check=False).stdout.splitlines()
        return [json.loads(line)["value"] for line in lines]


class FollowOutage(OutageCase):
    SERVICES = ("count_words", "weir console --listen 0", "weir export lines --follow --to-dir out",
                "weir mirror lines --follow --to-data copy")

    def test_it_waits_at_its_start(self):
        follower = self.client("weir consume lines --follow --max-messages 1")
        self.assertRegex(follower.stderr.readline(), f"{self.address}.*trying again")
        self.serve()
        self.assertEqual(follower.communicate(timeout=TIMEOUT)[0], "1\n")
        self.assertEqual(follower.returncode, 0)

    def test_services_warn_repeatedly_and_work_once_the_server_runs(self):
        services = [self.client(line) for line in self.SERVICES]
        for service in services * 2:
            self.assertRegex(service.stderr.readline(), f"{WAITING}.*{self.address}")
        self.serve()
        self.assertIn("console on", services[1].stdout.readline())
        wait_until(lambda: any(pathlib.Path(self.folder).glob("out/dt=*/*.jsonl")) or time.sleep(1))
        wait_until(lambda: self.stored("word-counts") or time.sleep(1))
        wait_until(lambda: self.stored("lines", os.path.join(self.folder, "copy")) or time.sleep(1))
        for service in services:
            service.terminate()
            self.assert_ends(service, 0)

    def test_a_signal_ends_the_wait_before_its_timeout(self):
        self.properties.write_text("default.api.timeout.ms=1800000\n")
        services = [self.client(line) for line in self.SERVICES]
        time.sleep(10)
        for service in services:
            service.terminate()
        for service in services:
            self.assert_ends(service, 0)

    def test_runs_with_an_end_and_mistakes_do_not_wait(self):
        for line in ("count_words --until-end", "count_words --finish", "weir export lines --to-dir out",
                     "weir export lines --follow --max-outage 1s --to-dir out", "weir mirror lines --to-data copy"):
            self.assert_ends(self.client(line), 4, self.address)
        self.assert_ends(self.client("count_words --config num.stream.thread=2"), 2, "num.stream.thread")
        self.properties.write_text("security.protocol=none\n")
        self.assert_ends(self.client("count_words"), 2, "security.protocol")

    def test_refused_credentials_end_the_wait(self):
        users, config = pathlib.Path(self.folder, "users"), pathlib.Path(self.folder, "server.properties")
        self.weir("user", "add", "bob", "--file", users, stdin=b"right\n")
        config.write_text(f"listeners=SASL_PLAINTEXT://{self.address}\nweir.sasl.users.file={users}\n")
        self.properties.write_text("default.api.timeout.ms=5000\nsecurity.protocol=SASL_PLAINTEXT\n"
                                   "sasl.mechanism=SCRAM-SHA-512\nsasl.username=bob\nsasl.password=wrong\n")
        service = self.client("count_words")
        self.assertIn(WAITING, service.stderr.readline())
        self.serve("--config", config)
        self.assert_ends(service, 1, "authentication with Kafka failed")


class FinishBesideAnother(OutageCase):
    def test_it_refuses_a_running_instance_and_outwaits_a_killed_one(self):
        self.properties.write_text("")
        self.weir("topic", "alter", "lines", "--partitions", "2")
        self.serve()
        # A static member keeps its tasks when it ends.
        other = self.client("count_words --state-dir a --config group.instance.id=a")
        wait_until(lambda: self.stored("word-counts") or time.sleep(1))
        self.assert_ends(self.client("count_words --state-dir b --finish"), 1, "only if one instance runs all tasks")

        finishing = self.client("count_words --state-dir b --finish")
        self.assertIn("for other instances to leave", finishing.stderr.readline())
        other.kill()
        self.assert_ends(finishing, 0)
