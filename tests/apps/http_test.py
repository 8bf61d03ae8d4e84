"""Programs with --http, asked as Prometheus and a browser ask them, and `weir session`."""
import http.client
import http.server
import json
import os
import re
import signal
import subprocess
import threading
import time
import unittest
from unittest import mock

from support import TIMEOUT, Case, wait_until

NAME = r"[a-zA-Z_:][a-zA-Z0-9_:]*"
LABEL = r'[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\["\\n])*"'
SAMPLE = re.compile(rf"({NAME})(?:\{{({LABEL}(?:,{LABEL})*)\}})? (\S+)")


def parse_prometheus(text):
    """{(name, {label: value} as a sorted tuple): value} of the text exposition format 0.0.4; AssertionError with the
    line that breaks a rule."""
    samples, kinds, helps, family, buckets = {}, {}, set(), None, {}
    assert text.endswith("\n"), "the last line has no end"
    for line in text.splitlines():
        comment = re.fullmatch(rf"# (HELP|TYPE) ({NAME}) (.+)", line)
        if comment:
            keyword, name, rest = comment.groups()
            if keyword == "HELP":
                assert name not in helps and name not in kinds, line
                assert not re.search(r"\\(?![\\n])", rest), line
                helps.add(name)
            else:
                assert name not in kinds and rest in ("counter", "gauge", "histogram"), line
                kinds[name] = rest
                family = name
            continue
        sample = SAMPLE.fullmatch(line)
        assert sample, line
        name, labels, value = sample.groups()
        is_histogram = kinds.get(family) == "histogram"
        assert (re.sub("_(bucket|count|sum)$", "", name) if is_histogram else name) == family, \
            f"{line}: apart from its family"
        assert kinds[family] != "counter" or name.endswith("_total"), line
        pairs = re.findall(r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\]|\\.)*)"', labels or "")
        unescaped = {key: re.sub(r"\\(.)", lambda m: "\n" if m[1] == "n" else m[1], text) for key, text in pairs}
        assert len(unescaped) == len(pairs), line
        key = (name, tuple(sorted(unescaped.items())))
        assert key not in samples, line
        samples[key] = float(value)
        if family in helps:
            helps.add(name)
        if is_histogram and name.endswith("_bucket"):  # bounds and counts rise, for each set of other labels
            bound = (float(unescaped.pop("le")), float(value))
            before = buckets.setdefault((name, tuple(sorted(unescaped.items()))), [])
            assert not before or before[-1][0] < bound[0] and before[-1][1] <= bound[1], line
            before.append(bound)
    for (name, labels), bounds in buckets.items():
        assert bounds[-1] == (float("inf"), samples[name.replace("_bucket", "_count"), labels]), name
    return samples, helps


class Parser(unittest.TestCase):
    def test_it_refuses_what_breaks_a_rule(self):
        good = '# HELP a Words.\n# TYPE a gauge\na{b="c\\"\\\\\\n"} 1\na 2.5\n'
        self.assertEqual(parse_prometheus(good)[0], {("a", (("b", 'c"\\\n'),)): 1, ("a", ()): 2.5})
        for bad in ("a 1\n", "# TYPE a gauge\na{b=\"c\"d\"} 1\n", "# TYPE a gauge\na 1\na 1\n", "# TYPE a gauge\na 1",
                    "# TYPE a counter\na 1\n", "# TYPE a gauge\n# HELP a Late.\na 1\n",
                    "# TYPE a histogram\na_bucket{le=\"+Inf\"} 1\na_count 2\n",
                    "# TYPE a histogram\na_bucket{le=\"2\"} 1\na_bucket{le=\"1\"} 1\na_bucket{le=\"+Inf\"} 1\na_count 1\n",
                    "# TYPE a gauge\n# TYPE b gauge\na 1\n", "# TYPE a gauge\na{b=\"\\t\"} 1\n"):
            with self.subTest(bad), self.assertRaises(AssertionError):
                parse_prometheus(bad)


