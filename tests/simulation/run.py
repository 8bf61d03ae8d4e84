"""Runs plan.json of the current folder, judges it as a user would, and writes report.json. Needs virtual time."""

import dataclasses
import json
import os
import re
import time
from pathlib import Path

import balance
import control
import misplaced
import pauses
from deployment import Deployment
from events import Events
from plan import Plan
from report import Fatal, Report
from service import note
from workloads import Workload

SAMPLE_SECONDS = 10
STALLED_SAMPLES = 4
START_SECONDS = 22  # a new instance counts as stalled after 20, and looks every second
COMMIT_SECONDS_MAX = 2  # a backlog stretches the commit interval
SEND_SECONDS_MAX = 15  # without faults
MESSAGE = re.compile(r"^(?:DEBUG|INFO |WARN |ERROR|EVENT) (\d{4}\S+)")
# A generated pipeline can be unusual, its input ends within a window, and a growth can make records late.
EXPECTED_FINDINGS = ("topologyWarning", "recordsDropped", "windowHeld")


def is_status_clean(deployment: Deployment, *options: str) -> bool:
    done = deployment.servers.run("-o", "json", "status", *options)
    if done.returncode != 1 or not done.stdout:
        return done.returncode == 0
    findings = json.loads(done.stdout)["findings"]
    return all(one["severity"] == "notice" or one["kind"] in EXPECTED_FINDINGS
               or (one["kind"] == "pendingDeadLetters" and "-records.dlq " in one["text"]) for one in findings)


def offsets_after_next_commit(workload: Workload) -> set[tuple[str, int, int]]:
    """An instance that has just resumed is healthy, but its offsets move only with its next commit."""
    time.sleep(COMMIT_SECONDS_MAX)
    return {(row["topic"], row["partition"], row["currentOffset"]) for row in workload.offsets()}


def watch_status(deployment: Deployment, workload: Workload) -> None:
    """`weir status` must have a finding while a partition has waited for 30 seconds."""
    samples: list[set[tuple[str, int, int]]] = []
    while True:
        time.sleep(SAMPLE_SECONDS)
        if time.time() < workload.instances[0].busy_until:  # a long call holds back its partition's offset
            samples.clear()
            continue
        with deployment.has_no_commands:
            samples.append(
                {(row["topic"], row["partition"], row["currentOffset"]) for row in workload.offsets() if row["lag"]}
            )
            stalled = len(samples) >= STALLED_SAMPLES and set.intersection(*samples[-STALLED_SAMPLES:])
            if (
                stalled
                and all(time.monotonic() - one.started_at > START_SECONDS for one in workload.instances if one.process)
                and is_status_clean(deployment, *workload.status_options())
                and stalled & offsets_after_next_commit(workload)
            ):
                deployment.fail(
                    "silent", workload.name, f"{min(stalled)} has not moved, and weir status has no finding"
                )
                return


def watch_pauses(deployment: Deployment, pipeline: Workload) -> None:
    """While an instance runs, each record of an input or a repartition topic must be committed within the bound."""
    judge, is_idle = pauses.Judge(), False
    while True:
        time.sleep(pauses.sample_seconds(deployment.plan))
        running = frozenset(one.incarnation for one in pipeline.instances if one.process)
        if not running or (is_idle and not deployment.has_traffic and pipeline.feeder.is_idle()):
            continue
        with deployment.has_no_commands:
            began, rows = time.monotonic(), pipeline.offsets()
        running &= {one.incarnation for one in pipeline.instances if one.process}
        is_idle = not any(row["lag"] for row in rows)
        started = frozenset(one.incarnation for one in pipeline.instances if one.starts)
        is_static = "group.instance.id" in pipeline.settings
        if is_static and running != started:  # its tasks wait for its return
            running = frozenset()
        layout = (started if is_static else None, tuple(pipeline.inputs.values()))
        sample = pauses.Sample(began, time.monotonic(), running, layout, rows)
        if text := judge.add(sample, pauses.bound(deployment.plan, rows)):
            deployment.fail("pause", pipeline.name, text)
            return


