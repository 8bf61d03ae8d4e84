"""A proxy on loopback that counts traffic, and can make a small table take as long to restore as a large one."""
import collections
import contextlib
import socket
import threading
import time
from collections.abc import Callable

from orders import FILLER


class SlowLink:
    """Limits the bytes of table rows that each connection receives. All other traffic passes at once."""

    def __init__(self, target_port: int) -> None:
        self.target_port = target_port
        self.seconds_per_byte = 0.0
        self.lock = threading.Lock()
        self.requests: collections.Counter[int] = collections.Counter()  # by API key
        self.bytes = 0  # in both directions
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        """A connection ends with either of its peers."""
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        with (client, contextlib.suppress(OSError),
              socket.create_connection(("127.0.0.1", self.target_port)) as broker):
            for end in (client, broker):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            requests = threading.Thread(target=self.copy, args=(client, broker, self.count_requests()), daemon=True)
            requests.start()
            self.copy(broker, client, self.delay_rows)
            requests.join()

    def count_requests(self) -> Callable[[bytes], None]:
        """For the bytes of one connection. A request starts with its int32 size and its int16 API key."""
        unread = bytearray()

        def count(data: bytes) -> None:
            unread.extend(data)
            while len(unread) >= (size := 4 + int.from_bytes(unread[:4], "big")):
                with self.lock:
                    self.requests[int.from_bytes(unread[4:6], "big")] += 1
                del unread[:size]

        return count

    def delay_rows(self, data: bytes) -> None:
        if self.seconds_per_byte and FILLER.encode() * 8 in data:
            time.sleep(data.count(FILLER.encode()) * self.seconds_per_byte)

    def copy(self, source: socket.socket, sink: socket.socket, inspect: Callable[[bytes], None]) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(16_384):
                inspect(data)
                with self.lock:
                    self.bytes += len(data)
                sink.sendall(data)
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
