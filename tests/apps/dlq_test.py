"""weir dlq as a user runs it, on the letters of chat_sessions."""
import json
import subprocess
import unittest

import serve_test
from support import TIMEOUT, Case

REDRIVES = "travel-bot-chat-redrive"


class Letters(Case):
    def setUp(self):
        super().setUp()
        self.run_program("chat_sessions", "--quiet", "--sessions", "20", "--messages", "400", "--fail-rate", "0",
                         "--nonsense-rate", "0.05")
        self.letters = self.list()

    def list(self, *arguments):
        return [json.loads(line) for line in self.weir("dlq", "list", "chat.dlq", "-o", "json", *arguments).splitlines()]

    def redrive(self, *arguments):
        return json.loads(self.weir("dlq", "redrive", "chat.dlq", "-o", "json", *arguments))

    def test_list_has_every_letter_and_chooses(self):
        consumed = self.weir("consume", "chat.dlq").splitlines()
        self.assertEqual(len(self.letters), len(consumed))
        self.assertGreater(len(self.letters), 5)
        for letter in self.letters:
            self.assertEqual((letter["reason"], letter["attempts"], letter["redriven"]), ("permanent", "1", False))
        session = self.letters[0]["session"]
        self.assertEqual(self.list("--session", session),
                         [letter for letter in self.letters if letter["session"] == session])
        self.assertEqual(self.list("--reason", "exhausted"), [])
        text = self.weir("dlq", "list", "chat.dlq").decode().splitlines()
        self.assertEqual(text[0].split()[:4], ["PARTITION", "OFFSET", "SESSION", "REASON"])
        self.assertEqual(len(text), len(self.letters) + 1)

    def test_show_has_the_record_and_its_headers(self):
        letter = self.letters[-1]
        place = ("--partition", str(letter["partition"]), "--offset", str(letter["offset"]))
        text = self.weir("dlq", "show", "chat.dlq", *place).decode()
        for part in (f"key        {letter['session']}", "%$#!", "__session.dlq.event.id = " + letter["eventId"],
                     "__session.dlq.reason = permanent", "redriven   no"):
            self.assertIn(part, text)
        record = json.loads(self.weir("dlq", "show", "chat.dlq", "-o", "json", *place))
        self.assertEqual(record["key"], letter["session"])

    def test_redrive_sends_in_order_and_once(self):
        count = len(self.letters)
        self.assertEqual(self.redrive(), {"topic": "chat.dlq", "redriven": count, "already": 0, "held": 0,
                                          "executed": False})
        before = len(self.weir("consume", "chat").splitlines())
        self.assertEqual(self.redrive("--execute")["redriven"], count)
        again = self.redrive("--execute")
        self.assertEqual((again["redriven"], again["already"]), (0, count))
        sent = {}
        for line in self.weir("consume", REDRIVES, "-o", "json").splitlines():
            record = json.loads(line)
            headers = dict(record["headers"])
            if "__session.dlq.redrive.count" in headers:
                self.assertEqual(headers["__session.dlq.redrive.count"], "1")
                sent.setdefault(record["key"], []).append(headers["event.id"])
        expected = {}
        for letter in self.letters:
            expected.setdefault(letter["session"], []).append(letter["eventId"])
        self.assertEqual(sent, expected)
        self.assertEqual(len(self.weir("consume", "chat").splitlines()), before)
        self.assertTrue(all(letter["redriven"] for letter in self.list()))

    def test_redrive_chooses_a_group_and_copies_to_the_source_on_request(self):
        before = len(self.weir("consume", "chat").splitlines())
        self.assertEqual(self.redrive("--execute", "--group", "other")["redriven"], 0)
        self.redrive("--execute", "--group", "travel-bot", "--to-source")
        self.assertEqual(len(self.weir("consume", "chat").splitlines()), before + len(self.letters))

    def test_mistakes(self):
        self.assert_fails(3, "nobody", arguments=("dlq", "list", "nobody"))
        self.assert_fails(3, "no record at offset 99999",
                          arguments=("dlq", "show", "chat.dlq", "--partition", "0", "--offset", "99999"))
        self.assert_fails(3, "nobody", arguments=("dlq", "redrive", "nobody", "--execute"))
        self.assert_fails(2, "--max-redrives", arguments=("dlq", "redrive", "chat.dlq", "--max-redrives", "0"))


class Quarantine(Case):
    def test_discard_marks_the_records_and_sends_one_request_for_each_session(self):
        self.run_program("chat_sessions", "--quiet", "--sessions", "20", "--messages", "400", "--fail-rate", "0",
                         "--nonsense-rate", "0.05", "--quarantine")

        def dlq(verb, *arguments):
            output = self.weir("dlq", verb, "chat.dlq", "-o", "json", *arguments)
            return [json.loads(line) for line in output.splitlines()]

        letters = dlq("list")
        sessions = len({letter["session"] for letter in letters})
        self.assertGreater(len(letters), sessions)
        expected = {"topic": "chat.dlq", "discarded": len(letters), "sessions": sessions, "held": 0, "executed": False}
        self.assertEqual(dlq("discard"), [expected])
        self.assertEqual(dlq("discard", "--first-only"), [{**expected, "discarded": sessions}])
        before = len(self.weir("consume", "chat").splitlines())
        self.assertEqual(dlq("discard", "--execute"), [{**expected, "executed": True}])
        self.assertEqual(len(self.weir("consume", "chat").splitlines()), before)
        self.assertEqual(len(self.weir("consume", REDRIVES).splitlines()), sessions)
        self.assertTrue(all(letter["discarded"] and not letter["redriven"] for letter in dlq("list")))
        self.assertEqual(dlq("redrive", "--execute")[0]["redriven"], 0)


class Reset(Case):
    def test_only_a_reset_to_the_start_knows_that_a_repartitioned_record_runs_again(self):
        for topic in ("lines", "dead"):
            self.weir("topic", "create", topic, "--partitions", "1")
        self.weir("produce", "lines", stdin=b"a\nb\n")
        self.run_program("count_words", "--until-end", "--quiet")
        errors = ("topic=my-count-counts-repartition", "partition=0", "offset=0", "exception=x", "stacktrace=x")
        self.weir("produce", "dead", *(f"--header=__streams.errors.{error}" for error in errors),
                  "--header=__weir.dlq.group=my-count", stdin=b"a\n")
        self.assertIn(b"discard dead letters of dead", self.weir("app", "reset", "my-count"))
        partial = subprocess.run(self.command("weir", "app", "reset", "my-count", "--to-offset", "1"),
                                 capture_output=True, timeout=TIMEOUT, check=True)
        self.assertNotIn(b"discard", partial.stdout)
        self.assertIn(b"could apply them twice", partial.stderr)


class RemoteRedrive(serve_test.ServeCase):
    def test_a_server_and_its_directory_agree_on_what_was_redriven(self):
        self.run_program("chat_sessions", "--quiet", "--sessions", "5", "--messages", "50", "--fail-rate", "0",
                         "--nonsense-rate", "0.2")
        count = len(self.weir("consume", "chat.dlq").splitlines())
        self.assertGreater(count, 0)
        redrive = ("dlq", "redrive", "chat.dlq", "--execute", "-o", "json")
        self.assertEqual(json.loads(self.client(self.serve("--listen", "127.0.0.1:0"), *redrive))["redriven"], count)
        self.server.terminate()
        self.server.wait(TIMEOUT)
        again = json.loads(self.weir(*redrive))
        self.assertEqual((again["redriven"], again["already"]), (0, count))


if __name__ == "__main__":
    unittest.main()
