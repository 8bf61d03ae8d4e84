"""The second part of the inventory in timers_test.py: timers that need an outage, a peer or a compacted topic."""
import contextlib
import os
import signal
import socket
import struct
from pathlib import Path

from nodes import Nodes
from raw_client import blob, connect, string
from support import BIN, TIMEOUT
from timer_rigs import NODES_LOCK, WEIR, Directory, Node, TimerCase, UnstartedServer, read
from timers_test import AT_ONCE, await_commit, await_output, checkpoints, run, spawn

HOUR_MS = 3_600_000
PING, HELLO, WELCOME = -1, -3, -4  # types of frames between nodes


def await_message(rig, text):
    rig.wait_until(lambda: text in rig.output())


# --- Compaction


def produce(rig, topic, record):
    rig.weir("produce", topic, "--key-separator", "=", "--null-marker", "-", stdin=record)


def create_compacted(rig, setting, records, *settings):
    """Topic `control` differs from `t` only in a period that outlasts the test.

    Only flushed segments are compacted. The server starts last, so that it need not wait for a checkpoint.
    """
    for topic, period in (("control", HOUR_MS), ("t", 3000)):
        config = ("cleanup.policy=compact", "segment.bytes=100", f"{setting}={period}", *settings)
        rig.weir("topic", "create", topic, *(f"--config={one}" for one in config))
        for record in (*records, "active=v"):
            produce(rig, topic, record)
    rig.serve()


def await_removal(rig, removed):
    rig.wait_until(lambda: removed not in (stored := rig.stored("t")) and b"kept" in stored)
    rig.wait_until(lambda: removed in rig.stored("control"))  # a read can miss a segment that is being replaced


def tombstone_retention(rig):
    """An expired tombstone does not start a compaction, so this scenario needs further writes."""
    create_compacted(rig, "delete.retention.ms", ("deleted=-", "k=kept"))

    def is_removed():
        for topic in ("control", "t"):
            produce(rig, topic, "active=v")
        return b"deleted" not in rig.stored("t")

    rig.wait_until(is_removed)
    await_removal(rig, b"deleted")


def min_compaction_lag(rig):
    """The second record is the longer one, so that it exceeds the dirty ratio even if the first is already clean."""
    create_compacted(rig, "min.compaction.lag.ms", ("k=replaced", "k=kept-and-much-longer"))
    await_removal(rig, b"replaced")


def max_compaction_lag(rig):
    """The dirty ratio never exceeds 1, so only the lag can start a compaction."""
    create_compacted(rig, "max.compaction.lag.ms", ("k=replaced", "k=kept"), "min.cleanable.dirty.ratio=1")
    await_removal(rig, b"replaced")


# --- Producers


def await_suspension(rig, process):
    rig.wait_until(lambda: os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WNOHANG))


def send_to_a_silent_node(rig, role):
    run(rig, role)
    program, node = rig.processes[-1], rig.nodes.processes[1]
    await_suspension(rig, program)
    node.send_signal(signal.SIGSTOP)
    await_suspension(rig, node)
    program.send_signal(signal.SIGCONT)


def delivery_timeout(rig):
    send_to_a_silent_node(rig, "sync-sender")
    await_message(rig, "send failed: REQUEST_TIMED_OUT")


def max_block(rig):
    send_to_a_silent_node(rig, "sender")
    await_message(rig, "stayed full for max.block.ms (500)")


# --- Applications and sessions


def task_timeout(rig):
    """The output segment is larger than the file size limit, so every further append fails."""
    for topic, value in (("in", "v"), ("out", "v" * 500_000)):
        rig.weir("topic", "create", topic)
        rig.weir("produce", topic, "--parse-key", stdin=f"k\t{value}\n")
    program = rig.spawn("prlimit", "--fsize=400000", Path(BIN, "timer_program"), rig.data, "table",
                        *rig.program_settings)
    assert program.wait(TIMEOUT) == 1
    assert "retried for task.timeout.ms=1000" in rig.output()


def max_task_idle(rig):
    rig.weir("topic", "create", "empty")
    run(rig, "merge", "waited")
    await_output(rig, b"waited")


def global_table_checkpoint(rig):
    run(rig, "global-table", "v")
    rig.wait_until(lambda: checkpoints(rig))