class HttpCase(Case):
    def start(self, program, name, *arguments):
        """Starts a program with an endpoint; its address is found as `weir session` does."""
        self.process = subprocess.Popen(self.command(program, "--quiet", "--http", "0", *arguments),
                                        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        for end in (self.process.wait, self.process.kill, self.process.stdin.close, self.process.stderr.close):
            self.addCleanup(end)
        self.address_file = os.path.join(self.data, "state", name, "http.address")
        deadline = time.monotonic() + TIMEOUT
        while not os.path.exists(self.address_file):
            self.assertIsNone(self.process.poll())
            self.assertLess(time.monotonic(), deadline)
        with open(self.address_file, encoding="utf-8") as file:
            self.address = file.read().strip()

    def ask(self, target):
        """(status, text)"""
        connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT)
        connection.request("GET", target)
        answer = connection.getresponse()
        text = answer.read().decode()
        connection.close()
        return answer.status, text

    def get(self, target, status=200):
        answer = self.ask(target)
        self.assertEqual(answer[0], status, answer[1])
        return answer[1]

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.assertEqual(self.process.wait(timeout=TIMEOUT), 0, self.process.stderr.read())
        self.assertFalse(os.path.exists(self.address_file))


class Restricted(HttpCase):
    def token_file(self, text):
        path = os.path.join(self.folder, "token")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return mock.patch.dict(os.environ, WEIR_HTTP_TOKEN_FILE=path)

    def test_probes_publish_no_state(self):
        self.start("word_count", "app", "--application-id", "app", "--text", "-", "--config", "weir.http.pages=probes")
        wait_until(lambda: self.ask("/ready")[0] == 200)
        self.get("/live")
        self.get("/metrics")
        for target in ("/stores", "/snapshot", "/tasks", "/sessions"):
            self.get(target, status=403)
        status = json.loads(self.weir("status", "--app-address", self.address, "--fail-on", "critical", "-o", "json"))
        self.assertTrue(any("serves only probes" in one["text"] for one in status["findings"]), status)
        self.stop()

    def test_the_tool_sends_the_token(self):
        with self.token_file("0123456789abcdef\n"):
            self.start("chat_sessions", "travel-bot", "--sessions", "1", "--messages", "1000000", "--rate", "10")
            wait_until(lambda: self.ask("/ready")[0] == 200)
            self.assertIn(b"travel-bot", self.weir("session", "list", "--http", self.address))
        self.get("/live")
        self.get("/sessions", status=401)
        done = subprocess.run(self.command("weir", "session", "list", "--http", self.address), capture_output=True,
                              timeout=TIMEOUT, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(b"WEIR_HTTP_TOKEN_FILE", done.stderr)

    def test_a_short_token_is_refused(self):
        with self.token_file("short"):
            self.assert_fails(2, "WEIR_HTTP_TOKEN_FILE", "16", program="word_count",
                              arguments=("--quiet", "--text", "-", "--http", "0"))


class Sessions(HttpCase):
    def test_a_running_program_is_seen_from_outside(self):
        # A back-off of a minute: whatever fails stays to be seen.
        self.start("chat_sessions", "travel-bot", "--sessions", "100", "--messages", "1000000", "--rate", "2000",
                   "--fail-rate", "0.2", "--back-off-ms", "60000")
        deadline = time.monotonic() + TIMEOUT
        stuck = None
        while stuck is None:
            self.assertLess(time.monotonic(), deadline)
            seen = json.loads(self.get("/sessions"))
            stuck = next((one for one in seen["stuck"] if one["state"] == "retrying"), None)
        self.assertEqual((seen["group"], seen["state"]), ("travel-bot", "running"))
        self.assertEqual(len(seen["partitions"]), 4)
        self.assertEqual(stuck["failures"], 1)
        self.assertIn(": ", stuck["cause"])

        samples, helps = parse_prometheus(self.get("/metrics"))
        group = ("group", "travel-bot")
        self.assertEqual(samples["weir_order_violations_total", (group,)], 0)
        self.assertGreater(samples["weir_lanes", (group, ("state", "retrying"))], 0)
        self.assertGreaterEqual(samples["kafka_consumergroup_lag_sum",
                                        (("consumergroup", "travel-bot"), ("topic", "chat"))], 1)
        self.assertEqual({name for name, _ in samples} - helps, set())
        self.assertEqual(self.get("/health"), "ok\n")
        self.get("/nothing", status=404)

        one = json.loads(self.get("/sessions?session=" + stuck["session"]))
        self.assertEqual({record["session"] for record in one["stuck"]}, {stuck["session"]})
        shown = json.loads(self.weir("session", "show", stuck["session"], "-o", "json"))
        self.assertTrue(shown["live"])
        self.assertEqual(shown["stuck"][0]["offset"], stuck["offset"])
        text = self.weir("session", "list", "--http", self.address).decode()
        self.assertRegex(text, r"Group: travel-bot\tState: running")
        self.assertRegex(text, rf"\n{stuck['session']} +chat +{stuck['partition']} +{stuck['offset']} +retrying")

        # Killed: what it wrote down last, with its age.
        path = os.path.join(self.data, "state", "travel-bot", "sessions.json")
        while not os.path.exists(path):
            self.assertLess(time.monotonic(), deadline)
        self.process.kill()
        self.process.wait()
        text = self.weir("session", "list").decode()
        self.assertRegex(text, r"As of .* ago, from .*sessions.json")
        self.assertFalse(json.loads(self.weir("session", "list", "-o", "json"))["live"])
        self.assert_fails(4, self.address, arguments=("session", "list", "--http", self.address))

    def test_a_thousand_requests_and_a_bad_client_change_nothing(self):
        self.start("chat_sessions", "travel-bot", "--sessions", "100", "--messages", "1000000", "--rate", "500")
        half_open = http.client.HTTPConnection(self.address, timeout=TIMEOUT)
        half_open.connect()
        half_open.sock.sendall(b"GET /metrics HTTP/1.1\r\nHost:")
        large = http.client.HTTPConnection(self.address, timeout=TIMEOUT)
        large.request("GET", "/metrics", headers={"X-Large": "x" * (1 << 20)})
        self.assertEqual(large.getresponse().status, 431)
        large.close()
        connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT)
        for number in range(1000):
            connection.request("GET", ("/health", "/nothing")[number % 2])
            answer = connection.getresponse()
            answer.read()
            self.assertEqual(answer.status, (200, 404)[number % 2])
        connection.close()
        half_open.close()
        self.stop()
        self.assertEqual(json.loads(self.weir("session", "list", "-o", "json"))["state"], "closed")


