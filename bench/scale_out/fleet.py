"""The instances of an application, started and stopped as an orchestrator would."""
import contextlib
import http.client
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from orders import Failed

WAIT_SECONDS_MAX = 400  # a hand-over may take five minutes
POLL_SECONDS = 0.5
Command = Callable[[int, Path], list[str]]  # of the HTTP port and the state directory


def get(port: int, path: str) -> str | None:
    """The page, if its status is 200."""
    with (contextlib.suppress(OSError, http.client.HTTPException),
          contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as connection):
        connection.request("GET", path)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else None
    return None


def weir_command(bin_dir: Path, servers: str) -> Command:
    return lambda port, state: [str(bin_dir / "scale_out_bench"), "--bootstrap-server", servers, "--http", str(port),
                                "--state-dir", str(state)]


class Instance:
    def __init__(self, command: Command, port: int, state: Path, probe: str) -> None:
        self.port, self.probe, self.log = port, probe, state.with_suffix(".log")
        with self.log.open("wb") as output:
            self.process = subprocess.Popen(command(port, state), stdin=subprocess.DEVNULL, stdout=output,
                                            stderr=output)

    def is_ready(self) -> bool:
        return get(self.port, self.probe) is not None

    def failure(self) -> Failed:
        return Failed(f"{self.log.stem} exited with {self.process.returncode}:\n"
                      + self.log.read_text(errors="replace")[-3000:])


class Fleet:
    """Each instance starts with an empty state directory. Every wait calls `check`, which may raise Failed."""

    def __init__(self, command: Command, folder: Path, ports: list[int], check: Callable[[], None]) -> None:
        self.command, self.folder, self.ports, self.check = command, folder, ports, check
        self.probe = "/ready"  # of the instances that start from now on
        self.started: list[Instance] = []
        self.running: list[Instance] = []

    def wait_until(self, what: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while True:
            self.check()
            for instance in self.running:
                if instance.process.poll() is not None:
                    raise instance.failure()
            if condition():
                return
            if time.monotonic() > deadline:
                raise Failed(f"waited {WAIT_SECONDS_MAX} s for {what}")
            time.sleep(POLL_SECONDS)

    def await_ready(self) -> None:
        self.wait_until("all instances to be ready",
                        lambda: all(instance.is_ready() for instance in reversed(self.running)))

    def add(self, count: int) -> None:
        for _ in range(count):
            number = len(self.started)
            state = self.folder / f"instance-{number + 1}"
            self.started.append(Instance(self.command, self.ports[number], state, self.probe))
            self.running.append(self.started[-1])
        self.await_ready()

    def remove_oldest(self, count: int, number: signal.Signals = signal.SIGTERM) -> None:
        leaving, self.running = self.running[:count], self.running[count:]
        for instance in leaving:
            instance.process.send_signal(number)
        self.wait_until("instances to stop", lambda: all(one.process.poll() is not None for one in leaving))
        for instance in leaving:
            if number == signal.SIGTERM and instance.process.returncode not in (0, 128 + number):  # a JVM's code
                raise instance.failure()

    def kill_all(self) -> None:
        for instance in self.started:
            instance.process.kill()
            instance.process.wait()
