"""Judges how long a pipeline's records wait for their commit, from samples of `weir group describe`."""

from typing import Any, NamedTuple

from plan import Plan

PAUSE_SECONDS_MAX = 5
COMMIT_MS = 100  # the default of commit.interval.ms
LANES_COMMIT_MS = 1000  # and of session.commit.interval.ms
Rows = list[dict[str, Any]]
Partition = tuple[str, str, int]  # group, topic and number


def sample_seconds(plan: Plan) -> float:
    """A wait that exceeds the bound by less than two of these can be missed. Each sample costs a process."""
    return 0.25 if plan.pause_max else 1


def bound(plan: Plan, rows: Rows) -> float:
    """A record can wait for a commit of each stage up to its own. Lanes that read an input have a second group."""
    stages = 1 + len({row["topic"] for row in rows if row["topic"].endswith("-repartition")})
    commits_ms = stages * int(plan.setting("pipeline", "commit.interval.ms") or COMMIT_MS)
    lanes_ms = LANES_COMMIT_MS * (len({row["group"] for row in rows}) > 1)
    return plan.pause_max or PAUSE_SECONDS_MAX + (commits_ms + lanes_ms) / 1000


class Sample(NamedTuple):
    began: float  # the offsets were read between these two times
    ended: float
    running: frozenset[str]  # the incarnations that ran all that time
    layout: object  # records may wait for longer when this changes
    rows: Rows


class Judge:
    def __init__(self) -> None:
        self.last: Sample | None = None
        self.stored: list[tuple[float, Partition, int]] = []  # by when a partition had that end; oldest first

    def add(self, sample: Sample, seconds_max: float) -> str | None:
        """Describes a record that has certainly waited for too long."""
        if not (self.last and self.last.running & sample.running and self.last.layout == sample.layout):
            self.stored.clear()
        self.last = sample
        rows = {(row["group"], row["topic"], row["partition"]): row for row in sample.rows}
        committed = {partition: row["currentOffset"] or 0 for partition, row in rows.items()}
        self.stored = [(at, partition, end) for at, partition, end in self.stored if committed.get(partition, 0) < end]
        for at, partition, end in self.stored:
            if sample.began - at > seconds_max and partition in rows:
                return (
                    f"{partition[1]}-{partition[2]} had offset {end - 1} for {sample.began - at:.1f} s, and group "
                    f"{partition[0]} was still at {committed[partition]}; the bound is {seconds_max:g} s"
                )
        for partition, row in rows.items():
            if row["lag"] or (row["currentOffset"] is None and row["logEndOffset"]):
                self.stored.append((sample.ended, partition, row["logEndOffset"]))
        return None
