"""What the first process of a run in virtual time can do beyond system calls. Times are in seconds."""

import ctypes
import functools
import os
from pathlib import Path


@functools.cache
def _library() -> ctypes.CDLL:
    library = ctypes.CDLL(os.environ["LD_PRELOAD"])
    library.virtual_time_hash.restype = library.virtual_time_switches.restype = ctypes.c_uint64
    library.virtual_time_await.restype = ctypes.c_bool
    return library


def _nanoseconds(seconds: float) -> ctypes.c_int64:
    return ctypes.c_int64(round(seconds * 1e9))


def trace() -> tuple[int, int]:
    """The hash of every thread switch, its time and the size of every message; and the number of switches."""
    return _library().virtual_time_hash(), _library().virtual_time_switches()


def jump(seconds: float) -> None:
    """Advances the clocks of all processes at once."""
    _library().virtual_time_jump(_nanoseconds(seconds))


def cut(pid: int, other: int, seconds: float) -> None:
    """Holds up what two processes send each other, or all that `pid` sends and receives if `other` is 0."""
    _library().virtual_time_cut(pid, other, _nanoseconds(seconds))


def reset(pid: int, other: int) -> None:
    """Breaks those connections, and drops what was on its way."""
    _library().virtual_time_reset(pid, other)


def fill(folder: Path | None) -> None:
    """No file below the folder can grow until the next call."""
    _library().virtual_time_fill(f"{folder.resolve()}/".encode() if folder else b"")


def await_message(api_key: int, is_response: bool, seconds: float) -> tuple[int, int] | None:
    """Returns the pids of the client and the server while such a Kafka message is on its way."""
    pids = (ctypes.c_int * 2)()
    has_come = _library().virtual_time_await(api_key, is_response, _nanoseconds(seconds), pids)
    return (pids[0], pids[1]) if has_come else None
