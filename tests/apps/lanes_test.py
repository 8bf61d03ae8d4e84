"""The program of docs/reference/operators.md with lanes, and what the tool knows of it."""
import json
import os
import signal
import subprocess

from support import BIN, TIMEOUT, Case

POLLS_MAX = 2000


class Lanes(Case):
    def setUp(self):
        super().setUp()
        self.data = os.path.join(self.folder, "weir-data")  # where the program has it
        for topic, partitions in (("chat", "2"), ("replies", "1")):
            self.weir("topic", "create", topic, "--partitions", partitions)

    def replies(self):
        return self.weir("consume", "replies", "--partition", "0").decode().splitlines()

    def answer(self, count):
        """Runs the program until there are `count` replies."""
        program = subprocess.Popen([os.path.join(BIN, "chat_bot")], cwd=self.folder, stdin=subprocess.DEVNULL,
                                   stderr=subprocess.PIPE, text=True)
        try:
            for _ in range(POLLS_MAX):
                if len(self.replies()) >= count or program.poll() is not None:
                    break
        finally:
            program.send_signal(signal.SIGINT)
            _, diagnostics = program.communicate(timeout=TIMEOUT)
        self.assertEqual(program.returncode, 0, diagnostics)

    def say(self, *lines):
        self.weir("produce", "chat", "--parse-key", "--key-separator", "=",
                  stdin="".join(f"{line}\n" for line in lines).encode())

    def test_a_setting_reaches_the_lanes(self):
        self.say("a=hi", "a=", "a=bye", "b=hello")
        subprocess.run(self.command("chat_bot", "--until-end", "--config", "session.on.exhausted=quarantine"),
                       capture_output=True, timeout=TIMEOUT, check=True)
        self.assertEqual(sorted(self.replies()), ["1. hello", "1. hi"])

    def test_a_setting_of_batches_needs_a_handler_that_takes_them(self):
        done = subprocess.run(self.command("chat_bot", "--until-end", "--config", "session.batch.wait.ms=5"),
                              capture_output=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn(b"no handler of this program takes a std::span", done.stderr)

    def test_a_dead_letter_outside_a_quarantine_can_be_discarded(self):
        self.say("a=", "b=")
        self.run_program("chat_bot", "--until-end", "--quiet")
        self.say("c=")
        self.run_program("chat_bot", "--until-end", "--quiet", "--config", "session.on.exhausted=quarantine")

        def discard(*arguments):
            output = self.weir("dlq", "discard", "chat.dlq", "--unquarantined", "-o", "json", *arguments)
            return json.loads(output)["discarded"]

        self.assertEqual(discard(), 2)
        self.assertEqual(discard("--session", "a", "--execute"), 1)
        self.assertEqual(discard(), 1)
        self.assertEqual(json.loads(self.weir("dlq", "redrive", "chat.dlq", "-o", "json"))["redriven"], 2)

    def test_a_reset_discards_the_dead_letters_that_it_replays(self):
        self.say("a=", "a=hi", "a=", *(f"{key}=hi" for key in "bcdefgh"))  # both partitions have an offset 1
        self.run_program("chat_bot", "--until-end", "--quiet")
        reset = self.weir("app", "reset", "chat", "--to-offset", "1", "--execute").decode()
        self.assertIn("dead letters of chat.dlq whose records run again: 1", reset)
        self.assertEqual(json.loads(self.weir("dlq", "redrive", "chat.dlq", "-o", "json"))["redriven"], 1)

    def test_a_record_without_a_key_is_not_dropped_silently(self):
        self.weir("produce", "chat", stdin=b"hello\n")
        self.assert_fails(1, "set aside 1 record with reason null_key", program="chat_bot", arguments=("--until-end",))
        self.assertEqual(self.weir("consume", "chat.dlq"), b"hello\n")

    def test_they_answer_are_described_and_start_anew_behind_a_reset(self):
        self.say("a=hi", "b=hello", "a=", "a=bye")
        self.answer(3)
        self.assertEqual(sorted(self.replies()), ["1. hello", "1. hi", "2. bye"])

        described = json.loads(self.weir("app", "describe", "chat", "-o", "json"))
        self.assertEqual(described["lanes"], [{"name": "bot", "subTopology": 0, "group": "chat-bot", "stateSerde": "long"}])
        self.assertEqual({t["topic"]: t["kind"] for t in described["topics"]},
                         {"chat": "input", "chat.dlq": "dead letters", "replies": "output",
                          "chat-bot-chat-session-changelog": "changelog"})
        self.assertEqual({o["topic"]: o["lag"] for o in described["committedOffsets"]}, {"chat": 0})
        self.assertIn("says nothing", self.weir("dlq", "list", "chat.dlq").decode())

        reset = self.weir("app", "reset", "chat", "--execute").decode()
        self.assertIn("delete topic chat-bot-chat-session-changelog", reset)
        self.assertIn("in group chat-bot to 0", reset)
        self.weir("topic", "delete", "replies")
        self.weir("topic", "create", "replies")
        self.answer(3)
        self.assertEqual(sorted(self.replies()), ["1. hello", "1. hi", "2. bye"])
