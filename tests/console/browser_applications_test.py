"""Incidents of applications in other processes. They are staged together, because most of the time is spent waiting."""
import json
import signal
import subprocess
import tempfile
from pathlib import Path

from incidents import IncidentCase
from support import BIN, TIMEOUT

# Long enough for a silent member to stay in its group until the test has seen it.
PATIENT = ("--config", "session.timeout.ms=900000")
IMPATIENT = ("--config", "session.timeout.ms=6000")
# Each partition of a repartition topic keeps its own time, so that a quiet one holds its windows open.
OWN_TIME = ("--config", "weir.repartition.order=arrival")
GROUP_KINDS = ("groupStopped", "groupLagging", "groupNotCommitting", "rebalanceStorm")


def reading(room, time):
    return {"key": room, "value": json.dumps({"room": room, "celsius": 20, "at": f"2026-03-01T{time}:00Z"})}


def is_held_window(finding):
    """A window of an input that is idle as a whole is only a notice."""
    return (finding["kind"], finding["severity"]) == ("windowHeld", "warning")


class ApplicationIncidents(IncidentCase):
    def setUp(self):
        super().setUp()
        self.server = self.start("weir", "serve", "--listen", "127.0.0.1:0", "--console", "0")
        self.address = self.server.find(r"listening on (\S+)\n")
        self.here, self.elsewhere = Path(self.data, "state"), Path(self.folder, "elsewhere")

    def spawn(self, program, *arguments):
        errors = self.enterContext(tempfile.TemporaryFile())
        process = subprocess.Popen([Path(BIN, program), *map(str, arguments)], stdin=subprocess.DEVNULL,
                                   stdout=subprocess.DEVNULL, stderr=errors)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def pipeline(self, program, name, state, *arguments):
        return self.spawn(program, "--bootstrap-server", self.address, "--state-dir", state, "--application-id", name,
                          *arguments)

    def counter(self, name, state, *arguments):
        """Counts the words of the topic `lines`."""
        return self.pipeline("word_count", name, state, "--output", f"{name}.counts", *arguments)

    def await_recorded(self, *names):
        """Until these applications have recorded that they run."""
        def recorded():
            entries = subprocess.run(self.command("weir", "consume", "__weir_plans", "-o", "json"), capture_output=True,
                                     timeout=TIMEOUT, check=False).stdout
            return all(f"run/{name}/".encode() in entries for name in names)
        self.await_findings(recorded, bool)

    def assert_states(self, console, expected):
        """`expected` has the API's state and the word of `weir app list` for each application."""
        self.until(lambda: {app["application"]: app["state"] for app in console.get("apps")["applications"]
                            if app["application"] in expected}, {name: one[0] for name, one in expected.items()})
        listed = dict(line.split()[:2] for line in self.weir("app", "list").decode().splitlines())
        self.assertEqual({name: listed[name] for name in expected}, {name: one[1] for name, one in expected.items()})

    def test_killed_paused_and_hung_applications(self):
        for topic in ("lines", "idle", "zulu.in", "zulu.out"):
            self.weir("topic", "create", topic)
        settings = {"killed": (self.here, "--http", "0", *PATIENT), "paused": (self.here, "--http", "0", *PATIENT),
                    "expired": (self.here, "--http", "0", *IMPATIENT), "mute": (self.elsewhere, *PATIENT),
                    "stopped": (self.elsewhere, "--input", "idle")}
        running = {name: self.counter(name, *arguments) for name, arguments in settings.items()}
        processor = self.spawn("session_program", self.address, self.folder, "one", "kind=processor",
                               "application.id=zulu", f"state.dir={self.here}", PATIENT[1])
        self.weir("produce", "lines", stdin=b"one\n")
        self.await_recorded(*settings)
        for name in ("killed", "paused", "expired", "mute"):
            self.until(lambda group=name: self.server.get(f"groups/{group}")["lag"], "0")
        self.watch(self.server)

        running["stopped"].terminate()
        self.assertEqual(running["stopped"].wait(TIMEOUT), 0)
        running["killed"].kill()
        for name in ("paused", "expired", "mute"):
            running[name].send_signal(signal.SIGSTOP)
        gate = Path(self.write("gate", ""))
        self.produce("zulu.in", {"key": "eve", "value": "0 gate"})
        self.weir("produce", "lines", stdin=b"two\n")

        address = {name: (self.here / name / "http.address").read_text().strip() for name in ("killed", "paused")}
        commit = "last commit reached offset 1 of lines-0"
        self.see_finding("applicationUnresponsive", "application killed", address["killed"], "has ended", commit)
        self.see_finding("applicationUnresponsive", "application paused", address["paused"], commit,
                         f"process {running['paused'].pid}")
        self.see_finding("applicationTimedOut", "application expired", "session.timeout.ms=6000", "still exists")
        self.see_finding("applicationStalled", "application mute", commit)
        self.see_finding("stuckSession", "application zulu-lanes", "Offset 0 of zulu.in-0 (session eve)", "stack trace")
        self.see_none(lambda one: one["object"] == "application stopped"
                      or (one["kind"] in GROUP_KINDS and one["object"] != "group zulu-lanes"))
        self.assert_states(self.server, {"killed": ("UNRESPONSIVE", "unresponsive"), "mute": ("UNKNOWN", "unknown"),
                                         "paused": ("UNRESPONSIVE", "unresponsive"),
                                         "stopped": ("NOT_RUNNING", "stopped")})
        self.assertNotIn("--http", self.server.get("apps/paused/topology")["coverage"]["note"])

        running["expired"].kill()
        self.see_finding("applicationTimedOut", "application expired", "Start it again")
        gate.unlink()
        for name in ("paused", "mute"):
            running[name].send_signal(signal.SIGCONT)
        for name in ("killed", "expired"):
            running[name].wait()
            self.counter(name, *settings[name])
        self.see_none(lambda one: one["kind"].startswith("application") or one["kind"] == "stuckSession")

        processor.kill()
        self.see_finding("applicationUnresponsive", "application zulu-lanes", "has ended")

    def test_the_overview_shows_throughput_and_links_to_results(self):
        self.weir("topic", "create", "readings")
        self.produce("readings", reading("hall", "09:00"), reading("hall", "11:00"))
        self.assertEqual(self.pipeline("temperatures", "rooms", self.here, "--until-end").wait(TIMEOUT), 0)
        self.open(self.server)
        self.see_rows("applications", ("Latest results", "Throughput"), [["hourly-maxima", "0/s"]])
        # The recorded types are read in the background, and the page of records does not reload.
        self.until(lambda: [one["key"]["format"] for one in self.server.get("topics/hourly-maxima/records")["records"]],
                   ["windowed"])
        self.click("hourly-maxima", "tbody")
        columns = "Key", "Window start", "Window end", "Value"
        self.until(lambda: [[cell.split("]")[-1] for cell in row] for row in self.rows("records", *columns)],
                   [["hall", "2026-03-01 09:00:00Z", "2026-03-01 10:00:00Z", "20"]])

    def test_a_poison_record_a_held_window_and_a_dead_directory(self):
        self.weir("topic", "create", "readings", "--partitions", "2")
        self.produce("readings", reading("hall", "09:00"), {"key": "hall", "value": "poison"})
        self.watch(self.server)

        for _ in range(2):
            self.assertEqual(self.pipeline("temperatures", "rooms", self.elsewhere, *OWN_TIME).wait(TIMEOUT), 6)
            failed = self.see_finding("applicationFailed", "application rooms", "readings-1 offset 1",
                                      "start it once with deserialization.exception.handler=continue")
        self.assertEqual(failed["severity"], "critical")
        self.assertEqual(self.weir("consume", "__weir_plans", "-o", "json").count(b"failure/rooms"), 1)
        self.see_none(lambda one: one["kind"] in GROUP_KINDS)
        self.assert_states(self.server, {"rooms": ("ERROR", "failed")})
        self.assertIn(b"Problem: Application rooms has failed", self.weir("app", "describe", "rooms"))
        self.assertIn(b"poison", self.weir(*failed["advice"].split("`")[1].split()[1:]))
        rooms = self.pipeline("temperatures", "rooms", self.elsewhere, *OWN_TIME, "--http", "0", "--config",
                              "deserialization.exception.handler=continue")
        self.see_gone("applicationFailed")

        everywhere = [f"room-{number}" for number in range(8)]
        self.produce("readings", *(reading(room, "09:30") for room in everywhere), reading("hall", "11:00"))
        self.await_findings(self.from_api, lambda found: any(map(is_held_window, found)))
        self.see_finding("windowHeld", "application rooms", "store hottest", "by the regrouped input readings",
                         "Closes at 2026-03-01 10:05:00")
        self.produce("readings", *(reading(room, "11:00") for room in everywhere))
        for read in (self.from_api, self.from_status):
            self.await_findings(read, lambda found: not any(map(is_held_window, found)))

        self.await_recorded("rooms")
        console = self.start("weir", "console", "--listen", "0")
        self.watch(console)
        self.expected_errors = ["status of 503"]
        for process in (self.server.process, rooms):
            process.kill()
            process.wait()
        self.see_finding("directoryAbandoned", f"directory {self.data}", "No process holds")
        self.assert_states(console, {"rooms": ("NOT_RUNNING", "dead")})
        self.assertEqual(console.get("groups/rooms")["memberCount"], 0)
        self.start("weir", "serve", "--listen", "127.0.0.1:0", "--console", "0")
        self.see_gone("directoryAbandoned")
