"""Every timer and background job fires in a real process, without other traffic.

The tables at the end are the inventory: each row has a scenario, named after its timer, and the only settings
that differ from the defaults. A new timer needs a row. These are covered elsewhere:

  takeover of a shared directory    sharing_test.py
  following a file                  follow_file_test.py
  outages, peers, compaction lags   timeouts_test.py
"""
import json
import re
import signal
import struct
from pathlib import Path

from raw_client import batch, blob, connect, string
from support import BIN
from timer_rigs import Cluster, Directory, Node, Server, TimerCase, UnstartedServer, read

SESSION_MS = 6000  # the smallest that is allowed by default
OUT_OF_ORDER_SEQUENCE, SASL_FAILED, MEMBER_ID_REQUIRED = 45, 58, 79


def create(rig, *settings):
    rig.weir("topic", "create", "t", *(part for setting in settings for part in ("--config", setting)))
    return rig.client()


def stable_member(rig, **timeouts):
    client = rig.client()
    joined = client.join(**timeouts)
    assert (joined.error, client.sync(joined)) == (0, 0)
    return client, joined


def assert_alone(joined):
    assert (joined.error, joined.members) == (0, 1), joined


# --- Coordinators


def group_session_timeout(rig):
    rig.client().join(session_ms=SESSION_MS)
    assert_alone(rig.client().join())


def group_rebalance_timeout(rig):
    first = rig.client()
    first.sync(first.join(rebalance_ms=2000))
    assert_alone(rig.client().join(rebalance_ms=2000))


def group_sync_timeout(rig):
    assert_alone(rig.client().join(rebalance_ms=500))
    rig.wait_until(lambda: b"raw" in rig.stored("__consumer_offsets"))  # the record of the empty group


def pending_member_id(rig):
    leader, joined = stable_member(rig)
    assert rig.client().join(session_ms=SESSION_MS, version=4).error == MEMBER_ID_REQUIRED
    assert_alone(leader.join(joined.member))


def initial_rebalance_delay(rig):
    assert_alone(rig.client().join())


def offset_expiry(rig):
    client = create(rig)
    assert (client.commit(7), client.committed()) == (0, 7)
    size = len(rig.stored("__consumer_offsets"))
    rig.wait_until(lambda: len(rig.stored("__consumer_offsets")) > size)
    rig.wait_until(lambda: client.committed() == -1)


def transaction_timeout(rig):
    client = create(rig)

    def opens_transaction():  # fails if the timeout comes first
        producer = client.init_producer("tx", 1000)
        return client.add_partition("tx", producer) == 0 and client.produce(batch(b"v", producer, 0, True), "tx") == 0

    rig.wait_until(opens_transaction)
    rig.wait_until(lambda: list(rig.data.glob("log/t-0/*.txnindex")))


def open_transaction_warning(rig):
    client = create(rig)
    assert client.produce(batch(b"committed")) == 0
    rig.spawn(Path(BIN, "weir"), "--bootstrap-server", rig.address, "consume", "t", "--follow")
    rig.wait_until(lambda: "committed" in rig.output())
    producer = client.init_producer("tx")
    assert client.add_partition("tx", producer) == 0
    assert client.produce(batch(b"uncommitted", producer, 0, True), "tx") == 0
    rig.wait_until(lambda: re.search("waits for an open transaction.* partition=t-0 offset=1 ", rig.output()))
    assert rig.spawn(Path(BIN, "weir"), "--bootstrap-server", rig.address, "consume", "t").wait() == 0
    assert "t-0 has an open transaction at offset 1" in rig.output()
    assert client.end_transaction("tx", producer, False) == 0
    assert rig.weir("consume", "t") == "committed\n"


def transactional_id_expiry(rig):
    client = rig.client()
    client.init_producer("unused-id")
    rig.wait_until(lambda: client.lists_transaction("unused-id") is False)


def producer_id_expiry(rig):
    client = create(rig)
    producer = client.init_producer()
    assert client.produce(batch(b"v", producer, 0)) == 0
    rig.wait_until(lambda: client.produce(batch(b"v", producer, 5)) != OUT_OF_ORDER_SEQUENCE)
    assert len(rig.records("t")) == 2


# --- Storage


def retention(rig):
    assert create(rig, "retention.ms=500").produce(batch(b"expired")) == 0
    rig.wait_until(lambda: b"expired" not in rig.stored("t"))


