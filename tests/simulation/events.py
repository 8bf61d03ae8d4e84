"""Carries out the events of a plan."""

import dataclasses
import signal
import threading
import time
from collections.abc import Iterator

import control
from deployment import Deployment
from plan import API_KEYS, TROUBLES, Event
from service import Service, note

TRIGGER_SECONDS_MAX = 5
GROWTH_ATTEMPTS_MAX = 5


class Events:
    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        self.threads: list[threading.Thread] = []
        self.busy: set[str] = set()

    def run(self) -> None:
        for event in self.deployment.plan.events:
            self.deployment.sleep(event.after)
            if event.action in ("idle", "days"):
                self.join()
                note(f"{event.action} {event.amount}")
                self.idle(event)
            elif event := self.triggered(event):
                self.threads.append(self.deployment.in_background(lambda event=event: self.carry_out(event)))
        self.join()

    def join(self) -> None:
        while any(thread.is_alive() for thread in self.threads):
            self.deployment.sleep(0.25)

    def triggered(self, event: Event) -> Event | None:
        """Waits for the event's message, and names the processes that exchange it."""
        if not event.trigger:
            return event
        api, direction = event.trigger.split()
        pids = control.await_message(API_KEYS[api], direction == "response", TRIGGER_SECONDS_MAX)
        if pids is None:
            note(f"omitted: {event.action}, because there was no {event.trigger}")
            return None
        if event.action in ("kill", "reset"):
            note(f"{event.trigger} is lost")
            control.reset(*pids)
        names = {service.process.pid: name for name, service in self.deployment.services.items() if service.process}
        target, other = (names.get(pid, "") for pid in (pids if event.target == "client" else pids[::-1]))
        return dataclasses.replace(event, target=target, other=other)

    def carry_out(self, event: Event) -> None:
        service = self.deployment.services.get(event.target)
        if event.action == "grow":
            self.grow(event)
        elif event.action in TROUBLES:
            self.deployment.workloads[event.target].trouble(event.action, event.amount)
        elif event.action == "watch":
            self.deployment.workloads[event.target].watch(event.amount)
        elif service and (service.process is None) == (event.action == "start"):
            for _ in self.alone(event.target, *[event.action] * (event.action in ("cut", "fill"))):
                note(f"{event.action} {event.target} {event.other} {event.amount or ''} {event.trigger}")
                getattr(self, event.action)(service, event)
        else:
            note(f"omitted: {event.action} of {event.target or 'a command or producer'}")

    def alone(self, *names: str) -> Iterator[None]:
        """Yields once, unless another event is using one of the names."""
        if not self.busy.intersection(names):
            self.busy.update(names)
            yield
            self.busy.difference_update(names)
        else:
            note(f"omitted: an event of {names[0]}, which another one is using")

    def start(self, service: Service, event: Event) -> None:
        if event.action != "start":
            note(f"start {service.name}")
        service.start()
        time.sleep(0.1)  # until it handles signals

    def stop(self, service: Service, event: Event) -> None:
        """During a fault, a process may be unable to commit, or still wait for its log without handling signals."""
        self.deployment.stop(service, may_fail=self.deployment.plan.has_faults())

    def restart(self, service: Service, event: Event) -> None:
        self.stop(service, event)
        time.sleep(event.amount)
        self.start(service, event)

    def kill(self, service: Service, event: Event) -> None:
        self.deployment.on_crash(service)
        service.end(signal.SIGKILL)
        time.sleep(event.amount)
        self.start(service, event)

    def pause(self, service: Service, event: Event) -> None:
        process = service.process
        assert process
        self.deployment.on_crash(service)
        process.send_signal(signal.SIGSTOP)
        time.sleep(event.amount)
        process.send_signal(signal.SIGCONT)

    def ends(self, service: Service, event: Event) -> tuple[int, int]:
        other = self.deployment.services.get(event.other)
        assert service.process
        return service.process.pid, other.process.pid if other and other.process else 0

    def cut(self, service: Service, event: Event) -> None:
        control.cut(*self.ends(service, event), event.amount)
        time.sleep(event.amount)

    def reset(self, service: Service, event: Event) -> None:
        control.reset(*self.ends(service, event))

    def fill(self, service: Service, event: Event) -> None:
        """A process may exit because of a full disk. It is started again when there is space."""
        self.deployment.is_disk_full = True
        control.fill(service.folder)
        time.sleep(event.amount)
        control.fill(None)
        time.sleep(1)
        has_failed = service.process and service.process.poll()
        if has_failed and any(cause in service.last_words() for cause in ("No space left", "the disk is full")):
            self.deployment.on_crash(service)
            self.start(service, event)
        self.deployment.is_disk_full = False

    def grow(self, event: Event) -> None:
        """The command is run again after a fault, as its help says."""
        workload = self.deployment.workloads[event.target]
        topics = workload.growable_topics()
        topic = topics[int(event.amount) % len(topics)]
        counts = workload.inputs if topic in workload.inputs else workload.outputs
        for _ in self.alone(topic):
            counts[topic] *= 2
            note(f"grow {topic} to {counts[topic]}")
            for _ in range(GROWTH_ATTEMPTS_MAX if self.deployment.plan.has_faults() else 1):
                done = self.deployment.servers.run(
                    "topic", "grow", topic, "--partitions", counts[topic], "--key-hash", "murmur2"
                )
                note(f"the growth of {topic} exits with {done.returncode} {done.stderr.strip()}")
                if done.returncode == 0:
                    break
                time.sleep(15)
            else:
                self.deployment.fail("command", "weir", f"topic grow exited with {done.returncode}: {done.stderr}")

    def idle(self, event: Event) -> None:
        """No input arrives. Days pass in jumps of the clocks, between which every timer has time to fire."""
        self.deployment.pause_traffic()
        self.deployment.await_progress()
        if event.action == "idle":
            self.deployment.sleep(event.amount)
        else:
            with self.deployment.has_no_commands:
                for _ in range(2):
                    control.jump(event.amount * 86_400 / 2)
                    self.deployment.sleep(5)
        self.deployment.has_traffic = True
        self.deployment.sleep(1)
