"""Session processors in the holder of a directory and in an attached process."""
import json
import subprocess

from support import TIMEOUT, Case, wait_until


class SecondProcessor(Case):
    def start(self, *arguments):
        process = self.enterContext(subprocess.Popen(self.command("chat_sessions", *arguments),
                                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        return process

    def owners(self):
        done = subprocess.run(self.command("weir", "-o", "json", "group", "describe", "travel-bot", "--members"),
                              capture_output=True, timeout=TIMEOUT, check=False)
        return sum(bool(json.loads(line)["partitions"]) for line in done.stdout.splitlines())

    def test_it_shares_the_partitions_with_the_holder(self):
        self.start("--messages", "100000", "--rate", "100")
        wait_until(lambda: self.owners() == 1)
        second = self.start("--messages", "100000", "--rate", "1", "--state-dir", f"{self.folder}/second")
        wait_until(lambda: second.poll() is not None or self.owners() == 2)
        self.assertIsNone(second.poll())