def segment_roll(rig):
    client = create(rig, "segment.ms=500")
    rig.wait_until(lambda: client.produce(batch(b"v")) == 0 and len(rig.segments("t")) > 1)


def compaction(rig):
    client = create(rig, "cleanup.policy=compact", "segment.bytes=100")
    assert [client.produce(batch(value)) for value in (b"replaced", b"kept", b"active")] == [0, 0, 0]
    rig.wait_until(lambda: b"replaced" not in rig.stored("t") and b"kept" in rig.stored("t"))


def deletion_of_a_topics_files(rig):
    assert create(rig).produce(batch(b"v")) == 0
    rig.weir("topic", "delete", "t", "--yes")
    rig.wait_until(lambda: not list(rig.data.glob("log/t-0*")))


def checkpoint_and_flush(rig):
    assert create(rig).produce(batch(b"v")) == 0
    rig.wait_until(lambda: b"\nt 0 1\n" in read(rig.data / "log/recovery-point-offset-checkpoint"))


def scrubber(rig):
    assert create(rig).produce(batch(b"intact")) == 0
    with rig.segments("t")[0].open("r+b") as segment:
        segment.seek(rig.stored("t").index(b"intact"))
        segment.write(b"rotten")
    rig.wait_until(lambda: "durable bytes damaged" in rig.output())


def metadata_snapshot(rig):
    def newest():
        return max(rig.data.glob("log/__cluster_metadata-0/*.checkpoint"), default=None)

    before = newest()
    for topic in ("t", "u"):  # a snapshot is due when the next change begins
        rig.weir("topic", "create", topic)
    rig.wait_until(lambda: newest() not in (before, None))


def fetch_wait(rig):
    assert create(rig).fetch(wait_ms=500) == 0


# --- Connections


def assert_closed_after(address, sent):
    with connect(address) as connection:
        connection.sendall(sent)
        while connection.recv(4096):
            pass


def idle_connection(rig):
    rig.serve()
    assert_closed_after(rig.address, b"")


def stalled_request(rig):
    rig.serve()
    assert_closed_after(rig.address, struct.pack(">ih", 100, 18))


