"""A bootstrap server that is cut off from its cluster and responds with outdated metadata."""
import contextlib
import os
import socketserver
import struct
import subprocess
import threading

from nodes import TIMEOUT, Nodes
from support import BIN, Case

WEIR = os.path.join(BIN, "weir")
METADATA, API_VERSIONS = 3, 18


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


class OutdatedNode(socketserver.StreamRequestHandler):
    """Knows no topics, and lists `server.brokers`."""

    def handle(self):
        with contextlib.suppress(ConnectionError):
            self.respond()

    def respond(self):
        while size := self.rfile.read(4):
            api, _, correlation = struct.unpack_from(">hhi", self.rfile.read(int.from_bytes(size, "big")))
            if api == API_VERSIONS:  # version 3; it offers Metadata version 2
                body = struct.pack(">hbhhhbhhhbib", 0, 3, METADATA, 2, 2, 0, API_VERSIONS, 0, 3, 0, 0, 0)
            else:
                body = struct.pack(">i", len(self.server.brokers))
                for node, address in self.server.brokers.items():
                    host, port = address.split(":")
                    body += struct.pack(">i", node) + string(host) + struct.pack(">ih", int(port), -1)
                body += string("test") + struct.pack(">ii", 4, 0)
            self.wfile.write(struct.pack(">ii", len(body) + 4, correlation) + body)


class CutOffNode(Case):
    def test_commands_use_the_other_bootstrap_servers(self):
        nodes = self.enterContext(Nodes(self.folder, WEIR))
        nodes.weir("topic", "create", "orders")
        outdated = self.enterContext(socketserver.ThreadingTCPServer((nodes.host, 0), OutdatedNode))
        address = f"{nodes.host}:{outdated.server_address[1]}"
        outdated.brokers = {4: address} | {node: nodes.address(node) for node in nodes.ids}
        threading.Thread(target=outdated.serve_forever).start()
        self.addCleanup(outdated.shutdown)
        # librdkafka picks a server at random, so chance does not explain a run of right answers. A single
        # answer can be wrong on a loaded machine, because a second server that responds slowly is not waited for.
        command = [WEIR, "--bootstrap-server", f"{address},{nodes.address(1)}", "topic", "list"]
        right_in_a_row = 0
        for _ in range(200):
            listing = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=True).stdout
            right_in_a_row = right_in_a_row + 1 if "orders" in listing else 0
            if right_in_a_row == 16:
                break
        self.assertEqual(right_in_a_row, 16)
