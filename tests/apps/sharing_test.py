"""Several processes on one data directory: one holds it, and the others attach."""
import json
import os
import pathlib
import signal
import subprocess
import unittest

from support import FULL, GPL, TIMEOUT, Case, oracle, wait_until


class SharingCase(Case):
    def start(self, program, *arguments, **keywords):
        process = subprocess.Popen(self.command(program, *arguments), stdout=subprocess.DEVNULL, **keywords)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def holder(self):
        """The pid that the lock file names, or None."""
        lock = pathlib.Path(self.data, "log/.lock")
        words = lock.read_text().split() if lock.exists() else []
        return int(words[1]) if words else None

    def count(self, application, *arguments):
        process = self.start("word_count", "-q", "--application-id", application, "--output", application, *arguments)
        wait_until(lambda: process.poll() is not None or self.is_running(application))
        self.assertIsNone(process.poll())
        return process

    def is_running(self, application):
        if not os.path.exists(os.path.join(self.data, "state", application)):
            return False
        return any(row["application"] == application and row.get("running")
                   for row in map(json.loads, self.weir("app", "list", "-o", "json").splitlines()))

    def await_counts(self, application, text, *processes):
        def is_complete():
            for process in processes:
                self.assertIsNone(process.poll())
            scan = subprocess.run(self.command("weir", "state", "scan", application, "counts"), capture_output=True,
                                  check=False)
            rows = (line.split(b"\t") for line in scan.stdout.splitlines())
            self.counts = {row[0]: int(row[1]) for row in rows}
            return sum(self.counts.values()) >= sum(oracle(text).values())

        wait_until(is_complete)
        self.assertEqual(self.counts, oracle(text))

    def stop(self, process):
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(timeout=TIMEOUT), 0)


class Applications(SharingCase):
    def setUp(self):
        super().setUp()
        self.text = pathlib.Path(GPL).read_bytes()
        self.weir("topic", "create", "lines", "--partitions", "2")

    def test_two_applications_count_what_a_third_process_writes(self):
        first, second = self.count("first"), self.count("second")
        self.weir("produce", "lines", stdin=self.text)
        self.assertEqual(self.holder(), first.pid)
        for application in ("first", "second"):
            self.await_counts(application, self.text, first, second)

        self.stop(first)
        wait_until(lambda: self.holder() == second.pid)
        self.weir("produce", "lines", stdin=self.text)
        self.await_counts("second", self.text * 2, second)
        first = self.count("first")
        self.await_counts("first", self.text * 2, first)
        self.stop(first)
        self.stop(second)

    def test_counts_stay_exact_when_the_holder_is_killed(self):
        options = {"first": (), "second": ("--config", "processing.guarantee=exactly_once_v2")}
        running = {name: self.count(name, *arguments) for name, arguments in options.items()}
        rounds = 20 if FULL else 3
        for _ in range(rounds):
            self.weir("produce", "lines", stdin=self.text * 5)
            wait_until(lambda: self.holder() in [process.pid for process in running.values()])
            name = next(name for name, process in running.items() if process.pid == self.holder())
            running[name].kill()
            running[name].wait()
            wait_until(lambda name=name: self.holder() != running[name].pid)
            running[name] = self.count(name, *options[name])
        for name in options:
            self.await_counts(name, self.text * 5 * rounds, *running.values())


class Producers(SharingCase):
    def test_a_program_in_a_new_directory_can_be_fed_at_once(self):
        program = self.count("first")
        self.weir("produce", "lines", stdin=b"hello\n")
        self.await_counts("first", b"hello\n", program)

    def test_an_attached_producer_takes_over_without_loss_or_duplicates(self):
        self.data = os.path.join(self.folder, "a path that is too long for a socket address " * 3)
        self.weir("topic", "create", "numbers")
        server = self.start("weir", "serve", "--listen", "127.0.0.1:0")
        wait_until(lambda: self.holder() == server.pid)
        producer = self.start("weir", "produce", "numbers", "-q", stdin=subprocess.PIPE)
        lines = [b"%d\n" % number for number in range(200_000)]
        producer.stdin.writelines(lines[:100_000])
        server.kill()
        producer.communicate(b"".join(lines[100_000:]), timeout=TIMEOUT)
        self.assertEqual(producer.returncode, 0)
        self.assertTrue(self.weir("consume", "numbers", "--from-beginning") == b"".join(lines))

    def test_concurrent_commands_all_succeed(self):
        self.weir("topic", "create", "numbers")
        producers = [self.start("weir", "produce", "numbers", "-q", stdin=subprocess.PIPE) for _ in range(8)]
        for number, producer in enumerate(producers):
            producer.stdin.write(b"%d\n" % number)
            producer.stdin.close()
        self.assertEqual([producer.wait(timeout=TIMEOUT) for producer in producers], [0] * 8)
        self.assertEqual(sorted(map(int, self.weir("consume", "numbers", "--from-beginning").split())), list(range(8)))

    def test_settings_and_ordered_topics_behave_as_in_the_holder(self):
        server = self.start("weir", "serve", "--listen", "127.0.0.1:0")
        wait_until(lambda: self.holder() == server.pid)
        self.weir("topic", "create", "chat", "--config", "weir.ordered=true", "--config", "weir.durability=memory")
        self.assertIn(b"weir.durability=memory", self.weir("topic", "describe", "chat"))
        self.weir("topic", "alter", "chat", "--config", "weir.durability=fsync")
        self.assertNotEqual(subprocess.run(self.command("weir", "topic", "alter", "chat", "--partitions", "2"),
                                           capture_output=True, check=False).returncode, 0)
        self.weir("topic", "alter", "chat", "--partitions", "2", "--force")
        described = self.weir("topic", "describe", "chat")
        self.assertIn(b"weir.ordered=true", described)
        self.assertNotIn(b"weir.durability=memory", described)

    def test_only_the_holder_can_listen(self):
        server = self.start("weir", "serve", "--listen", "127.0.0.1:0")
        wait_until(lambda: self.holder() == server.pid)
        self.assert_fails(1, "LOCKED", str(server.pid), "only the holder", program="word_count",
                          arguments=("--listen", "127.0.0.1:0"))


if __name__ == "__main__":
    unittest.main()
