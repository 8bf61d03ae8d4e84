"""A proxy on loopback that makes a small table take as long to restore as a large one."""
import contextlib
import socket
import threading
import time

from orders import FILLER


class SlowLink:
    """Limits the bytes of table rows that each connection receives. All other traffic passes at once."""

    def __init__(self, target_port: int) -> None:
        self.target_port = target_port
        self.seconds_per_byte = 0.0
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
            requests = threading.Thread(target=self.copy, args=(client, broker, b""), daemon=True)
            requests.start()
            self.copy(broker, client, FILLER.encode() * 8)
            requests.join()

    def copy(self, source: socket.socket, sink: socket.socket, slow: bytes) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(16_384):
                if slow and slow in data:
                    time.sleep(data.count(slow[0]) * self.seconds_per_byte)
                sink.sendall(data)
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
