"""The metrics of servers, nodes and programs, and the reference page, alert rules and dashboard that name them."""
import collections
import json
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

import http_test
import raw_client
from console_support import Console
from nodes import Nodes
from support import BIN, FULL, TIMEOUT, log_bytes, wait_until

try:
    import yaml
except ImportError:
    yaml = None

ROOT = pathlib.Path(__file__).resolve().parents[2]
RULES = ROOT / "apps/lib/console/monitoring/alerts.yml"
DASHBOARD = ROOT / "apps/lib/console/monitoring/dashboard.json"
RULE_TESTS = ROOT / "tests/data/monitoring/alerts_test.yml"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "weir/promtool")
PROMTOOL = shutil.which("promtool") or shutil.which("promtool", path=os.environ.get("WEIR_PROMTOOL") or CACHE)
SELECTOR = re.compile(r"\b(weir_\w+)(?:\{([^}]*)\})?")
MADE_AT = 1_700_000_000  # the timestamp of the first record, in seconds

needs_promtool = unittest.skipUnless(PROMTOOL, "promtool is missing; run scripts/compat_promtool")
needs_yaml = unittest.skipUnless(yaml, "PyYAML is missing; run scripts/setup")


class Scrape:
    """The samples of one or more processes."""

    def __init__(self, *addresses, texts=()):
        get = urllib.request.build_opener(urllib.request.ProxyHandler({})).open
        self.began = time.time()
        self.texts = [get(f"http://{address}/metrics", timeout=TIMEOUT).read().decode() for address in addresses]
        self.texts += texts
        self.ended = time.time()
        self.samples = [(name, dict(labels), value) for text in self.texts
                        for (name, labels), value in http_test.parse_prometheus(text)[0].items()]

    def values(self, name, **labels):
        return [value for found, own, value in self.samples if found == name and labels.items() <= own.items()]

    def by_partition(self, name, **labels):
        found = collections.defaultdict(list)
        for own_name, own, value in self.samples:
            if own_name == name and labels.items() <= own.items():
                found[int(own["partition"])].append(value)
        return dict(found)


def scrape_until(condition, *addresses):
    scrapes = []
    wait_until(lambda: scrapes.append(Scrape(*addresses)) or condition(scrapes[-1]))
    return scrapes[-1]


def rules():
    return [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]


def dashboard_queries():
    """(expression, legend)"""
    dashboard = json.loads(DASHBOARD.read_text())
    for panel in dashboard["panels"]:
        yield from ((target["expr"], target.get("legendFormat", "")) for target in panel.get("targets", ()))
    for variable in dashboard["templating"]["list"]:
        if found := re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]):
            yield found[1], "{{" + found[2] + "}}"


