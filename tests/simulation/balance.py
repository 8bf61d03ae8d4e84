"""Judges how evenly a pipeline's tasks are spread, from the page /snapshot of each instance."""

import collections
import contextlib
import http.client
import json
import re
from typing import Any

from service import Service

CONVERGE_SECONDS_MAX = 60
Snapshot = dict[str, Any]  # it omits members that have their default value


def snapshot_of(instance: Service) -> Snapshot | None:
    for address in re.findall(r"http://(\S+)/metrics", instance.output()):
        with (
            contextlib.suppress(OSError, http.client.HTTPException),
            contextlib.closing(http.client.HTTPConnection(address, timeout=5)) as connection,
        ):
            connection.request("GET", "/snapshot")
            response = connection.getresponse()
            return json.loads(response.read()) if response.status == 200 else None
    return None


def imbalance(snapshots: dict[str, Snapshot | None]) -> str | None:
    """Nothing if each task runs once, and the threads' counts of each stage differ by at most one.

    The only instance of an application follows its group, whose assignor does not know the stages.
    """
    threads: dict[str, list[dict[str, Any]]] = {}
    wanted: dict[int, int] = {}
    for name, snapshot in snapshots.items():
        if not snapshot or snapshot["state"] != "RUNNING":
            return f"{name} is {snapshot['state'] if snapshot else 'not answering'}"
        for number in range(len(snapshot.get("threads", []))):
            threads[f"{name}/{number}"] = [task for task in snapshot.get("tasks", []) if task["thread"] == number]
        lanes = {one.get("subTopology", 0) for one in snapshot.get("lanes", [])}  # their own group divides them
        wanted |= {stage: count for stage, count in enumerate(snapshot["taskCounts"]) if stage not in lanes}
    for stage, count in wanted.items():
        owned = {
            thread: [task["task"] for task in tasks if task.get("subTopology", 0) == stage]
            for thread, tasks in threads.items()
        }
        runs = collections.Counter(task for tasks in owned.values() for task in tasks)
        sizes = [len(tasks) for tasks in owned.values()]
        is_uneven = len(snapshots) > 1 and max(sizes, default=0) - min(sizes, default=0) > 1
        if list(runs.values()) != [1] * count or is_uneven:
            return f"the {count} tasks of sub-topology {stage} are spread as {owned}"
    return None
