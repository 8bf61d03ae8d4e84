"""A stale producer's records above a cut. Only their keys may be out of order, and only if that is reported."""

import json
from pathlib import Path

from mirror_cases import java_partition
from report import Fatal
from servers import Servers

WARNING = "earlier partition count"


def is_reported(name: str, text: str = "") -> bool:
    """Whether a process whose name starts with `name` has warned of such a record."""
    logs = (path.read_text(encoding="utf-8", errors="replace") for path in Path().glob(f"{name}*.log"))
    return any(WARNING in line and text in line for log in logs for line in log.splitlines())


def misplaced_keys(servers: Servers, topic: str) -> set[str]:
    """It finds them itself, and requires the log's warning and the right count from `weir topic grow`."""
    steps = json.loads(servers.weir("-o", "json", "topic", "describe", topic)).get("growths", [])
    if not steps:
        return set()
    text = servers.weir("-o", "json", "consume", topic, "--isolation-level", "read_uncommitted")
    records = [json.loads(line) for line in text.split("\n")[:-1]]  # a value can contain U+0085
    for record in records:
        if isinstance(record["key"], dict):
            record["key"] = bytes.fromhex(record["key"]["hex"]).decode(errors="surrogateescape")
    by_step = [
        [
            record["key"]
            for record in records
            if record["partition"] < len(step["cuts"])
            and record["offset"] >= step["cuts"][record["partition"]]
            and java_partition(record["key"], step["to"]) != record["partition"]
        ]
        for step in steps
    ]
    keys = {key for found in by_step for key in found}
    if keys and not is_reported("", f"partition={topic}-"):
        raise Fatal("silent", topic, f"nothing has warned of the misplaced keys {sorted(keys)}")
    grown = json.loads(servers.weir("-o", "json", "topic", "grow", topic, "--partitions", steps[-1]["to"]))
    if grown["misplacedRecords"] != len(by_step[-1]):
        raise Fatal("silent", topic, f"weir topic grow counts {grown['misplacedRecords']} of {by_step[-1]}")
    return keys