class MetricsCase(http_test.HttpCase):
    def serve(self, *settings):
        """Starts `weir serve` at the address `kafka`, and returns the address of its metrics."""
        config, output = pathlib.Path(self.folder, "server.properties"), pathlib.Path(self.folder, "server.out")
        config.write_text("\n".join(settings))
        command = self.command("weir", "serve", "--listen", "0", "--http", "0", "--config", config)
        with open(output, "wb") as file:
            self.server = self.enterContext(subprocess.Popen(command, stdout=file, stderr=file))
        self.addCleanup(self.server.kill)
        wait_until(lambda: self.server.poll() is not None or "listening on" in output.read_text())
        self.assertIsNone(self.server.poll(), output.read_text())
        self.kafka = re.search(r"listening on (\S+)", output.read_text())[1]
        return re.search(r"/health on http://(\S+)", output.read_text())[1]

    def start_nodes(self, voters):
        """Returns the addresses of their metrics, by node."""
        self.nodes = Nodes(self.folder, os.path.join(BIN, "weir"), voters,
                           {"broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 300})
        self.addCleanup(self.nodes.__exit__)
        addresses = {node: f"{self.nodes.host}:{self.nodes.first_port + 80 + node}" for node in self.nodes.ids}
        for node, address in addresses.items():
            self.nodes.start(node, "--http", address)
        self.nodes.await_healthy()
        return addresses

    @staticmethod
    def fill(weir):
        """Partition p of topic t has 2(p + 1) records from p minutes after MADE_AT. Group g has read one of each."""
        weir("topic", "alter", "t", "--config", "retention.ms=-1")
        for partition in range(3):
            weir("produce", "t", "--partition", str(partition), "--timestamp", str(1000 * (MADE_AT + 60 * partition)),
                 stdin="x\n" * 2 * (partition + 1))
        weir("group", "reset", "g", "--topic", "t", "--to-offset", "1", "--execute")

    def weir_text(self, *arguments, stdin=""):
        return self.weir(*arguments, stdin=stdin.encode())

    def assert_lag(self, *addresses):
        """That of fill(), each value from exactly one process."""
        seen = scrape_until(lambda one: len(one.values("weir_group_lag_seconds", group="g")) == 3, *addresses)
        self.assertEqual(seen.by_partition("weir_group_lag_records", group="g", topic="t"), {0: [1], 1: [3], 2: [5]})
        for partition, (seconds,) in seen.by_partition("weir_group_lag_seconds", group="g").items():
            now = MADE_AT + 60 * partition + seconds
            self.assertTrue(seen.began - 0.002 <= now <= seen.ended + 0.002, (seen.began, now, seen.ended))
        return seen


class Standalone(MetricsCase):
    def test_a_server_reports_what_was_stored_before_it_started(self):
        self.weir("topic", "create", "t", "--partitions", "3")
        self.fill(self.weir_text)
        self.weir("topic", "alter", "t", "--partitions", "4")
        address = self.serve()
        seen = self.assert_lag(address)
        self.assertEqual(seen.by_partition("weir_partition_high_watermark", topic="t"),
                         {0: [2], 1: [4], 2: [6], 3: [0]})
        self.assertEqual(sum(seen.values("weir_partition_size_bytes", topic="t")), log_bytes(self.data, "t"))
        self.assertEqual(seen.values("weir_partition_records_in_total", topic="t"), [0] * 4)
        self.assertEqual(seen.values("weir_log_disk_capacity_bytes"), [shutil.disk_usage(self.data).total])

        self.weir("topic", "alter", "t", "--partitions", "6")
        self.assertEqual(Scrape(address).values("weir_log_partitions_added_total"), [2])
        self.assertIn("partitions were added topic=t before=4 after=6",
                      pathlib.Path(self.folder, "server.out").read_text())

    def test_a_partition_that_does_not_open_is_offline(self):
        self.weir("topic", "create", "t", "--partitions", "3")
        self.fill(self.weir_text)
        pathlib.Path(self.data, "log/t-1/partition.metadata").write_text("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAABQ")
        seen = scrape_until(lambda one: len(one.values("weir_group_lag_seconds")) == 2, self.serve())
        self.assertEqual(seen.values("weir_topic_offline_partitions", topic="t"), [1])
        self.assertEqual(seen.values("weir_group_lag_unknown_partitions", group="g"), [1])

    def test_a_program_that_holds_the_log_reports_it_without_a_listener(self):
        self.weir("topic", "create", "t", "--partitions", "3")
        self.fill(self.weir_text)
        self.start("word_count", "app", "--application-id", "app", "--text", "-")
        self.process.stdin.write(b"a b\nc\n")
        self.process.stdin.flush()
        self.assert_lag(self.address)
        seen = scrape_until(lambda one: sum(one.values("weir_group_committed_offset", group="app", topic="lines")) == 2,
                            self.address)
        self.assertEqual(sum(seen.values("weir_partition_records_in_total", topic="lines")), 2)
        self.assertEqual(sum(seen.values("weir_partition_records_out_total", topic="lines")), 2)
        self.assertEqual(sum(seen.values("weir_group_lag_records", group="app", topic="lines")), 0)

    @unittest.skipUnless(FULL, "it takes long; set WEIR_TEST_FULL=1")
    def test_10000_partitions_with_lag(self):
        self.weir("topic", "create", "wide", "--partitions", "10000")
        self.weir_text("produce", "wide", "--parse-partition", stdin="".join(f"{p}\tv\n" for p in range(10_000)))
        self.weir("group", "reset", "g", "--topic", "wide", "--to-earliest", "--execute")
        address = self.serve()

        def is_complete(seen):
            known = len(seen.values("weir_group_lag_seconds"))
            print(f"scrape: {seen.ended - seen.began:.3f} s, {len(seen.samples)} samples, {known} lags")
            return known == 10_000

        scrape_until(is_complete, address)
        self.assertEqual(scrape_until(is_complete, address).values("weir_group_lag_records"), [1] * 10_000)


class ThreeNodes(MetricsCase):
    def test_the_sums_over_the_nodes_are_exact_and_failures_show(self):
        addresses = self.start_nodes(3)
        self.nodes.weir("topic", "create", "t", "--partitions", "3", "--replication-factor", "3")
        self.nodes.weir("topic", "create", "single", "--partitions", "3", "--replication-factor", "1")
        self.fill(self.nodes.weir)
        self.nodes.weir("produce", "single", "--partition", "0", "--acks", "1", stdin="x\n")
        self.nodes.weir("group", "reset", "h", "--topic", "single", "--to-earliest", "--execute")
        self.assert_lag(*addresses.values())
        seen = scrape_until(lambda one: sum(one.values("weir_partition_high_watermark", topic="t")) == 3 * 12,
                            *addresses.values())
        self.assertEqual({partition: sum(counts) for partition, counts
                          in seen.by_partition("weir_partition_records_in_total", topic="t").items()},
                         {0: 2, 1: 4, 2: 6})
        self.assertEqual(sum(seen.values("weir_partition_size_bytes", topic="t")),
                         3 * sum(seen.values("weir_partition_bytes_in_total", topic="t")))
        self.assertEqual(sum(seen.values("weir_partition_records_out_total", topic="t")), 0)
        self.assertEqual(seen.values("weir_topic_replication_factor", topic="t"), [3] * 3)
        self.assertEqual(seen.values("weir_topic_min_insync_replicas", topic="t"), [2] * 3)
        self.assertEqual(seen.values("weir_topic_min_insync_replicas", topic="single"), [1] * 3)
        self.assertEqual(seen.values("weir_broker_low_acks_requests_total", topic="single", acks="1"), [1])

        # A hung node, which is also the only replica of one partition. __consumer_offsets has 50 partitions.
        self.nodes.processes[3].send_signal(signal.SIGSTOP)
        others = addresses[1], addresses[2]
        scrape_until(lambda one: one.values("weir_topic_offline_partitions", topic="single") == [1, 1]
                     and one.values("weir_group_lag_unknown_partitions", group="h") == [1]
                     and sum(one.values("weir_replica_at_min_isr_partitions")) == 3 + 2 + 50, *others)
        self.assert_lag(*others)


class Files(unittest.TestCase):
    def promtool(self, *arguments):
        done = subprocess.run([PROMTOOL, *arguments], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_reference_page_is_current(self):
        subprocess.run([sys.executable, "-B", ROOT / "scripts/generate_metrics.py", "--check"], check=True)

    @needs_promtool
    def test_each_alert_fires_on_its_failure_and_none_on_healthy_input(self):
        self.promtool("check", "rules", RULES)
        self.promtool("test", "rules", RULE_TESTS)

    @needs_yaml
    def test_each_alert_has_test_cases_and_advice(self):
        healthy, failing = (json.dumps(test) for test in yaml.safe_load(RULE_TESTS.read_text())["tests"])
        advice = (ROOT / "docs/reference/monitoring.md").read_text()
        for rule in rules():
            with self.subTest(rule.get("alert")):
                for name, _ in SELECTOR.findall(rule["expr"]):
                    self.assertIn(name + "{", healthy)
                if "alert" in rule:
                    self.assertIn(f'alertname=\\"{rule["alert"]}\\"', failing)
                    self.assertIn(f"`{rule['alert'].removeprefix('Weir')}`", advice)

    @needs_promtool
    def test_the_queries_of_the_dashboard_are_valid(self):
        queries = [{"record": f"query_{index}", "expr": re.sub(r"\$__\w+", "5m", expression)}
                   for index, (expression, _) in enumerate(dashboard_queries())]
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"groups": [{"name": "dashboard", "rules": queries}]}, file)
            file.flush()
            self.promtool("check", "rules", file.name)


class Names(MetricsCase):
    def scrape_everything(self):
        """A server with tiering and groups, its console, a node, a pipeline and a session processor."""
        bucket = pathlib.Path(self.folder, "bucket")
        bucket.mkdir()
        server = self.serve(f"weir.remote.url=file://{bucket}", "remote.log.manager.task.interval.ms=50")
        self.weir("topic", "create", "t", "--partitions", "3", "--config", "remote.storage.enable=true")
        self.fill(self.weir_text)
        self.weir("topic", "delete-records", "t", "--partition", "2", "--before", "3")
        self.weir("produce", "t", "--acks", "1", stdin=b"x\n")
        with raw_client.connect(self.kafka) as connection:  # a Produce request with acks=0
            request = struct.pack(">hhihhhi", 0, 3, 1, -1, -1, 0, 0) + raw_client.partition_0("t")
            connection.sendall(raw_client.blob(request + raw_client.blob(raw_client.batch(b"x"))))
            scrape_until(lambda one: one.values("weir_broker_low_acks_requests_total", acks="0")
                         and one.values("weir_tiered_upload_lag_bytes"), server)
        console = Console(self.command("weir", "console", "--listen", "0"))
        self.addCleanup(console.close)
        findings = []
        wait_until(lambda: findings.append(console.request("metrics").text) or "weir_finding{" in findings[-1])

        self.start("word_count", "app", "--application-id", "app", "--text", "-")
        pipeline = self.address
        scrape_until(lambda one: one.values("weir_task_input_lag_records") and one.values("weir_store_entries"),
                     pipeline)
        self.data = os.path.join(self.folder, "sessions")
        self.start("chat_sessions", "travel-bot", "--sessions", "10", "--messages", "1000000", "--rate", "100")
        scrape_until(lambda one: one.values("weir_gap_age_seconds"), self.address)
        return Scrape(server, pipeline, self.address, *self.start_nodes(1).values(), texts=findings[-1:])

    def assert_is_exported(self, expression, text, seen):
        """`text` names labels of the result, as in a legend or a summary."""
        labels = {"job", "instance"}
        for name, matchers in SELECTOR.findall(expression):
            series = [own for found, own, _ in seen.samples if found == name]
            self.assertTrue(series, f"{name} is not exported")
            labels |= set(series[0])
            for label, operator, value in re.findall(r'(\w+)(=~|!~|!=|=)"([^"]*)"', matchers):
                self.assertIn(label, {"job", *series[0]}, name)
                if operator in ("=", "!=") and name != "weir_group_info":
                    self.assertIn(value, {own[label] for own in series}, name)
        grouped = re.findall(r"\b(?:by|on) \(([^)]*)\)", expression)
        named = {*re.findall(r"\w+", " ".join(grouped)), *re.findall(r"\{\{(?: \$labels\.)?(\w+)", text)}
        self.assertEqual(named - labels, set())

    @needs_yaml
    def test_the_rules_the_dashboard_and_the_page_name_what_is_exported(self):
        seen = self.scrape_everything()
        recorded = {rule["record"]: rule["expr"] for rule in rules() if "record" in rule}
        alerts = [(re.sub(r"weir:[\w:]+", lambda name: recorded[name[0]], rule["expr"]), rule["annotations"]["summary"])
                  for rule in rules() if "alert" in rule]
        for expression, text in (*alerts, *dashboard_queries()):
            with self.subTest(expression):
                self.assert_is_exported(expression, text, seen)

        page = {name: (kind, set(re.findall(r"\w+", labels)), meaning) for name, kind, labels, meaning in re.findall(
            r"^\| `(\w+)` \| (\w+) \| (.*?) \| (.*) \|$", (ROOT / "docs/reference/metrics.md").read_text(), re.M)}
        labels_of = {name: set(labels) for name, labels, _ in seen.samples}
        for name, meaning, kind in set(re.findall(r"^# HELP (\w+) (.*)\n# TYPE \1 (\w+)$", "".join(seen.texts), re.M)):
            with self.subTest(name):
                self.assertEqual(page[name][:2], (kind, labels_of[name + "_sum" * (kind == "histogram")]))
                self.assertTrue(page[name][2] == meaning or page[name][2].startswith("An earlier name"))
        self.assertEqual({name for name in labels_of if name not in page and name.rsplit("_", 1)[0] not in page}, set())
