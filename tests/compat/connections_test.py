"""`weir serve` holds 2,000 connections, each with a waiting Fetch."""
import resource
import socket
import struct
import unittest

import served

COUNT = 2000


def fetch_request(correlation_id):
    """Fetch v4 of topic t, partition 0, from offset 0; waits up to ten minutes for one byte."""
    header = struct.pack(">hhih", 1, 4, correlation_id, -1)
    body = struct.pack(">iiiib", -1, 600_000, 1, 1 << 20, 0) + struct.pack(">ih1siiqi", 1, 1, b"t", 1, 0, 0, 1 << 20)
    return struct.pack(">i", len(header + body)) + header + body


class Connections(unittest.TestCase):
    def test_one_record_reaches_every_waiting_consumer(self):
        _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        if limit < 2 * COUNT:
            served.skip(f"the hard limit of open files is {limit}; raise it to {2 * COUNT}")
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        server = self.enterContext(served.Server())
        server.weir("topic", "create", "t")
        host, port = server.address.split(":")
        connections = [self.enterContext(socket.create_connection((host, port), served.TIMEOUT)) for _ in range(COUNT)]
        for number, connection in enumerate(connections):
            connection.sendall(fetch_request(number))
        server.weir("produce", "t", stdin="hello\n")
        for number, connection in enumerate(connections):
            with connection.makefile("rb") as response:
                size, correlation_id = struct.unpack(">ii", response.read(8))
                self.assertEqual(correlation_id, number)
                self.assertIn(b"hello", response.read(size - 4))
