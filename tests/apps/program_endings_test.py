"""The sample programs after an error or an interruption."""
import json
import os
import pathlib
import subprocess

from support import BIN, TIMEOUT, Case, log_bytes, wait_until


class AfterAnError(Case):
    def check_closed(self, program, *arguments):
        done = subprocess.run([os.path.join(BIN, program), *arguments], cwd=self.folder, capture_output=True,
                              timeout=TIMEOUT, check=False)
        self.assertGreater(done.returncode, 0, done.stderr)
        self.assertTrue(pathlib.Path(self.data, "log", ".kafka_cleanshutdown").exists(), (program, done.stderr))

    def test_the_programs_close_the_log(self):
        self.data = os.path.join(self.folder, "weir-data")
        for topic in ("quotes", "orders", "lines", "chat"):
            self.weir("topic", "create", topic)
            self.weir("produce", topic, "--parse-key", stdin=b"k\tneither a price nor JSON")
        self.check_closed("averages", "--until-end")
        self.check_closed("orders")
        self.weir("topic", "create", "word-counts", "--config", "max.message.bytes=10")
        self.check_closed("count_words")
        self.check_closed("chat_bot", "--config", "session.workers=65")  # above its maximum


class TwoProcesses(Case):
    def start(self, program, *arguments):
        process = self.enterContext(subprocess.Popen(self.command(program, *arguments), stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def test_chat_sessions_checks_a_log_that_another_process_is_writing(self):
        self.start("weir", "serve", "--listen", "127.0.0.1:0").stdout.readline()
        self.start("chat_sessions", "--messages", "1000000", "--sessions", "5000", "--rate", "1000")
        wait_until(lambda: log_bytes(self.data, "chat.answers") > 0)
        state = os.path.join(self.folder, "second")
        second = self.start("chat_sessions", "--messages", "0", "--state-dir", state, "-o", "json")
        wait_until(lambda: os.path.exists(state) or second.poll() is not None)
        second.terminate()
        output, errors = second.communicate(timeout=TIMEOUT)
        self.assertEqual((second.returncode, json.loads(output)["orderViolations"]), (0, 0), errors)

    def test_two_members_of_one_group_both_finish(self):
        self.start("weir", "serve", "--listen", "127.0.0.1:0").stdout.readline()
        members = [self.start("chat_sessions", "--seed", seed, "--messages", "500", "--rate", "100", "--state-dir",
                              os.path.join(self.folder, seed), "-o", "json") for seed in "12"]
        for member in members:
            output, errors = member.communicate(timeout=TIMEOUT)
            self.assertEqual(member.returncode, 0, errors)
            report = json.loads(output)
            self.assertEqual((report["messages"], report["unanswered"], report["orderViolations"]), (500, 0, 0))
