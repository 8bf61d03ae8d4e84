"""The log of a deployment: a directory, one server or three nodes; and the `weir` tool on it."""

import json
import os
import subprocess
import time
from pathlib import Path
from typing import Any

from plan import NODES, Plan
from report import Fatal
from service import Service

BIN = Path(os.environ["WEIR_BIN_DIR"])
COMMAND_SECONDS_MAX = 300


class Servers:
    def __init__(self, plan: Plan, port: int) -> None:
        """Node N serves clients at `port` + N, and the other nodes 100 above that."""
        self.port = port
        numbers = range(1, NODES[plan.log] + 1)
        self.voters = ",".join(f"{number}@127.0.0.1:{port + 100 + number}" for number in numbers)
        self.nodes = [self.node(number, plan.log == "cluster") for number in numbers]
        self.location = ",".join(f"127.0.0.1:{port + number}" for number in numbers) or str(Path("data").resolve())
        self.options = ["--bootstrap-server" if self.nodes else "--data", self.location]
        Path("server.properties").write_text(
            "".join(f"{name}={value}\n" for name, value in plan.settings.get("server", {}).items()), encoding="utf-8"
        )

    def node(self, number: int, is_replicated: bool) -> Service:
        folder = Path(f"node-{number}")
        cluster = ["--cluster-id", "test", "--node-id", number, "--voters", self.voters] if is_replicated else []
        return Service(
            folder.name,
            lambda _: [
                BIN / "weir",
                "serve",
                "--config",
                "server.properties",
                "--data",
                folder,
                "--listen",
                f"127.0.0.1:{self.port + number}",
                *cluster,
            ],
            folder,
        )

    def start(self) -> None:
        for node in self.nodes:
            node.start()
        time.sleep(0.5)
        if len(self.nodes) > 1:
            self.weir("cluster", "status", "--wait")

    def run(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(
                [BIN / "weir", *self.options, *map(str, arguments)],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=COMMAND_SECONDS_MAX,
                check=False,
            )
        except subprocess.TimeoutExpired:
            raise Fatal("command", "weir", f"{arguments} still runs after {COMMAND_SECONDS_MAX} s") from None

    def weir(self, *arguments: object) -> str:
        done = self.run(*arguments)
        if done.returncode != 0:
            raise Fatal("command", "weir", f"{arguments} exited with {done.returncode}: {done.stderr}")
        return done.stdout

    def rows(self, *arguments: object) -> list[dict[str, Any]]:
        """Nothing if the command fails, as it may during a fault."""
        done = self.run("-o", "json", *arguments)
        return [json.loads(line) for line in done.stdout.splitlines()] if done.returncode == 0 else []

    def read(self, topic: str, value_format: str = "string") -> list[dict[str, Any]]:
        """The committed records."""
        text = self.weir(
            "consume",
            topic,
            "--isolation-level",
            "read_committed",
            "--print-timestamp",
            "--print-key",
            "--value-format",
            value_format,
        )
        return [
            dict(zip(("timestamp", "key", "value"), line.removeprefix("CreateTime:").split("\t"), strict=True))
            for line in text.splitlines()
        ]
