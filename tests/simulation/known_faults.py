"""Faults of the product that are not fixed yet. A run that shows only these is reported as expected.

Each has a plan of the same name in known/, which simulation_test.py requires to fail. With the fix, delete the entry
and move the plan to scenarios/.
"""

from collections.abc import Callable

from plan import Plan
from report import Failure, Report


def follows_from(message: str, failure: Failure, plan: Plan, report: Report) -> bool:
    """Whether it is that warning, or a repeat after it that at_least_once allows."""
    if failure.kind == "warning":
        return message in failure.text
    return (
        failure.kind == "repeat"
        and plan.setting(failure.subject, "processing.guarantee") is None
        and any(other.subject.startswith(failure.subject) and message in other.text for other in report.failures)
    )


def fenced_after_growth(failure: Failure, plan: Plan, report: Report) -> bool:
    """After a growth, an instance that changes its subscription is fenced as if it had died."""
    return plan.has("grow") and follows_from("fenced by a newer instance", failure, plan, report)


def static_member_after_growth(failure: Failure, plan: Plan, report: Report) -> bool:
    """A static session processor changes its subscription in place, and loses its partitions."""
    return (
        plan.has("grow")
        and plan.setting("sessions", "group.instance.id") is not None
        and follows_from("partitions were lost", failure, plan, report)
    )


def silent_wait_for_dead_member(failure: Failure, plan: Plan, report: Report) -> bool:
    """Sessions wait for the timeout of a member that is gone, and nothing says so."""
    return failure.kind == "silent" and failure.subject == "sessions" and plan.has_faults()


KNOWN: list[Callable[[Failure, Plan, Report], bool]] = [
    fenced_after_growth,
    static_member_after_growth,
    silent_wait_for_dead_member,
]


def known_as(failure: Failure, plan: Plan, report: Report) -> str | None:
    return next((matches.__name__ for matches in KNOWN if matches(failure, plan, report)), None)
