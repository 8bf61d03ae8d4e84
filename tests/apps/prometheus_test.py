"""Each query of the alert rules and the dashboard returns data from a real Prometheus in its scenario."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import struct
import subprocess
import time
import unittest
import urllib.parse
import urllib.request

import metrics_test
import raw_client
from support import BIN, FULL, TIMEOUT, wait_until

PROMETHEUS = shutil.which("prometheus") or shutil.which("prometheus",
                                                        path=os.environ.get("WEIR_PROMTOOL") or metrics_test.CACHE)
SERVER, CLUSTER, PIPELINE, SESSIONS, BROKEN = (
    {"job": f"weir-{name}"} for name in ("server", "cluster", "pipeline", "sessions", "broken"))

# For each alert, the labels of the series that its scenario must cause. Windows are shortened from minutes to seconds.
# A pair of texts also shortens a threshold, for a scenario that would take minutes.
ALERTS = {
    "WeirFinding": ({"job": "weir-console", "kind": "exportFailed"},),
    "WeirTargetDown": (CLUSTER,),
    "WeirNoController": (CLUSTER,),
    "WeirNodeFenced": (CLUSTER,),
    "WeirOfflinePartitions": ({**CLUSTER, "topic": "single"},),
    "WeirUnderMinIsr": (CLUSTER,),
    "WeirAtMinIsr": (CLUSTER,),
    "WeirUnderReplicated": (CLUSTER,),
    "WeirIsrShrinking": (CLUSTER, "> 4", "> 0"),
    "WeirProduceErrors": ({**SERVER, "error": "CORRUPT_MESSAGE"},),
    "WeirSlowProduce": (CLUSTER,),
    "WeirTooManyPartitions": (CLUSTER, "> 4000", "> 10"),
    "WeirUncleanElection": (CLUSTER,),
    "WeirLowAcksProducer": ({**CLUSTER, "topic": "triple", "acks": "1"},),
    "WeirMinIsrOfOne": ({**CLUSTER, "topic": "single"},),
    "WeirPartitionsAdded": ({**SERVER, "topic": "hot"},),
    "WeirHotPartition": ({**SERVER, "topic": "hot", "partition": "1"},),
    "WeirGroupLagging": ({**SERVER, "group": "slow"},),
    "WeirGroupStalled": ({**SERVER, "topic": "exported"},),
    "WeirLagUnknown": ({**CLUSTER, "group": "reader"},),
    "WeirRecordsDeletedUnread": ({**SERVER, "group": "slow"},),
    "WeirOffsetsExpiring": ({**SERVER, "group": "slow"},),
    "WeirOffsetsExpired": (SERVER,),
    "WeirRebalanceStorm": ({**SERVER, "group": "g"},),
    "WeirRebalanceStuck": ({**SERVER, "group": "g"},),
    "WeirDiskLow": (SERVER, "< 0.1", "< 1"),
    "WeirDiskUnwritable": (BROKEN,),
    "WeirDamagedData": (SERVER,),
    "WeirCompactionFailed": (SERVER,),
    "WeirTieringFailing": (SERVER,),
    "WeirTieringBehind": ({**SERVER, "topic": "tiered"},),
    "WeirSessionStuck": (SESSIONS, "> 300", "> 1"),
    "WeirDeadLetters": (SESSIONS,),
    "WeirRecordsDropped": ({**PIPELINE, "reason": "future_timestamp"},),
    "WeirApplicationFailed": ({"job": "weir-failing"},),
    "WeirApplicationNotRunning": ({"job": "weir-waiting"},),
    "WeirTasksRestarting": ({"job": "weir-restarting"},),
    "WeirThreadBlocked": ({"job": "weir-blocked"}, "> 120", "> 5"),
    # Only a bug in Weir can cause this one, so its inverted condition must return the healthy series.
    "WeirSessionOrderViolated": (SESSIONS, "> 0", "== 0"),
}
# The job in whose scenario each panel has data.
PANELS = {title: job["job"] for job, titles in (
    (CLUSTER, ("Offline partitions", "Under minimum ISR", "Under-replicated", "Unclean elections", "ISR changes",
               "Producers with acks=0 or acks=1", "Topics with a minimum ISR of 1", "Partitions at risk",
               "Replicas and leaders")),
    (SERVER, ("Largest lag", "Fullest disk", "Lag in time", "Lag in records", "Partitions with the largest lag",
              "Rebalances per minute", "Members", "Offset expiry and unread deletions", "Bytes in", "Bytes out",
              "Busiest partitions", "Records in", "Size of all replicas", "Partitions", "Requests",
              "Latency without the requests that wait on purpose", "Producer errors", "Produce requests by acks",
              "Free disk space", "Syncs of the write-ahead log", "Write-ahead log and compaction", "Bucket traffic",
              "Not yet uploaded", "Storage problems", "Memory budget and its uses", "job", "topic", "group")),
    (PIPELINE, ("Instances by state", "Records into each operator", "Dropped records", "Input lag",
                "Busy share of each task", "Store memory")),
    (SESSIONS, ("Age of the record that blocks the commit", "Busy sessions", "Handler calls and dead letters")),
) for title in titles}
# offsets.retention.minutes is at least a minute.
NEEDS_A_MINUTE = re.compile(r"weir_group_expiring_offsets.* > 0|weir_group_expired_offsets_total.* > 0")


def panels():
    return [panel for panel in json.loads(metrics_test.DASHBOARD.read_text())["panels"] if "targets" in panel]


def shortened(expression):
    return re.sub(r"\[(\d+)m\]", lambda window: f"[{max(10, 2 * int(window[1]))}s]", expression)


def queries():
    """{name: (expression, the labels of a series that it must return)}. KeyError for one without a scenario."""
    found = {}
    for rule in metrics_test.rules():
        if "alert" in rule:
            labels, *change = ALERTS[rule["alert"]]
            assert not change or change[0] in rule["expr"], rule["alert"]
            found[rule["alert"]] = shortened(rule["expr"].replace(*change) if change else rule["expr"]), labels
    shown = [(panel["title"], target["refId"], target["expr"]) for panel in panels() for target in panel["targets"]]
    for variable in json.loads(metrics_test.DASHBOARD.read_text())["templating"]["list"]:
        if values := re.fullmatch(r"label_values\((.*), \w+\)", variable["query"]):
            shown.append((variable["name"], "variable", values[1]))
    for title, name, expression in shown:
        values = {"job": PANELS[title], "topic": ".*", "group": ".*", "__rate_interval": "10s", "__range": "1h"}
        found[f"{title} {name}"] = re.sub(r"\$(\w+)", lambda used, values=values: values[used[1]], expression), {}
    return found


@metrics_test.needs_yaml
class Files(unittest.TestCase):
    def test_each_query_has_a_scenario(self):
        self.assertEqual({name for name in queries() if name.startswith("Weir")}, set(ALERTS))

    def test_a_panel_that_is_empty_when_all_is_well_says_so(self):
        for panel in panels():
            if panel["type"] == "table" and "lag" not in panel["title"] or all(
                    target["expr"].endswith("[$__rate_interval])) > 0") for target in panel["targets"]):
                self.assertEqual(panel["fieldConfig"]["defaults"]["noValue"], "None", panel["title"])


@metrics_test.needs_yaml
@unittest.skipUnless(PROMETHEUS, "Prometheus is missing; run scripts/compat_promtool")
class Scenarios(metrics_test.MetricsCase):
    def spawn(self, name, *command):
        """Returns the process, and a function that waits for a pattern in its output."""
        path = pathlib.Path(self.folder, f"{name}.out")
        with open(path, "wb") as output:
            process = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=output))
        self.addCleanup(process.kill)

        def find(pattern):
            wait_until(lambda: process.poll() is not None or re.search(pattern, path.read_text()))
            self.assertRegex(path.read_text(), pattern)
            return re.search(pattern, path.read_text())[1]
        return process, find

    def start_prometheus(self, jobs):
        folder = pathlib.Path(self.folder)
        _, find = self.spawn("console", pathlib.Path(BIN, "weir"), "console", "--bootstrap-server", self.kafka,
                             "--listen", "0")
        console = {"job_name": "weir-console", "metrics_path": "/api/v1/metrics", "scrape_interval": "5s",
                   "authorization": {"credentials": find(r"#token=(\S+)\n")},
                   "static_configs": [{"targets": [find(r"console on http://([^/]+)")]}]}
        recorded = [{**rule, "expr": shortened(rule["expr"])} for rule in metrics_test.rules() if "record" in rule]
        (folder / "rules.yml").write_text(json.dumps({"groups": [{"name": "recorded", "rules": recorded}]}))
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": f"weir-{job}", "static_configs": [{"targets": targets}]}
                               for job, targets in jobs.items()] + [console]}))
        self.began = time.time()
        _, find = self.spawn("prometheus", PROMETHEUS, f"--config.file={folder}/prometheus.yml",
                             f"--storage.tsdb.path={folder}/tsdb", "--web.listen-address=127.0.0.1:0")
        self.prometheus = find(r'Listening on" address=(\S+)')
        find("(Server is ready)")

    def returns(self, expression, labels):
        """Whether the query has returned a number with these labels at any time of the test."""
        query = urllib.parse.urlencode({"query": expression, "start": self.began, "end": time.time(), "step": 1})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{self.prometheus}/api/v1/query_range?{query}", timeout=TIMEOUT) as response:
            return any(labels.items() <= series["metric"].items()
                       and any(value != "NaN" for _, value in series["values"])
                       for series in json.load(response)["data"]["result"])

    def until(self, *names, repeat=lambda: None):
        """Repeats an action until these queries have returned data.

        A query that has returned data is not sent again. A sample has the time at which its scrape began, so a slow
        scrape changes the result for a time that has already been queried.
        """
        deadline = time.monotonic() + TIMEOUT
        while True:
            self.returned.update([name for name in names
                                  if name not in self.returned and self.returns(*self.queries[name])])
            if not (missing := [name for name in names if name not in self.returned]):
                return
            self.assertLess(time.monotonic(), deadline, f"no data: {missing}")
            repeat()
            time.sleep(0.5)

    def prepare_server(self):
        self.bucket = pathlib.Path(self.folder, "bucket")
        pathlib.Path(self.folder, "objects").mkdir()
        self.bucket.symlink_to("objects")
        self.weir("topic", "create", "damaged", "--config", "cleanup.policy=compact", "--config", "segment.bytes=100")
        for value in ("first", "second", "third"):
            self.weir_text("produce", "damaged", "--input-format", "json",
                           stdin=json.dumps({"key": "k", "value": value}))
        segment = min(pathlib.Path(self.data, "log/damaged-0").glob("*.log"))
        segment.write_bytes(segment.read_bytes().replace(b"first", b"wrong"))
        address = self.serve(f"weir.remote.url=file://{self.bucket}", "remote.log.manager.task.interval.ms=200",
                             "log.initial.task.delay.ms=0", "log.cleaner.backoff.ms=500", "offsets.retention.minutes=1",
                             "offsets.retention.check.interval.ms=1000", "group.initial.rebalance.delay.ms=0")
        self.weir("topic", "create", "hot", "--partitions", "2")
        self.weir("topic", "create", "tiered", "--config", "remote.storage.enable=true", "--config",
                  "segment.bytes=100")
        self.weir("topic", "create", "t")
        self.weir_text("produce", "t", "--timestamp", str(int(1000 * (time.time() - 3600))), stdin="x\n" * 9)
        self.weir("group", "reset", "slow", "--topic", "t", "--to-earliest", "--execute")
        self.weir("topic", "delete-records", "t", "--partition", "0", "--before", "3")
        return address

    def stage_server(self):
        def weir(*arguments, stdin=""):
            subprocess.run([pathlib.Path(BIN, "weir"), "--bootstrap-server", self.kafka, *arguments], input=stdin,
                           text=True, capture_output=True, check=True, timeout=TIMEOUT)

        weir("topic", "create", "exported")
        weir("produce", "exported", stdin='{"a":1}\nnot json\n')
        with self.assertRaises(subprocess.CalledProcessError):
            weir("export", "exported", "--to-dir", f"{self.folder}/export", "--follow")
        self.export_ended = time.time()
        self.until("Partitions A", "Not yet uploaded A")
        weir("topic", "alter", "hot", "--partitions", "3")
        blocker = pathlib.Path(self.folder, "blocker")
        blocker.touch()
        blocker.replace(self.bucket)  # in one step, because the server is writing to the bucket
        with contextlib.closing(raw_client.RawClient(self.kafka)) as client:
            member = ""

            def misbehave():
                nonlocal member
                client.produce(raw_client.batch(b"intact").replace(b"intact", b"broken"))
                client.produce(raw_client.batch(b"intact"))
                for _ in range(3):  # it leaves before it has synchronized
                    if member:
                        client.call(13, 0, raw_client.string("g") + raw_client.string(member))
                    member = client.join().member
                body = raw_client.string(None) + struct.pack(">hi", -1, 10_000) + raw_client.partition_0("tiered")
                client.call(0, 3, body + raw_client.blob(raw_client.batch(b"x")))

            self.until("WeirProduceErrors", "WeirRebalanceStorm", "WeirRebalanceStuck", "WeirTieringBehind",
                       "Latency without the requests that wait on purpose B", repeat=misbehave)
        self.until("WeirHotPartition",
                   repeat=lambda: weir("produce", "hot", "--partition", "1", stdin=("x" * 500_000 + "\n") * 3))

    def stage_cluster(self):
        nodes = self.nodes
        nodes.weir("topic", "create", "single", "--partitions", "3", "--replication-factor", "1")
        nodes.weir("topic", "create", "t", "--replication-factor", "3")
        nodes.weir("topic", "create", "triple", "--replication-factor", "3", "--config", "min.insync.replicas=3")
        nodes.weir("topic", "create", "pair", "--replication-factor", "2", "--config", "min.insync.replicas=1",
                   "--config", "unclean.leader.election.enable=true")
        nodes.weir("group", "reset", "reader", "--topic", "single", "--to-earliest", "--execute")
        nodes.weir("produce", "triple", "--acks", "1", stdin="x\n")
        leader = int(re.search(r"Leader: (\d)", nodes.weir("topic", "describe", "t"))[1])
        first, second = (node for node in nodes.ids if node != leader)
        nodes.weir("cluster", "reassign", "pair", "--partition", "0", "--replicas", f"{second},{first}")
        nodes.wait_until(lambda: re.search(rf"Replicas: {second},{first}\s+Isr: ({first},{second}|{second},{first})\s",
                                           nodes.weir("topic", "describe", "pair")))
        with contextlib.closing(raw_client.RawClient(nodes.address(leader))) as client:
            client.produce(raw_client.batch(b"x"))
            self.until("ISR changes A", "Unclean elections A")
            scraped = 'weir_broker_request_duration_seconds_count{api="Produce"}', {"instance": self.addresses[leader]}
            wait_until(lambda: time.sleep(0.2) or self.returns(*scraped))
            nodes.processes[first].send_signal(signal.SIGSTOP)
            os.waitpid(nodes.processes[first].pid, os.WUNTRACED)  # until then, its threads can still fetch
            client.produce(raw_client.batch(b"x"))  # waits for the node that hangs
        self.until("WeirNodeFenced", "WeirOfflinePartitions", "WeirUnderMinIsr", "WeirAtMinIsr", "WeirLagUnknown",
                   "WeirIsrShrinking", "WeirSlowProduce")
        nodes.kill(second)
        self.until("WeirNoController")
        nodes.processes[first].send_signal(signal.SIGCONT)
        self.until("WeirUncleanElection")

    def stage_failed_disk(self, server, address):
        """The record fits into its segment, but not into the write-ahead log."""
        resource.prlimit(server.pid, resource.RLIMIT_FSIZE, (1024, 1024))
        writer, _ = self.spawn("writer", pathlib.Path(BIN, "weir"), "--bootstrap-server", address, "produce", "t")
        writer.stdin.write(b"x\n")
        writer.stdin.close()

    def start_program(self, program, name, *arguments):
        self.data = os.path.join(self.folder, name)
        self.start(program, name, *arguments)
        return self.address

    def test_each_query_returns_data(self):
        self.queries = queries()
        self.returned = set()
        self.addresses = self.start_nodes(3)
        jobs = {"server": [self.prepare_server()], "cluster": list(self.addresses.values())}
        self.data = os.path.join(self.folder, "broken")
        self.weir("topic", "create", "t")
        self.weir_text("produce", "t", stdin="x\n")
        broken, find = self.spawn("broken", "sh", "-c", 'trap "" XFSZ; exec "$@"', "sh",
                                  *self.command("weir", "serve", "--listen", "0", "--http", "0"))
        jobs["broken"] = [find(r"/health on http://(\S+)")]
        jobs["sessions"] = [self.start_program("chat_sessions", "travel-bot", "--sessions", "1000", "--rate", "5",
                                               "--messages", "1000000", "--nonsense-rate", "0.3", "--fail-rate", "0.3",
                                               "--back-off-ms", "3000")]
        jobs["pipeline"] = [self.start_program("word_count", "app", "--application-id", "app", "--text", "-",
                                               "--config", "weir.timestamp.after.max.ms=1000")]
        _, address_of = self.spawn("alerts", pathlib.Path(BIN, "alert_program"), pathlib.Path(self.folder, "alerts"))
        for name in ("failing", "blocked", "waiting", "restarting"):
            jobs[name] = [address_of(rf"(?m)^{name} (\S+)\n")]
        self.start_prometheus(jobs)

        def stage_pipeline():
            self.until("WeirRecordsDropped", repeat=lambda: self.weir_text(
                "produce", "lines", "--timestamp", str(int(1000 * time.time()) + 600_000), stdin="a b\n"))

        self.stage_failed_disk(broken, find(r"listening on (\S+)"))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for staged in [pool.submit(one) for one in (self.stage_server, self.stage_cluster, stage_pipeline)]:
                staged.result()
        self.until(*(name for name, (expression, _) in self.queries.items()
                     if FULL or not NEEDS_A_MINUTE.search(expression)))
        if FULL:  # of the groups without members, only that of the export outlives offsets.retention.minutes
            while time.time() < self.export_ended + 65:
                time.sleep(1)
            seen = metrics_test.Scrape(*jobs["server"])
            self.assertEqual(seen.values("weir_group_committed_offset", topic="exported"), [1])
            self.assertEqual(seen.values("weir_group_committed_offset", group="slow"), [])