def serve_with_sasl(rig):
    users = rig.folder / "users"
    rig.weir("user", "add", "alice", "--file", users, stdin="secret\n")
    rig.settings |= {"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "weir.sasl.users.file": users}
    rig.serve("--verbose")


def handshake_timeout(rig):
    serve_with_sasl(rig)
    assert_closed_after(rig.address, b"")


def failed_authentication_delay(rig):
    serve_with_sasl(rig)
    client = rig.client()
    assert client.call(17, 1, string("PLAIN")).take("h") == 0
    assert client.call(36, 0, blob(b"\0alice\0wrong")).take("h") == SASL_FAILED


def http_timeout(rig):
    rig.serve("--listen", "0", "--http", "0")
    assert_closed_after(rig.wait_until(lambda: re.search(r"http://([\d.:]+)", rig.output()))[1], b"GET /")


# --- Clusters


def status(rig):
    done = rig.nodes.run("-o", "json", "cluster", "status")
    return json.loads(done.stdout) if done.stdout else {"controller": None, "nodes": []}


def partition_state(rig):
    """The leader, the preferred leader and the size of the ISR."""
    done = rig.nodes.run("-o", "json", "topic", "describe", "t")
    match = re.search(r'"leader":(\d+),"replicas":\[(\d+).*?],"isr":(\[.*?])', done.stdout)
    return (int(match[1]), int(match[2]), len(json.loads(match[3]))) if match else (None, None, 0)


def replicated_partition(rig):
    """Returns the preferred leader."""
    rig.weir("topic", "create", "t")
    return rig.wait_until(lambda: (state := partition_state(rig))[2] == 3 and state[0] == state[1] and state[0])


def election_and_fencing(rig):
    controller = rig.wait_until(lambda: status(rig)["controller"])
    rig.nodes.kill(controller)
    rig.wait_until(lambda: (controller, "fenced") in [(node["id"], node["state"]) for node in status(rig)["nodes"]])


def isr_shrink(rig):
    """The write is acknowledged only after the follower has left the ISR, and fencing is too late for that."""
    rig.address = rig.nodes.address(leader := replicated_partition(rig))
    follower = min({1, 2, 3} - {leader, status(rig)["controller"]})
    rig.nodes.processes[follower].send_signal(signal.SIGSTOP)
    assert rig.client().produce(batch(b"v")) == 0


def preferred_leader_election(rig):
    preferred = replicated_partition(rig)
    rig.nodes.kill(preferred)
    rig.wait_until(lambda: partition_state(rig)[0] not in (preferred, None))
    rig.nodes.start(preferred)
    rig.wait_until(lambda: partition_state(rig)[0] == preferred)


# --- Clients, applications and sessions


def run(rig, role, *values, partitions=1):
    """Sends each value under a key of its own, to alternating partitions, and then starts timer_program."""
    for topic in ("in", "out"):
        rig.weir("topic", "create", topic, "--partitions", str(partitions))
    lines = [f"{key}\t{value}\n" for key, value in enumerate(values)]
    for partition in range(partitions):
        rig.weir("produce", "in", "--parse-key", "--partition", str(partition),
                 stdin="".join(lines[partition::partitions]))
    spawn(rig, role)


def spawn(rig, role, *settings):
    rig.spawn(Path(BIN, "timer_program"), rig.data, role, *rig.program_settings, *settings)


def await_output(rig, text, topic="out"):
    rig.wait_until(lambda: text in rig.stored(topic))


def await_commit(rig):
    await_output(rig, b"\0\1" + string("g") + string("in"), "__consumer_offsets")


def checkpoints(rig):
    return set(rig.data.glob("state/g/**/*.sst"))


def producer_linger(rig):
    run(rig, "producer")
    await_output(rig, b"lingered")


def auto_commit(rig):
    run(rig, "consumer", "v")
    await_commit(rig)


def max_poll_interval(rig):
    run(rig, "consumer", "stall")
    rig.wait_until(lambda: "max.poll.interval.ms" in rig.output())


def application_commit(rig):
    run(rig, "table", "v")
    await_commit(rig)


def wall_clock_punctuation(rig):
    run(rig, "punctuator")
    await_output(rig, b"tick-3")


def idle_advance_and_table_ttl(rig):
    run(rig, "ttl", "v")
    await_output(rig, b"\x020\x01\0")  # key "0", a null value and no headers


def store_checkpoint(rig):
    run(rig, "table", "v")
    rig.wait_until(lambda: checkpoints(rig))


def state_cleanup(rig):
    run(rig, "table", "v", "v", partitions=2)
    rig.wait_until(lambda: len(checkpoints(rig)) >= 2)
    before = checkpoints(rig)
    spawn(rig, "table", f"state.dir={rig.folder / 'other'}")
    rig.wait_until(lambda: before - checkpoints(rig))


def repartition_purge(rig):
    rig.weir("topic", "create", "lines")
    rig.weir("produce", "lines", stdin="word\n")
    rig.spawn(Path(BIN, "word_count"), "--data", rig.data, "--quiet", "--threads", "2",  # one would not use the topic
              "--config", *rig.program_settings)
    rig.wait_until(lambda: re.search(rb"-repartition 0 [1-9]", read(rig.data / "log/log-start-offset-checkpoint")))


def session_commit_and_status_file(rig):
    run(rig, "sessions", "v")
    await_commit(rig)
    rig.wait_until(lambda: list(rig.data.glob("state/g/*.json")))


def retry_backoff(rig):
    run(rig, "sessions", "fail-once")
    await_output(rig, b"done-fail-once")


def retry_deadline(rig):
    run(rig, "sessions", "fail")
    await_output(rig, b"exhausted", "in.dlq")


def gap_timeout(rig):
    run(rig, "sessions", "fail", *["v"] * 60)  # a skip requires 50 finished records
    await_output(rig, b"gap_timeout", "in.dlq")


def handler_timeout(rig):
    run(rig, "sessions", "block")
    await_output(rig, b"done-block")


def pool_growth(rig):
    run(rig, "sessions", "block", "release")
    await_output(rig, b"done-block")


def coroutine_timer(rig):
    run(rig, "async-sessions", "v")
    await_output(rig, b"waited")


def idle_lane_eviction(rig):
    run(rig, "sessions", "v")
    rig.wait_until(lambda: "no lanes left" in rig.output())


def session_state_ttl(rig):
    run(rig, "sessions", "v")
    await_output(rig, b"last\x01", "g-in-session-changelog")  # a key that ends in the name, and a null value


def session_checkpoint(rig):
    run(rig, "sessions", "v")
    rig.wait_until(lambda: checkpoints(rig))


# --- The inventory

AT_ONCE = {"log.initial.task.delay.ms": 0}
TRANSACTION_CHECK = {"transaction.abort.timed.out.transaction.cleanup.interval.ms": 200}

SERVER = [
    (checkpoint_and_flush, {}),
    (compaction, AT_ONCE | {"log.cleaner.backoff.ms": 200}),
    (group_session_timeout, {}),
    (pending_member_id, {}),
    (scrubber, AT_ONCE | {"weir.scrub.interval.ms": 200}),
    (group_rebalance_timeout, {}),
    (group_sync_timeout, {}),
    (initial_rebalance_delay, {"group.initial.rebalance.delay.ms": 500}),
    (transaction_timeout, TRANSACTION_CHECK),
    (transactional_id_expiry, TRANSACTION_CHECK | {"transactional.id.expiration.ms": 500}),
    (producer_id_expiry, {"producer.id.expiration.ms": 500}),
    (retention, AT_ONCE | {"log.retention.check.interval.ms": 200}),
    (segment_roll, {}),
    (deletion_of_a_topics_files, {}),
    (metadata_snapshot, {"metadata.log.max.record.bytes.between.snapshots": 1}),
    (fetch_wait, {}),
]
SLOW_SERVER = [
    (open_transaction_warning, {}),
    (offset_expiry, {"offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 500}),
]
CONNECTIONS = [
    (idle_connection, {"connections.max.idle.ms": 500}),
    (stalled_request, {"weir.connection.stall.timeout.ms": 500}),
    (handshake_timeout, {"weir.authentication.timeout.ms": 500}),
    (failed_authentication_delay, {}),
    (http_timeout, {}),
]
CLUSTER = [
    (election_and_fencing, {}),
    (isr_shrink, {"replica.lag.time.max.ms": 1000, "broker.session.timeout.ms": 900_000}),
    (preferred_leader_election, {"leader.imbalance.check.interval.seconds": 1}),
]
# These settings are the program's.
CLIENTS = [
    (producer_linger, "linger.ms=200"),
    (auto_commit, "auto.commit.interval.ms=200"),
    (application_commit, ""),
    (idle_advance_and_table_ttl, "weir.idle.advance.ms=200"),
    (repartition_purge, "repartition.purge.interval.ms=200"),
    (state_cleanup, "state.cleanup.delay.ms=200 weir.checkpoint.interval.ms=200"),
    (session_commit_and_status_file, ""),
    (retry_backoff, ""),
]
EMBEDDED_CLIENTS = [
    (max_poll_interval, "max.poll.interval.ms=1000"),
    (wall_clock_punctuation, ""),
    (store_checkpoint, "weir.checkpoint.interval.ms=1000"),
    (retry_deadline, "session.retry.max.elapsed.ms=500 session.retry.max.attempts=0"),
    (gap_timeout, "session.gap.timeout.ms=500 session.on.exhausted=block"),
    (handler_timeout, "session.handler.timeout.ms=200"),
    (pool_growth, "session.workers.max=2"),
    (coroutine_timer, ""),
    (idle_lane_eviction, "session.lane.idle.ms=200"),
    (session_state_ttl, "session.state.ttl.ms=1000"),
    (session_checkpoint, "checkpoint_interval=3000"),
]


class Standalone(TimerCase):
    def test_server(self):
        self.run_concurrently(Server, SERVER)


class Connections(TimerCase):
    def test_connections(self):
        self.run_concurrently(UnstartedServer, CONNECTIONS)


class ClusterNode(TimerCase):
    def test_server(self):
        self.run_concurrently(Node, SERVER)


class Replication(TimerCase):
    def test_cluster(self):
        self.run_concurrently(Cluster, CLUSTER)


class Programs(TimerCase):
    def test_on_the_embedded_log(self):
        self.run_concurrently(Directory, CLIENTS + EMBEDDED_CLIENTS)

    def test_on_a_cluster(self):
        self.run_concurrently(Node, CLIENTS)


class Slow(TimerCase):
    def test_standalone(self):
        self.run_concurrently(Server, SLOW_SERVER)

    def test_cluster_node(self):
        self.run_concurrently(Node, SLOW_SERVER)
