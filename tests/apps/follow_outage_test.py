"""`weir consume --follow` on a server that is not running yet."""
import os
import pathlib
import socket
import subprocess

from support import BIN, TIMEOUT, Case


class FollowOutage(Case):
    def start(self, command, **streams):
        process = self.enterContext(subprocess.Popen(command, text=True, **streams))
        self.addCleanup(process.kill)
        return process

    def test_it_waits_at_its_start(self):
        self.weir("topic", "create", "t")
        self.weir("produce", "t", stdin=b"one\n")
        properties = pathlib.Path(self.folder, "client.properties")
        properties.write_text("default.api.timeout.ms=500\n")
        with socket.socket() as reserved:  # refuses connections until the server listens on its port
            reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reserved.bind(("127.0.0.1", 0))
            address = f"127.0.0.1:{reserved.getsockname()[1]}"
            follower = self.start([os.path.join(BIN, "weir"), "consume", "t", "--follow", "--max-messages", "1",
                                   "--bootstrap-server", address, "--command-config", properties],
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            self.assertRegex(follower.stderr.readline(), f"{address}.*trying again")
            self.start(self.command("weir", "serve", "--listen", address), stdout=subprocess.DEVNULL)
            self.assertEqual(follower.communicate(timeout=TIMEOUT)[0], "one\n")
        self.assertEqual(follower.returncode, 0)
