"""weir dlq as a user runs it, on the letters of chat_sessions."""
import json
import subprocess
import unittest

import serve_test
from support import GPL, TIMEOUT, Case

REDRIVES = "travel-bot-chat-redrive"


def place_of(letter):
    return "--partition", str(letter["partition"]), "--offset", str(letter["offset"])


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
        place = place_of(letter)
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

    def test_one_record_or_those_with_one_error_are_redriven_or_discarded(self):
        first = self.letters[0]
        later = next(one for index, one in enumerate(self.letters)
                     if one["session"] != first["session"]
                     and one["session"] in [earlier["session"] for earlier in self.letters[:index]])
        result = self.redrive(*place_of(later), "--execute")
        self.assertEqual((result["redriven"], result["held"]), (0, 1))
        self.assertIn("redrive or discard that one first", self.stderr)
        self.assertEqual(self.redrive(*place_of(first), "--execute")["redriven"], 1)
        self.assertIn(b"1 record would be", self.weir("dlq", "discard", "chat.dlq", *place_of(later)))
        self.weir("dlq", "discard", "chat.dlq", *place_of(later), "--execute")
        self.assertEqual(self.list(), [{**one, "redriven": one == first, "discarded": one == later}
                                       for one in self.letters])
        self.assertEqual(len(self.weir("consume", REDRIVES).splitlines()), 1)

        message = first["errorMessage"]
        alike = [one for one in self.letters if one["errorMessage"] == message and one not in (first, later)]
        self.assertGreater(len(alike), 0)
        self.assertEqual(len(self.list("--error", first["errorClass"])), len(self.letters))
        self.assert_fails(3, "whole error message", arguments=("dlq", "discard", "chat.dlq", "--error", message[:-1]))
        self.weir("dlq", "discard", "chat.dlq", "--error", message, "--execute")
        self.assertEqual([one["discarded"] for one in self.list()], [one in (later, *alike) for one in self.letters])

    def test_a_missing_name_lists_the_choices_and_the_status_names_the_command(self):
        self.assert_fails(2, f"chat.dlq ({len(self.letters)} pending)", arguments=("dlq", "list"))
        self.assertIn(b"weir dlq redrive chat.dlq --execute", self.weir("status", code=1))
        self.word_count(GPL)
        self.assert_fails(2, "its stores: counts", arguments=("state", "scan", "word-count"))

    def test_mistakes(self):
        self.assert_fails(2, "--offset requires --partition", arguments=("dlq", "redrive", "chat.dlq", "--offset", "1"))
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

    def test_a_selection_gives_up_a_quarantine_only_from_its_first_record_on(self):
        self.run_program("chat_sessions", "--quiet", "--sessions", "20", "--messages", "400", "--fail-rate", "0",
                         "--nonsense-rate", "0.05", "--quarantine")

        def dlq(verb, *arguments):
            output = self.weir("dlq", verb, "chat.dlq", "-o", "json", *arguments)
            return [json.loads(line) for line in output.splitlines()]

        def discard(*arguments):
            return [dlq("discard", *arguments)[0][name] for name in ("discarded", "sessions", "kept")]

        letters = dlq("list")
        behind = next(one for one in letters if one["reason"] == "quarantined")
        own = [one for one in letters if one["session"] == behind["session"]]
        heads = sum(one["reason"] == "permanent" for one in letters)
        self.assertEqual(discard("--reason", "permanent"), [heads, heads, 0])
        self.assertEqual(discard("--reason", "quarantined", "--execute"), [0, 0, len(letters) - heads])
        self.assertEqual(discard(*place_of(behind), "--execute"), [0, 0, 1])
        self.assertIn("stays in quarantine", self.stderr)
        self.assertEqual(dlq("list"), letters)
        self.weir("dlq", "discard", "chat.dlq", *place_of(own[0]), "--execute")
        self.assertEqual(dlq("list"),
                         [{**one, "discarded": one == own[0], "redriven": one in own[1:]} for one in letters])
        self.assertEqual(len(self.weir("consume", REDRIVES).splitlines()), 1)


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
