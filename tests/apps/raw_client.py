"""A Kafka client that sends only what it is asked to: no heartbeats, no metadata requests."""
import collections
import socket
import struct
import time

from support import TIMEOUT

NEVER_MS = 1_800_000  # the largest session timeout, and far beyond any test's deadline
# NOT_LEADER_OR_FOLLOWER, the three coordinator errors and CONCURRENT_TRANSACTIONS
RETRIABLE = (6, 14, 15, 16, 51)
Joined = collections.namedtuple("Joined", "error generation member members")


def string(text):
    return struct.pack(">h", -1) if text is None else struct.pack(">h", len(text)) + text.encode()


def blob(data):
    return struct.pack(">i", len(data)) + data


def partition_0(topic):
    """The start of an array of topics that holds only partition 0 of this one."""
    return struct.pack(">i", 1) + string(topic) + struct.pack(">ii", 1, 0)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def batch(value, producer=(-1, -1), sequence=-1, transactional=False, age_ms=0):
    """One record with the key `k` and a value of fewer than 50 bytes."""
    record = b"\0\0\0\2k" + bytes([2 * len(value)]) + value + b"\0"
    now = int(time.time() * 1000) - age_ms
    body = struct.pack(">hiqqqhii", 16 * transactional, 0, now, now, *producer, sequence, 1)
    body += bytes([2 * len(record)]) + record
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def connect(address):
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), TIMEOUT)


class Response:
    def __init__(self, data):
        self.data, self.position = data, 0

    def take(self, layout):
        values = struct.unpack_from(">" + layout, self.data, self.position)
        self.position += struct.calcsize(">" + layout)
        return values if len(values) > 1 else values[0]

    def string(self):
        return self.take(f"{max(self.take('h'), 0)}s").decode()

    def partition_0(self):
        self.take("i")
        self.string()
        self.take("ii")
        return self


class RawClient:
    """Uses group `g` and partition 0 of topic `t`."""

    def __init__(self, address):
        self.socket = connect(address)
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()

    def call(self, key, version, body):
        self.socket.sendall(blob(struct.pack(">hhi", key, version, 1) + string("raw") + body))
        size, = struct.unpack(">i", self.input.read(4))
        return Response(self.input.read(size)[4:])

    def retry(self, request):
        """Repeats a request while the server is not ready. Its result starts with the error code."""
        deadline = time.monotonic() + TIMEOUT
        while (result := request())[0] in RETRIABLE and time.monotonic() < deadline:
            time.sleep(0.1)
        return result

    def find_coordinator(self, key, kind):
        assert self.retry(lambda: self.call(10, 1, string(key) + bytes([kind])).take("4xhh"))[0] == 0

    def join(self, member="", session_ms=NEVER_MS, rebalance_ms=NEVER_MS, version=2):
        def request():
            response = self.call(11, version, string("g") + struct.pack(">ii", session_ms, rebalance_ms) +
                                 string(member) + string("raw") + struct.pack(">i", 1) + string("p") + blob(b""))
            error, generation = response.take("4xhi")
            _, _, own_id = (response.string() for _ in range(3))
            return Joined(error, generation, own_id, response.take("i"))

        self.find_coordinator("g", 0)
        return self.retry(request)

    def sync(self, joined):
        body = string("g") + struct.pack(">i", joined.generation) + string(joined.member) + struct.pack(">i", 0)
        return self.call(14, 0, body).take("h")

    def commit(self, offset):
        body = string("g") + struct.pack(">i", -1) + string("") + struct.pack(">q", -1) + partition_0("t")
        body += struct.pack(">q", offset) + string("")
        self.find_coordinator("g", 0)
        return self.retry(lambda: [self.call(8, 2, body).partition_0().take("h")])[0]

    def committed(self):
        return self.call(9, 1, string("g") + partition_0("t")).partition_0().take("q")

    def produce(self, records, transactional_id=None):
        body = string(transactional_id) + struct.pack(">hi", -1, NEVER_MS) + partition_0("t") + blob(records)
        return self.retry(lambda: [self.call(0, 3, body).partition_0().take("h")])[0]

    def fetch(self, wait_ms):
        """Returns the error code of a fetch from offset 0."""
        body = struct.pack(">iiiib", -1, wait_ms, 1, 1 << 20, 0) + partition_0("t") + struct.pack(">qi", 0, 1 << 20)
        return self.retry(lambda: [Response(self.call(1, 4, body).data[4:]).partition_0().take("h")])[0]

    def init_producer(self, transactional_id=None, timeout_ms=60_000):
        if transactional_id:
            self.find_coordinator(transactional_id, 1)
        body = string(transactional_id) + struct.pack(">i", timeout_ms)
        error, *producer = self.retry(lambda: self.call(22, 0, body).take("4xhqh"))
        assert error == 0, error
        return producer

    def add_partition(self, transactional_id, producer):
        body = string(transactional_id) + struct.pack(">qh", *producer) + partition_0("t")
        return self.retry(lambda: [Response(self.call(24, 0, body).data[4:]).partition_0().take("h")])[0]

    def end_transaction(self, transactional_id, producer, commit):
        body = string(transactional_id) + struct.pack(">qh?", *producer, commit)
        return self.retry(lambda: [self.call(26, 0, body).take("4xh")])[0]

    def lists_transaction(self, transactional_id):
        """None while the coordinator is loading."""
        response = self.call(66, 0, b"\0\1\1\0")
        return transactional_id.encode() in response.data if response.take("5xh") == 0 else None
