"""Applications of earlier releases meet event-time order."""
import json
import pathlib
import shutil
import subprocess

import support

RELEASED = pathlib.Path(__file__).resolve().parents[1] / "released"
ELEVEN = 1772362800000  # 2026-03-01T11:00:00Z
# A payment of 5.25 by customer c2, as the first stage of `orders` wrote it before records had stamps.
UNSTAMPED = {"key": "c2", "value": {"hex": "010263320000019ca8d72d00000000000000020d"}, "timestamp": ELEVEN}
PAYMENT = b'{"id":"p2","order":"o2","amount":5.25,"time":"2026-03-01T11:00:00Z"}\n'


class Released(support.Case):
    def unpack(self, release):
        subprocess.run(["tar", "-xf", RELEASED / release / "data.tar.xz", "-C", self.folder, "killed"], check=True)
        shutil.move(pathlib.Path(self.folder, "killed"), self.data)

    def leave_unread(self):
        self.weir("produce", "orders-by-customer-repartition", "--partition", "1", "--input-format", "json",
                  stdin=json.dumps(UNSTAMPED).encode())

    def revenue(self, *arguments, payments=b""):
        rows = self.run_program("orders", "-q", "--payments", "-", "--until-end", *arguments, stdin=payments)
        return {row[0]: row[3] for row in (line.split("\t") for line in rows.decode().splitlines())}

    def plan_format(self, application):
        return pathlib.Path(self.data, "state", application, "plan.binpb").read_bytes()[1]

    def test_0_1_continues_with_its_unread_records(self):
        self.unpack("0.1")
        self.weir("produce", "word-count-counts-repartition", "--parse-key", stdin=b"the\tthe\n")
        self.assertEqual(self.word_count("--text", "-", "--top", "1", stdin=b"the\n"), b"692\tthe\n")
        self.assertEqual(self.plan_format("word-count"), 5)

    def test_0_2_continues_with_its_unread_records(self):
        self.unpack("0.2")
        self.leave_unread()
        self.assertEqual(self.revenue(), {"north": "19.99", "south": "5.25"})
        self.assertEqual(self.plan_format("orders"), 5)
        self.assertEqual(self.revenue(payments=PAYMENT), {"north": "19.99", "south": "10.50"})

    def test_describe_shows_event_time_and_what_a_task_waits_for(self):
        self.unpack("0.2")
        self.revenue(payments=PAYMENT)
        self.leave_unread()
        self.weir("produce", "payments", "--partition", "0", stdin=PAYMENT * 3)
        text = self.weir("app", "describe", "orders").decode()
        self.assertRegex(text, r"\n0_1 +2026-03-01T11:00:00.000Z +payments-0 \(lag 3, event time ")
        described = json.loads(self.weir("app", "describe", "orders", "-o", "json"))
        self.assertEqual(described["orderedTopics"], ["orders-by-customer-repartition", "orders-revenue-repartition"])
        (task,) = (task for task in described["tasks"] if task["waitsFor"])
        self.assertEqual((task["task"], task["eventTime"]), ("0_1", ELEVEN))
        self.assertEqual((task["waitsFor"]["topic"], task["waitsFor"]["unreadOffsets"]), ("payments", 3))

    def test_describe_works_through_the_kafka_protocol(self):
        self.unpack("0.2")
        self.revenue(payments=PAYMENT)
        tasks = json.loads(self.weir("app", "describe", "orders", "-o", "json"))["tasks"]
        server = self.enterContext(subprocess.Popen(self.command("weir", "serve", "--listen", "127.0.0.1:0"),
                                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.kill)
        remote = [self.command("weir")[0], "--bootstrap-server", server.stdout.readline().split()[-1],
                  "--state-dir", f"{self.data}/state", "-o", "json", "app"]

        def run(*arguments):
            return json.loads(subprocess.run([*remote, *arguments], capture_output=True, check=True,
                                             timeout=support.TIMEOUT).stdout)

        self.assertEqual(run("describe", "orders")["tasks"], tasks)
