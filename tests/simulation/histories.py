"""Compares the values of each key, and their order."""

import collections
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from report import Failure

Histories = dict[str, list[str]]  # each key's values


def histories(records: Iterable[dict[str, Any]]) -> Histories:
    found = collections.defaultdict(list)
    for record in records:
        found[record["key"]].append(str(record["value"]))
    return found


def differences(
    subject: str, expected: Histories, actual: Histories, unordered: Collection[str] = ()
) -> Iterator[Failure]:
    """At most one, and `repeat` only if nothing else is wrong. The values of `unordered` keys may change places."""
    repeat = None
    for key in sorted({*expected, *actual}):
        wanted, found = expected.get(key, []), actual.get(key, [])
        if key in unordered:
            wanted, found = sorted(wanted), sorted(found)
        text = f"key {key} has {found} instead of {wanted}"
        if list(dict.fromkeys(found)) != list(dict.fromkeys(wanted)) or len(found) < len(wanted):
            yield Failure("order" if set(found) == set(wanted) else "wrong", subject, text)
            return
        repeat = repeat or (found != wanted and Failure("repeat", subject, text))
    if repeat:
        yield repeat
