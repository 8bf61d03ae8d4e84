"""The console's routes for applications: in its own process, in another one, and stopped."""
import json
import pathlib
import socket
import subprocess

from console_support import ConsoleCase
from support import wait_until

TEXT = "to be or not to be\nthat is it\n"
COUNTS = {"be": "2", "is": "1", "it": "1", "not": "1", "or": "1", "that": "1", "to": "2"}
DAY_MS = 86_400_000
MARCH_1 = 1_772_323_200_000  # 2026


def free_port():
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return listener.getsockname()[1]


def eventually(console, path, is_ready):
    """The first answer that satisfies `is_ready`."""
    answers = []

    def is_answered():
        answers.append(console.request(path))
        return answers[-1].status == 200 and is_ready(answers[-1].json)

    try:
        wait_until(is_answered)
    except AssertionError as timeout:
        raise AssertionError(f"{path}: {answers[-1].text}\n{console.output()}") from timeout
    return answers[-1].json


def rows(page):
    return {row["key"]: row["value"] for row in page["rows"]}


def counted_words(console):
    return eventually(console, "apps/word-count/stores/counts", lambda page: rows(page) == COUNTS)


class ApplicationCase(ConsoleCase):
    def run_beside(self, program, *arguments):
        process = subprocess.Popen(self.command(program, *arguments), stdin=subprocess.DEVNULL,
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def outside_console(self, *arguments):
        self.weir("topic", "create", "unrelated")
        return self.start("weir", "console", "--listen", "0", *arguments)


class OwnProcess(ApplicationCase):
    def test_topology_and_state_of_a_word_count(self):
        console = self.start("word_count", self.write("text", TEXT), "--partitions", "4", "--console", "0")
        self.assertEqual(counted_words(console)["source"], "live")
        topology = eventually(console, "apps/word-count/topology", lambda one: one["stores"][0]["entries"] == "7")
        self.assertEqual([(node["kind"], node["recordsIn"], node["recordsOut"]) for node in topology["nodes"][:3]],
                         [("source", "2", "2"), ("processor", "2", "9"), ("processor", "9", "9")])
        self.assertEqual([part["tasks"] for part in topology["subTopologies"]], [4, 4])
        self.assertEqual([topic["kind"] for topic in topology["topics"]], ["input", "repartition", "output"])
        self.assertEqual((topology["coverage"]["live"], topology["coverage"]["partial"]), (True, False))
        [store] = console.get("apps/word-count/stores")["stores"]
        self.assertEqual([owner["partitions"] for owner in store["owners"]], [[0, 1, 2, 3]])
        [memory] = console.get("apps/word-count/stores")["memory"]
        self.assertLess(0, int(memory["usedBytes"]["log"]))
        self.assertLess(sum(map(int, memory["usedBytes"].values())), int(memory["maxBytes"]))

        path = "apps/word-count/stores/counts"
        self.assertEqual(rows(console.get(f"{path}?key=be")), {"be": "2"})
        self.assertEqual(rows(console.get(f"{path}?key=absent")), {})
        page = console.get(f"{path}?from=is&to=or&limit=2")
        self.assertEqual((list(rows(page)), page["next"], page["complete"]), (["is", "it"], {"from": "not"}, True))
        self.assertEqual(list(rows(console.get(f"{path}?fromHex=746f"))), ["to"])
        self.assertEqual(console.get("apps/word-count/sessions")["groups"], [])
        for wrong, status in ((f"{path}?limit=1001", 400), (f"{path}?fromTime=1", 400), (f"{path}?instance=x", 404),
                              ("apps/word-count/stores/none", 404), ("apps/none/topology", 404)):
            self.assertEqual(console.request(wrong).status, status, wrong)

    def test_time_of_a_window_and_its_late_record(self):
        quotes = self.write("quotes.csv", "A,2026-03-01,1\nA,2026-03-03,2\nA,2026-03-01,3\n")
        console = self.start("averages", quotes, "--window", "1d", "--grace", "1h", "--application-id", "daily",
                             "--console", "0")
        [window] = eventually(console, "apps/daily/time",
                              lambda one: [row["lateRecords"] for row in one["operators"]] == ["1"])["operators"]
        self.assertEqual((window["kind"], window["operatorTime"], window["latenessMaxMs"]),
                         ("window", str(MARCH_1 + 2 * DAY_MS), str(2 * DAY_MS)))
        self.assertEqual(window["advancedBy"]["timestamp"], window["operatorTime"])
        self.assertRegex(window["text"], r"^The newest window closes at 2026-03-04 01:00:00 \(end plus grace\)\. ")
        self.assertEqual(console.get("apps/daily/time?task=0_0")["operators"], [])
        page = eventually(console, f"apps/daily/stores/window-means?key=A&fromTime={MARCH_1 + DAY_MS}",
                          lambda one: one["rows"])
        self.assertEqual([row["start"] for row in page["rows"]], [str(MARCH_1 + 2 * DAY_MS)])
        eventually(console, "overview", lambda one: "recordsDropped" in [found["kind"] for found in one["findings"]])


class OtherProcess(ApplicationCase):
    def test_is_found_by_its_address_file_and_stays_listed_after_a_kill(self):
        console = self.outside_console()
        program = self.run_beside("word_count", self.write("text", TEXT), "--partitions", "2", "--http", "0")
        eventually(console, "apps/word-count/topology",
                   lambda one: one["coverage"]["live"] and one["nodes"][1]["recordsOut"] == "9")
        self.assertEqual(counted_words(console)["source"], "live")

        program.kill()
        program.wait()
        topology = eventually(console, "apps/word-count/topology", lambda one: not one["coverage"]["live"])
        self.assertIn("--app-address", topology["coverage"]["note"])
        self.assertEqual({node["recordsIn"] for node in topology["nodes"]}, {None})
        self.assertEqual(counted_words(console)["source"], "changelog")
        self.weir("produce", "lines", stdin=b"one\nmore\nline\n")
        listed = eventually(console, "apps", lambda one: [app["lag"] for app in one["applications"]] == ["3"])
        self.assertEqual([(app["application"], app["live"]) for app in listed["applications"]], [("word-count", False)])

    def test_a_killed_holder_of_the_directory_is_not_running(self):
        console = self.outside_console()
        program = self.run_beside("word_count", self.write("text", TEXT), "--partitions", "4", "--http", "0")
        counted_words(console)
        self.assertEqual(console.get("groups/word-count")["memberCount"], 1)
        program.kill()
        program.wait()
        eventually(console, "apps", lambda one: [(app["state"], app["instances"]) for app in one["applications"]]
                   == [("NOT_RUNNING", 0)])
        group = console.get("groups/word-count")
        self.assertEqual((group["state"], group["memberCount"]), ("Empty", 0))
        self.assertIn("is not running", console.get("apps/word-count/topology")["coverage"]["note"])

    def test_two_instances_are_found_by_their_announced_and_by_given_addresses(self):
        first, second = free_port(), free_port()
        given = self.outside_console("--app-address", f"127.0.0.1:{second}")
        plain = self.start("weir", "console", "--listen", "0")
        self.run_beside("word_count", self.write("text", TEXT), "--partitions", "4", "--state-dir", f"{self.folder}/a",
                        "--http", str(first), "--config", f"application.server=localhost:{first}")
        counted_words(plain)
        served = self.run_beside("word_count", "--state-dir", f"{self.folder}/b", "--http", str(second))

        eventually(given, "apps/word-count/topology",
                   lambda one: len(one["tasks"]) == 8 and len({task["instance"] for task in one["tasks"]}) == 2
                   and one["state"] == "RUNNING")
        eventually(plain, "apps/word-count/topology", lambda one: len(one["tasks"]) == 8)
        for word, count in COUNTS.items():
            for console in (given, plain):
                eventually(console, f"apps/word-count/stores/counts?key={word}",
                           lambda one, expected={word: count}: (one["source"], rows(one)) == ("live", expected))
        self.assertFalse(given.get("apps/word-count/stores/counts")["complete"])

        served.terminate()
        served.wait()
        self.run_beside("word_count", "--state-dir", f"{self.folder}/b")
        eventually(plain, "apps/word-count/topology",
                   lambda one: one["coverage"]["partial"] and "covers 4 of 8 tasks" in one["coverage"]["note"])
        for word, count in COUNTS.items():
            page = eventually(plain, f"apps/word-count/stores/counts?key={word}", lambda one: one["rows"])
            self.assertEqual(rows(page), {word: count})


class Sessions(ApplicationCase):
    def test_the_dead_letter_topic_is_the_one_in_the_status(self):
        self.run_program("chat_sessions", "--topic", "talk", "--sessions", "1", "--messages", "1", "--fail-rate", "0")
        path = pathlib.Path(self.data, "state/travel-bot/sessions.json")
        saved = json.loads(path.read_text())
        self.assertEqual(saved["deadLetterTopic"], "talk.dlq")
        path.write_text(json.dumps({**saved, "deadLetterTopic": "failed"}))
        [group] = self.outside_console().get("apps/travel-bot/sessions")["groups"]
        self.assertEqual(group["deadLetterTopic"], "failed")

    def test_the_record_that_blocks_a_commit(self):
        outside = self.outside_console()
        own = self.start("chat_sessions", "--sessions", "1", "--messages", "5", "--partitions", "1", "--fail-rate", "1",
                         "--nonsense-rate", "0", "--attempts", "1000", "--back-off-ms", "20", "--http", "0",
                         "--console", "0")

        def blocker_of(answer):
            return next((one["blocker"] for group in answer["groups"] for one in group["partitions"]), None) or {}

        for console in (own, outside):
            answer = eventually(console, "apps/travel-bot/sessions", lambda one: one["coverage"]["live"]
                                and blocker_of(one).get("failures", 0) >= 3 and blocker_of(one)["retryInMs"])
            blocker = blocker_of(answer)
            self.assertEqual((blocker["offset"], blocker["state"], blocker["behind"]), ("0", "retrying", 4))
            self.assertIn(blocker["cause"], blocker["text"])
        self.assertEqual([(app["application"], app["kind"], app["lag"]) for app in own.get("apps")["applications"]],
                         [("travel-bot", "sessions", "5")])
        [group] = own.get(f"apps/travel-bot/sessions?session={blocker['session']}")["groups"]
        self.assertEqual(group["deadLetterTopic"], "chat.dlq")
        self.assertEqual(sorted(record["offset"] for record in group["stuck"]), list("01234"))
        self.assertEqual(own.get("apps/travel-bot/sessions?session=nobody")["groups"][0]["stuck"], [])
        eventually(own, "overview", lambda one: "stuckSession" in [found["kind"] for found in one["findings"]])

        own.close()
        answer = eventually(outside, "apps/travel-bot/sessions", lambda one: not one["coverage"]["live"])
        self.assertIn("For live data", answer["coverage"]["note"])
