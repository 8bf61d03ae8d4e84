"""The processes of one run, its traffic, and the threads that drive them."""

import signal
import threading
import time
from collections.abc import Callable

from plan import Plan
from report import Failure, Fatal
from servers import Servers
from service import Service, note
from sessions import Sessions
from workloads import Export, Mirror, Pipeline

WORKLOADS = {kind.name: kind for kind in (Pipeline, Sessions, Export, Mirror)}
PROGRESS_SECONDS_MAX = 120


class Deployment:
    def __init__(self, plan: Plan, failures: list[Failure], port: int = 9090) -> None:
        self.plan, self.failures = plan, failures
        self.servers = Servers(plan, port)
        self.workloads = {name: WORKLOADS[name](plan, self.servers) for name in plan.workloads}
        self.services = {
            service.name: service
            for service in [
                *self.servers.nodes,
                *(instance for workload in self.workloads.values() for instance in workload.services()),
            ]
        }
        self.fatal: BaseException | None = None
        self.has_traffic = False
        self.is_disk_full = False
        self.has_no_commands = threading.Lock()  # held while time jumps, which would exceed their deadlines
        self.traffic_seconds = 0.0
        self.planned_seconds = 3 + sum(event.after for event in plan.events)

    def fail(self, kind: str, subject: str, text: str) -> None:
        note(f"FAILURE {kind} {subject}")
        self.failures.append(Failure(kind, subject, text))

    def in_background(self, function: Callable[[], None]) -> threading.Thread:
        """An exception of the function ends the run."""

        def run() -> None:
            try:
                function()
            except Exception as error:
                self.fatal = self.fatal or error

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)
        if self.fatal:
            raise self.fatal

    def wait_until(self, subject: str, what: str, condition: Callable[[], bool]) -> None:
        deadline, pause = time.monotonic() + PROGRESS_SECONDS_MAX, 0.5
        while not condition():
            if time.monotonic() > deadline:
                raise Fatal("stall", subject, f"{what} after {PROGRESS_SECONDS_MAX} s\n{self.describe()}")
            self.sleep(pause)
            pause = min(1.5 * pause, 10)

    def describe(self) -> str:
        commands = [
            ["status"],
            *(
                ["group", "describe", group, *more]
                for one in self.workloads.values()
                for group in one.groups
                for more in ([], ["--members"])
            ),
        ]
        return "".join(self.servers.run(*command).stdout for command in commands)

    def start(self) -> None:
        self.servers.start()
        for workload in self.workloads.values():
            workload.start()
        self.has_traffic = True
        self.in_background(self.tick)

    def tick(self) -> None:
        """Sends the input, and restarts what has exited, as a supervisor would."""
        while True:
            time.sleep(self.plan.pace)
            self.traffic_seconds += self.plan.pace * self.has_traffic
            for workload in self.workloads.values():
                workload.feeder.check()
                if self.has_traffic and workload.feeder.is_idle():
                    workload.feed(self.traffic_seconds / self.planned_seconds)
            for service in self.services.values():
                if service.process and service.process.poll() is not None and not self.is_disk_full:
                    self.on_exit(service, service.process.returncode)
                    if service.starts > 10:
                        raise Fatal("stall", service.name, "it exits at every start")
                    service.start()

    def on_exit(self, service: Service, code: int) -> None:
        """For a process that has ended by itself, or badly."""
        self.on_crash(service)
        # Until it has opened the log, session_program handles no signal.
        is_opening = service.name.startswith("sessions") and "serving" not in service.output()
        if not (is_opening and code == -signal.SIGTERM):
            self.fail("exit", service.name, f"exit code {code}: {service.last_words()}")

    def on_crash(self, service: Service) -> None:
        for workload in self.workloads.values():
            if service in workload.instances:
                workload.on_crash(service)

    def stop(self, service: Service, may_fail: bool = False) -> None:
        code = service.end(signal.SIGTERM)
        if may_fail and (code > 0 or code == -signal.SIGTERM):
            self.on_crash(service)
        elif code != 0:
            self.on_exit(service, code)

    def pause_traffic(self) -> None:
        self.has_traffic = False
        for workload in self.workloads.values():
            self.wait_until(workload.feeder.name, "a record is not acknowledged", workload.feeder.is_idle)

    def await_progress(self) -> None:
        for workload in self.workloads.values():
            if not any(instance.process for instance in workload.instances):
                workload.instances[0].start()
        for workload in self.workloads.values():
            self.wait_until(workload.name, "input is not committed", workload.is_done)
