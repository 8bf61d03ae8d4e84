"""weir group with classic, consumer and share groups, on a directory, a server and a cluster."""
import contextlib
import json
import struct
import subprocess

from nodes import Nodes
from raw_client import RawClient
from serve_test import ServeCase
from support import TIMEOUT

CONSUMER_HEARTBEAT, SHARE_HEARTBEAT = 68, 76
LOCKED, USAGE, NOT_FOUND = 1, 2, 3


def compact(text):
    return bytes([len(text) + 1]) + text.encode()


def heartbeat(addresses, key, group, epoch):
    """Member m joins with epoch 0, subscribed to topic t, and leaves with -1."""
    body = b"\0" + compact(group) + compact("m") + struct.pack(">i", epoch)
    topics = b"\2" + compact("t")
    if key == CONSUMER_HEARTBEAT:
        body += b"\0\0" + struct.pack(">i", 300_000) + topics + b"\0\0\1\0"
    else:
        body += b"\0" + topics + b"\0"
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(RawClient(address))) for address in addresses]
        clients[0].find_coordinator(group, 0)
        # Only the coordinator answers with 0; the codes of the others are higher than that of loading.
        code, = clients[0].retry(lambda: [min(one.call(key, 1, body).take("5xh") for one in clients)])
        assert code == 0, code


class GroupTypes(ServeCase):
    def tool(self, *arguments, stdin=b"", code=0):
        done = subprocess.run([self.command("weir")[0], *self.location, "-o", "json", *arguments], input=stdin,
                              capture_output=True, timeout=TIMEOUT, check=False)
        self.stderr = done.stderr.decode()
        self.assertEqual(done.returncode, code, f"{arguments}\n{self.stderr}")
        return [json.loads(line) for line in done.stdout.splitlines()]

    def reset(self, group, *arguments, code=0):
        rows = self.tool("group", "reset", group, "--topic", "t", *arguments, code=code)
        return [(row["currentOffset"], row["newOffset"]) for row in rows]

    def listed(self):
        return [(row["group"], row["type"], row["members"]) for row in self.tool("group", "list")]

    def starts(self, group):
        return [(row["startOffset"], row["lag"]) for row in self.tool("group", "describe", group)]

    def prepare(self):
        self.tool("topic", "create", "t", "--partitions", "1")
        self.tool("produce", "t", stdin=b"a\nb\nc\n")
        self.reset("plain", "--to-offset", "1", "--execute")
        self.reset("modern", "--to-offset", "2", "--execute")
        self.assertEqual(self.reset("jobs", "--share", "--to-earliest"), [(None, 0)])
        self.tool("group", "describe", "jobs", code=NOT_FOUND)
        self.reset("jobs", "--share", "--to-earliest", "--execute")
        self.assertEqual(self.starts("jobs"), [(0, 3)])
        self.reset("plain", "--share", "--to-earliest", "--execute", code=USAGE)
        self.assertIn("is a classic group", self.stderr)
        self.assertEqual(self.tool("consume", "t", "--group", "jobs", code=USAGE), [])
        self.assertIn("is a share group", self.stderr)

    def check_members(self, addresses):
        members = ((CONSUMER_HEARTBEAT, "modern"), (SHARE_HEARTBEAT, "jobs"))
        for key, group in members:
            heartbeat(addresses, key, group, 0)
        self.assertEqual(self.listed(), [("jobs", "share", 1), ("modern", "consumer", 1), ("plain", "classic", 0)])
        member, = self.tool("group", "describe", "modern", "--members")
        self.assertEqual((member["memberId"], member["partitions"]), ("m", [{"topic": "t", "partition": 0}]))
        for key, group in members:
            self.reset(group, "--to-latest", "--execute", code=LOCKED)
            self.tool("group", "delete", group, code=LOCKED)
            heartbeat(addresses, key, group, -1)

    def check_reset_and_deletion(self):
        self.assertEqual(self.reset("jobs", "--to-offset", "2", "--execute"), [(0, 2)])
        self.assertEqual(self.starts("jobs"), [(2, 1)])
        self.assertEqual(self.reset("modern", "--to-latest", "--execute"), [(2, 3)])
        self.assertEqual([row["currentOffset"] for row in self.tool("group", "describe", "modern")], [3])
        for group in ("jobs", "modern", "plain"):
            self.tool("group", "delete", group)
        self.assertEqual(self.listed(), [])

    def test_a_directory_whose_server_has_stopped(self):
        self.location = ["--data", self.data]
        self.prepare()
        self.check_members([self.serve("--listen", "0")])  # the tool reads the files, and attaches to write
        self.server.kill()
        self.server.wait()
        self.check_reset_and_deletion()

    def test_a_directory_with_a_server(self):
        self.serve("--listen", "0")
        self.location = ["--data", self.data]
        self.prepare()
        self.check_reset_and_deletion()

    def test_a_server(self):
        address = self.serve("--listen", "0")
        self.location = ["--bootstrap-server", address]
        self.prepare()
        self.check_members([address])
        self.check_reset_and_deletion()

    def test_a_cluster(self):
        with Nodes(self.folder, self.command("weir")[0]) as nodes:
            self.location = ["--bootstrap-server", nodes.bootstrap]
            self.prepare()
            self.check_members(list(map(nodes.address, nodes.ids)))
            self.check_reset_and_deletion()