def await_balance(deployment: Deployment, pipeline: Workload) -> None:
    deadline = time.monotonic() + balance.CONVERGE_SECONDS_MAX
    while text := balance.imbalance({one.name: balance.snapshot_of(one) for one in pipeline.instances if one.process}):
        if time.monotonic() > deadline:
            deployment.fail("balance", pipeline.name, f"{balance.CONVERGE_SECONDS_MAX} s after the input, {text}")
            return
        deployment.sleep(1)


def await_clean_status(deployment: Deployment) -> None:
    deployment.wait_until("weir", "weir status has a finding", lambda: is_status_clean(deployment))


def check_calm(deployment: Deployment) -> None:
    """What holds only for a run without faults."""
    allowed = [text for workload in deployment.workloads.values() for text in workload.may_warn]
    if deployment.plan.producer == "librdkafka":  # it can miss a growth
        allowed.append(misplaced.WARNING)
    if deployment.plan.setting("librdkafka", "acks") == 0:  # and then cannot be told
        allowed.append("still receives misplaced keys")
    for name in deployment.services:
        path = Path(f"{name}.log")
        lines = path.read_text(encoding="utf-8", errors="replace").splitlines() if path.exists() else []
        warnings = (
            line
            for line in lines
            if re.match(r"WARN |ERROR |(weir: )?warning", line) and not any(text in line for text in allowed)
        )
        for line in {re.sub(r"\d+", "", line)[:200]: line for line in warnings}.values():
            deployment.fail("warning", name, line)
    for workload in deployment.workloads.values():
        if (longest := max(workload.feeder.waits(), default=0)) > SEND_SECONDS_MAX:
            deployment.fail("slow", workload.feeder.name, f"a record waited {longest} s for its acknowledgment")


def run(deployment: Deployment) -> None:
    deployment.start()
    workloads = deployment.workloads.values()
    for workload in workloads:
        if workload.groups:
            deployment.in_background(lambda workload=workload: watch_status(deployment, workload))
    pipeline = deployment.workloads.get("pipeline")
    if pipeline and (deployment.plan.pause_max or not deployment.plan.has_faults()):
        deployment.in_background(lambda: watch_pauses(deployment, pipeline))
    Events(deployment).run()
    deployment.sleep(2)
    note("the input ends")
    deployment.pause_traffic()
    for workload in workloads:
        workload.feed(1)
    deployment.pause_traffic()
    deployment.await_progress()
    if pipeline:
        await_balance(deployment, pipeline)
    stop_and_judge(deployment)


def stop_and_judge(deployment: Deployment) -> None:
    workloads = deployment.workloads.values()
    await_clean_status(deployment)
    note("everything stops")
    deployment.has_no_commands.acquire()
    for instance in (instance for workload in workloads for instance in workload.services() if instance.process):
        deployment.stop(instance)
    for workload in workloads:
        workload.check_input()
        may_repeat = deployment.plan.has_faults() and not workload.is_exactly_once()
        deployment.failures += [failure for failure in workload.judge() if failure.kind != "repeat" or not may_repeat]
    if not deployment.plan.has_faults():
        check_calm(deployment)


def merged_log() -> str:
    """A line without a time stays behind the one before it."""
    entries = []
    for path in sorted(Path().glob("*.log")):
        stamp = ""
        for line in path.read_text(encoding="utf-8", errors="replace").splitlines():
            stamp = match[1] if (match := MESSAGE.match(line)) else stamp
            entries.append((stamp, f"{path.stem:16} {line}\n"))
    return "".join(line for _, line in sorted(entries, key=lambda entry: entry[0]))


def main() -> None:
    report, began = Report(), time.monotonic()
    try:
        run(Deployment(Plan.from_json(Path("plan.json").read_text(encoding="utf-8")), report.failures))
    except Fatal as fatal:
        report.failures.append(fatal.failure)
    trace, report.switches = control.trace()
    report.trace, report.seconds, report.log = f"{trace:016x}", time.monotonic() - began, merged_log()
    Path("report.json").write_text(json.dumps(dataclasses.asdict(report)), encoding="utf-8")
    os._exit(0)  # the supervisor ends the other processes


if __name__ == "__main__":
    main()
