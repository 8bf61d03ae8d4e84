"""What a run has found."""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class Failure:
    kind: str  # see docs/internals/deployment_simulation.md
    subject: str  # a workload or a process
    text: str


class Fatal(Exception):
    """A failure after which the run cannot be judged further."""

    def __init__(self, kind: str, subject: str, text: str) -> None:
        super().__init__(text)
        self.failure = Failure(kind, subject, text)


@dataclass
class Report:
    failures: list[Failure] = field(default_factory=list)
    trace: str = "-" * 16
    switches: int = 0
    seconds: float = 0  # virtual
    log: str = ""  # the events and the messages of all processes, by time