def standby_checkpoint(rig):
    """The second value arrives after the assignment, so one of the two instances has it only as a standby."""

    def await_both_checkpoints(value):
        for folder in (rig.data / "state", rig.folder / "other"):
            rig.wait_until(lambda folder=folder: any(value in read(path) for path in folder.glob("g/**/*.sst")))

    run(rig, "table", "first")
    await_commit(rig)
    spawn(rig, "table", f"state.dir={rig.folder / 'other'}")
    await_both_checkpoints(b"first")
    rig.weir("produce", "in", "--parse-key", stdin="k\tsecond\n")
    await_both_checkpoints(b"second")


def rebalance_drain(rig):
    """A handler hangs on each partition, so the second member gets one only when the first stops waiting."""
    run(rig, "hanging-sessions", "v", "v", partitions=2)
    rig.wait_until(lambda: rig.output().count("handler hangs") == 2)
    spawn(rig, "sessions", f"state.dir={rig.folder / 'other'}")
    await_output(rig, b"done-v")


def idle_worker_exit(rig):
    run(rig, "sessions", "block", "release")
    await_message(rig, "one worker left")


# --- Connections between nodes


class NodeWithMockPeer(Directory):
    """Node 1 of two voters. The scenario plays node 2."""

    def start(self):
        with NODES_LOCK:
            self.nodes = Nodes(self.folder, WEIR, 2, self.settings)
        self.listener = self.stack.enter_context(socket.create_server((self.nodes.host, self.nodes.first_port + 52)))
        self.listener.settimeout(TIMEOUT)
        self.spawn(WEIR, "serve", "--config", self.nodes.config, *self.nodes.options(1))

    def await_call(self):
        self.listener.accept()[0].close()


def frame_types(connection):
    """Yields the type of each frame until the node closes the connection."""
    with connection.makefile("rb") as received:
        while header := received.read(6):
            size, frame_type = struct.unpack(">ih", header)
            received.read(size - 2)
            yield frame_type


def node_ping_and_silence_timeout(rig):
    hello = struct.pack(">hh", HELLO, 0) + string("test") + struct.pack(">i", 2) + b"\1" * 32
    hello += string(rig.nodes.node_address(2)) + struct.pack(">i?h", 1, False, 2)  # weir.version 2

    def is_pinged_and_closed():  # a starved node can close the connection before its first ping
        with contextlib.suppress(ConnectionRefusedError), connect(rig.nodes.node_address(1)) as connection:
            connection.sendall(blob(hello))
            return list(frame_types(connection))[:2] == [WELCOME, PING]
        return False

    rig.wait_until(is_pinged_and_closed)


def node_reconnect_backoff(rig):
    """Node 2 never calls, so only the timer ends the pause after each failed attempt."""
    for _ in range(4):
        rig.await_call()


# --- The inventory

CLEANER = AT_ONCE | {"log.cleaner.backoff.ms": 200}

COMPACTION = [
    (tombstone_retention, CLEANER),
    (min_compaction_lag, CLEANER),
    (max_compaction_lag, CLEANER),
]
NODE_CONNECTIONS = [
    (node_ping_and_silence_timeout, {}),
    (node_reconnect_backoff, {}),
]
# These settings are the program's.
EMBEDDED_CLIENTS = [
    (task_timeout, "task.timeout.ms=1000"),
    (max_task_idle, "max.task.idle.ms=1000"),
    (global_table_checkpoint, "weir.checkpoint.interval.ms=1000"),
    (idle_worker_exit, "session.workers.max=2 worker_idle=1000"),
]
CLUSTER_CLIENTS = [
    (standby_checkpoint, "num.standby.replicas=1 weir.checkpoint.interval.ms=500"),
    (rebalance_drain, "session.workers=2 session.rebalance.drain.max.ms=500"),
    (delivery_timeout, "delivery.timeout.ms=1000"),
    (max_block, "max.block.ms=500"),
]


class Timeouts(TimerCase):
    def test_timers(self):
        self.run_groups_concurrently((Node, CLUSTER_CLIENTS), (UnstartedServer, COMPACTION),
                                     (Directory, EMBEDDED_CLIENTS), (NodeWithMockPeer, NODE_CONNECTIONS))