class Pipelines(HttpCase):
    def test_word_count_and_averages_have_figures_and_health(self):
        for program, arguments in (("word_count", ("--application-id", "app", "--text", "-")),
                                   ("averages", ("--application-id", "app", "--quotes", "-"))):
            with self.subTest(program):
                self.start(program, "app", *arguments)
                deadline = time.monotonic() + TIMEOUT
                while self.ask("/health")[0] != 200:  # 503 until its stores are there
                    self.assertLess(time.monotonic(), deadline)
                samples, helps = parse_prometheus(self.get("/metrics"))
                self.assertIn(("weir_app_commits_total", (("thread", "0"),)), samples)
                self.assertEqual({name for name, _ in samples} - helps, set())
                self.get("/sessions", status=404)
                self.assert_fails(3, "404", arguments=("session", "list", "--http", self.address))
                self.stop()
                self.weir("app", "reset", "app", "--execute")

    def test_an_address_in_use_or_without_sense_is_named(self):
        self.start("word_count", "app", "--application-id", "app", "--text", "-")
        other = [os.path.join(self.folder, "other"), "--quiet", "--text", "-"]
        done = subprocess.run([self.command("word_count")[0], "--data", *other, "--http", self.address], input=b"",
                              capture_output=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(self.address, done.stderr.decode())
        done = subprocess.run([self.command("word_count")[0], "--data", *other, "--http", "here"], input=b"",
                              capture_output=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("[HOST:]PORT", done.stderr.decode())


def told(group, *sessions):
    """What a processor says of itself, by docs/reference/sessions.md; each session has one unfinished record."""
    record = {"topic": "chat", "partition": 0, "offset": 7, "state": "retrying", "ageMs": 1, "stateMs": 1, "failures": 1,
              "behind": 0, "cause": None}
    return {"group": group, "state": "running", "failure": None, "at": 0, "counts": {"deadLetters": 0},
            "signals": {"lanes": 1, "lanesRetrying": 1, "orderViolations": 0}, "partitions": [],
            "stuck": [{**record, "session": session} for session in sessions]}


class Shown(Case):
    """What `weir session` makes of the answers and files that it finds."""

    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "chat")

    def serve(self, answer):
        """Address of a program that says `answer`; what it is asked for goes to self.targets."""
        self.targets = targets = []

        class Page(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                targets.append(self.path)
                self.send_response(200)
                self.end_headers()
                self.wfile.write(json.dumps(answer).encode())

            def log_message(self, *_):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 0), Page)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        for end in (server.server_close, thread.join, server.shutdown):
            self.addCleanup(end)
        return f"127.0.0.1:{server.server_port}"

    def leave(self, group, text):
        folder = os.path.join(self.data, "state", group)
        os.makedirs(folder)
        with open(os.path.join(folder, "sessions.json"), "w", encoding="utf-8") as file:
            file.write(text)

    def test_a_session_of_any_bytes_is_asked_for_as_it_is_listed(self):
        keys = {"0x80ff": ({"hex": "80ff"}, "%80%FF"), "0x00000007": ("\0\0\0\x07", "%00%00%00%07"),
                "0x61": ("0x61", "0x61"), "1-17": ("1-17", "1-17")}
        address = self.serve(told("bots", *(session for session, _ in keys.values())))
        listed = self.weir("session", "list", "--http", address).decode()
        self.leave("bots", json.dumps(told("bots", *(session for session, _ in keys.values()))))
        for text, (session, encoded) in keys.items():
            with self.subTest(text):
                self.assertRegex(listed, rf"(?m)^{text} ")
                self.weir("session", "show", text, "--http", address)
                self.assertEqual(self.targets[-1], f"/sessions?session={encoded}")
                shown = json.loads(self.weir("session", "show", text, "-o", "json"))
                self.assertEqual([one["session"] for one in shown["stuck"]], [session])

    def test_a_file_with_the_first_records_does_not_say_that_there_is_none(self):
        self.leave("bots", json.dumps(told("bots", "other")))
        self.assertIn("only the first unfinished records of each partition", self.weir("session", "show", "s").decode())
        address = self.serve(told("bots"))
        self.assertIn("Session s has no unfinished record", self.weir("session", "show", "s", "--http", address).decode())

    def test_an_address_of_another_group_is_refused(self):
        address = self.serve(told("bots"))
        self.assertIn(b"Group: bots", self.weir("session", "list", "--http", address, "--group", "bots"))
        self.assert_fails(3, address, '"bots"', "other", arguments=("session", "list", "--http", address, "--group", "other"))

    def test_a_damaged_file_hides_no_other_group(self):
        self.leave("a", "{")
        self.leave("b", json.dumps(told("b")))
        self.leave("c", json.dumps({"group": "c", "stuck": []}))
        self.leave("d", json.dumps(told("d")))
        listed = self.weir("session", "list", code=6).decode()
        self.assertEqual(sorted(re.findall(r"Group: (\S+)", listed)), ["b", "d"])
        for group in "ac":
            self.assertIn(os.path.join("state", group, "sessions.json"), self.stderr)


if __name__ == "__main__":
    unittest.main()
