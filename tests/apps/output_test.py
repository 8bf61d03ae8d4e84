"""What is printed when it cannot be written, and when a signal, a reader or a terminal comes in between."""
import os
import signal
import subprocess
import time
import unittest

from support import GPL, Case
from tool_test import ToolCase


def is_clean(data):
    """The mark that the last writer closed the directory."""
    return os.path.exists(os.path.join(data, "log", ".kafka_cleanshutdown"))


class Unwritable(ToolCase):
    def fails_for_stdout(self, command, stdout):
        done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=subprocess.PIPE, timeout=120,
                              check=False)
        self.assertEqual(done.returncode, 1, f"{command}\n{done.stderr.decode()}")
        return done.stderr.decode()

    def test_every_command_fails_when_its_output_does_not_fit_on_the_disk(self):
        self.prepare()
        for verb, arguments in self.every_command():
            with self.subTest(str(verb)), open("/dev/full", "wb") as full:
                command = self.command("weir", *verb.words, *arguments, "-o", "json")
                self.assertIn("No space left on device", self.fails_for_stdout(command, full))

    def test_every_program_does_too(self):
        for command in (("word_count", "--until-end", "--text", GPL), ("chat_sessions", "--messages", "10"),
                        ("averages", "--help"), ("weir", "topic", "--help")):
            with self.subTest(command), open("/dev/full", "wb") as full:
                self.assertIn("No space left on device", self.fails_for_stdout(self.command(*command), full))

    def test_with_a_closed_stdout_nothing_is_printed_into_a_file_of_the_log(self):
        self.prepare()
        for arguments in (("topic", "create", "new"), ("consume", "lines", "--group", "others"), ("log", "recover")):
            with self.subTest(arguments):
                done = subprocess.run(["bash", "-c", '"$@" >&-', "-", *self.command("weir", *arguments)],
                                      capture_output=True, timeout=120, check=False)
                self.assertEqual(done.returncode, 1, done.stderr)
                self.assertIn(b"stdout cannot be written", done.stderr)
        self.weir("log", "verify", self.data)

    def test_a_message_that_cannot_be_written_stops_no_work(self):
        self.weir("topic", "create", "t")
        with open("/dev/full", "wb") as full:
            done = subprocess.run(self.command("weir", "produce", "t", "--parse-key"), input=b"no key\na\tb\n",
                                  stderr=full, timeout=120, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertEqual(self.weir("consume", "t"), b"b\n")

    def test_a_group_whose_reader_goes_away_leaves_the_directory_clean(self):
        self.weir("topic", "create", "t")
        self.weir("produce", "t", stdin=b"line\n" * 50_000)
        done = subprocess.run(["bash", "-c", '"$@" | head -n 1; exit ${PIPESTATUS[0]}', "-",
                               *self.command("weir", "consume", "t", "--group", "readers")],
                              capture_output=True, timeout=120, check=False)
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, b"line\n", b""))
        self.assertTrue(is_clean(self.data))


class Signals(Case):
    def start(self, *arguments, **keywords):
        process = subprocess.Popen(self.command(*arguments), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   **{"stdin": subprocess.PIPE, **keywords})
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def interrupt(self, process, code=0):
        kept = os.dup(process.stdin.fileno())  # communicate() closes stdin: its end must not come before the signal
        self.addCleanup(os.close, kept)
        process.send_signal(signal.SIGINT)
        output, errors = process.communicate(timeout=120)
        self.assertEqual(process.returncode, code, errors)
        self.assertTrue(is_clean(self.data))
        return output, errors.decode()

    def wait_until(self, is_so):
        """Asks beside the running program; the deadline is generous, not timed."""
        deadline = time.monotonic() + 60
        while not is_so():
            self.assertLess(time.monotonic(), deadline)

    def send(self, process, text):
        """Returns when whole lines of it are in topic t."""
        process.stdin.write(text)
        process.stdin.flush()
        whole = text[:text.rfind(b"\n") + 1]
        self.wait_until(lambda: self.weir("consume", "t") == whole)

    def test_produce_acknowledges_what_came_before(self):
        self.weir("topic", "create", "t")
        process = self.start("weir", "produce", "t")
        self.send(process, b"1\n2\n3\n")
        self.assertFalse(is_clean(self.data))
        self.assertIn("3 records", self.interrupt(process)[1])
        self.assertEqual(self.weir("consume", "t"), b"1\n2\n3\n")

    def test_produce_writes_no_half_of_a_line(self):
        self.weir("topic", "create", "t")
        process = self.start("weir", "produce", "t")
        self.send(process, b"1\n2\n34")
        self.assertIn("line 3 was not written", self.interrupt(process, code=1)[1])
        self.assertEqual(self.weir("consume", "t"), b"1\n2\n")

    def test_programs_take_no_half_of_a_line(self):
        for program, option, text, expected in (("word_count", "--text", b"one\ntw", b"1\tone\n"),
                                                ("averages", "--quotes", b"A,2024-01-02,1\nA,2024-01-02,2", b"A\t1\t1\n")):
            with self.subTest(program):
                process = self.start(program, option, "-", "--input", "t", "--output", program)
                sent = text.split(b"\n")[0].split(b",")[-1] + b"\n"
                process.stdin.write(text)
                process.stdin.flush()
                self.wait_until(lambda: subprocess.run(self.command("weir", "consume", "t"), capture_output=True,
                                                       check=False).stdout == sent)
                self.interrupt(process)
                self.assertEqual(self.run_program(program, "--until-end", "--input", "t", "--output", program), expected)
                self.weir("topic", "delete", "t")

    def test_a_compaction_stops_between_two_steps(self):
        self.weir("topic", "create", "t", "--config", "cleanup.policy=compact", "--config", "segment.bytes=1000000")
        lines = b"".join(b"%d\t%0100d\n" % (i % 50_000, i) for i in range(150_000))
        self.weir("produce", "t", "--parse-key", stdin=lines)
        folder = os.path.join(self.data, "log", "t-0")
        process = self.start("weir", "topic", "compact", "t")
        self.wait_until(lambda: any(".cleaned" in name for name in os.listdir(folder)) or process.poll() is not None)
        self.assertIn("run the command again", self.interrupt(process)[1])
        self.weir("topic", "compact", "t")
        last = dict(line.split(b"\t") for line in self.weir("consume", "t", "--print-key").splitlines())
        self.assertEqual(last, dict(line.split(b"\t") for line in lines.splitlines()))

    def test_a_redrive_comes_to_its_end(self):
        self.weir("topic", "create", "t")
        self.weir("produce", "t", stdin=b"of no session\n" * 2000)
        process = self.start("weir", "dlq", "redrive", "t", "--execute")
        process.stderr.read(1)  # now it waits for more room in the pipe: it has much to say
        output, errors = self.interrupt(process)
        self.assertIn("interrupt again", errors)
        self.assertEqual(output, b"0 records redriven, 0 already redriven, 2000 held back\n")


if __name__ == "__main__":
    unittest.main()
